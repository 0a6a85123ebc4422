package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	strictjson "sigs.k8s.io/json"
)

// This file saves a plan as JSON and loads it. Loading is strict, so that a damaged or edited file is rejected
// rather than misread.

// Encode returns the plan as JSON, which Decode reads.
func (p Plan) Encode() ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	err := e.Encode(p)
	return b.Bytes(), err
}

// Decode parses a saved plan. Unknown, duplicate, misspelled and missing fields are errors.
func Decode(content []byte) (Plan, error) {
	if err := checkVersion(content); err != nil {
		return Plan{}, err
	}
	var p Plan
	violations, err := strictjson.UnmarshalStrict(content, &p)
	if err := cmp.Or(err, cmp.Or(violations...)); err != nil {
		return Plan{}, err
	}
	if err := checkComplete("", content, reflect.TypeFor[Plan]()); err != nil {
		return Plan{}, err
	}
	seen := map[ID]int{}
	for i := range p.Changes {
		c := &p.Changes[i]
		if err := c.validate(); err != nil {
			return Plan{}, fmt.Errorf("changes[%d]: %w", i, err)
		}
		if first, twice := seen[c.ID]; twice {
			return Plan{}, fmt.Errorf("changes[%d]: duplicate ID %s, first in changes[%d]", i, c.ID, first)
		}
		seen[c.ID] = i
		c.Needs, c.Triggers, c.Reflects = nilIfEmpty(c.Needs), nilIfEmpty(c.Triggers), nilIfEmpty(c.Reflects)
		if c.Details != nil {
			c.Details.Diff = nilIfEmpty(c.Details.Diff)
		}
	}
	p.ByHand = nilIfEmpty(p.ByHand)
	return p, nil
}

// nilIfEmpty makes an empty list equal to an omitted one, which is how Encode writes it.
func nilIfEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}

// checkVersion runs first, so that the fields of another schema version are not reported as mistakes.
func checkVersion(content []byte) error {
	var head struct {
		SchemaVersion *int `json:"schema_version"`
	}
	err := json.Unmarshal(content, &head)
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		line := 1 + bytes.Count(content[:min(int(syntax.Offset), len(content))], []byte("\n"))
		return fmt.Errorf("line %d: %w", line, err)
	case err != nil, head.SchemaVersion == nil:
		return errors.New("it has no schema_version that is a number: is it a plan?")
	case *head.SchemaVersion != SchemaVersion:
		return fmt.Errorf("schema_version is %d: this drover reads %d", *head.SchemaVersion, SchemaVersion)
	}
	return nil
}

// checkComplete rejects what the strict decoder turns into zero values: a missing field that Encode always
// writes, and null for anything but a State. A missing "want" would otherwise mean "delete".
func checkComplete(path string, raw []byte, t reflect.Type) error {
	if string(raw) == "null" && t != reflect.TypeFor[State]() {
		return fmt.Errorf("field %q must not be null", path)
	}
	var fields map[string]json.RawMessage
	var err error // the first one
	switch t.Kind() {
	case reflect.Pointer:
		return checkComplete(path, raw, t.Elem())
	case reflect.Slice:
		var items []json.RawMessage
		err = json.Unmarshal(raw, &items)
		for i, item := range items {
			err = cmp.Or(err, checkComplete(fmt.Sprintf("%s[%d]", path, i), item, t.Elem()))
		}
	case reflect.Map:
		err = json.Unmarshal(raw, &fields)
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			err = cmp.Or(err, checkComplete(path+"."+key, fields[key], t.Elem()))
		}
	case reflect.Struct:
		err = json.Unmarshal(raw, &fields)
		for _, f := range reflect.VisibleFields(t) {
			name, options, _ := strings.Cut(cmp.Or(f.Tag.Get("json"), f.Name), ",")
			at := strings.TrimPrefix(path+"."+name, ".")
			if value, ok := fields[name]; ok {
				err = cmp.Or(err, checkComplete(at, value, f.Type))
			} else if f.IsExported() && !f.Anonymous && name != "-" && options == "" {
				err = cmp.Or(err, fmt.Errorf("missing field %q", at))
			}
		}
	}
	return err
}

// validate checks the action and the IDs of a change.
func (c Change) validate() error {
	for _, id := range slices.Concat([]ID{c.ID}, c.Needs, c.Triggers, c.Reflects) {
		kind, name, _ := strings.Cut(id.What(), ":")
		if id.Host() == "" || kind == "" || name == "" || Printable(string(id)) != string(id) {
			return fmt.Errorf("invalid ID %q: want one like node/file:/etc/hosts", id)
		}
	}
	if all := []Action{NoOp, Create, Update, Restart, Delete, Look}; !slices.Contains(all, c.Action) {
		return fmt.Errorf("%s: invalid action %q: want one of %q", c.ID, c.Action, all)
	}
	return nil
}
