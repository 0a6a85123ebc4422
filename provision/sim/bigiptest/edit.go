package bigiptest

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// edit changes a store for a user. After an error, the caller rolls the store back.
type edit struct {
	*store
	by *user
}

// fullPath returns the path that a body, or an entry of a list in it, names.
func fullPath(body props, partition string) string {
	name := text(body["name"])
	if strings.HasPrefix(name, "/") {
		return name
	}
	return path.Join("/", cmp.Or(text(body["partition"]), partition), text(body["subPath"])) + "/" + name
}

// create adds an object; a member to the pool.
func (e edit) create(k *kind, pool string, body props) (*object, error) {
	name := text(body["name"])
	o := &object{kind: k, path: fullPath(body, "Common"), pool: pool}
	if k.path == partitions {
		o.path = name
	}
	switch {
	case name == "":
		return nil, badRequest("the name of the object is missing") // Unverified: the text.
	case strings.ContainsAny(name, "<>"):
		return nil, badRequest("HTML Tag-like Content in the Request URL/Body")
	case len(o.path) > 255 || strings.ContainsFunc(o.path, invalidInName): // Unverified.
		return nil, invalid("01070088:3: The requested object name (%s) is invalid.", o.path)
	}
	if err := e.by.mayWrite("create", o, body); err != nil {
		return nil, err
	}
	if folder := path.Dir(o.path); k.path != partitions && e.get(key{folders, folder}) == nil {
		return nil, badRequest("The requested folder (%s) was not found.", folder)
	}
	if e.get(o.key()) != nil { // Unverified for a member, where it may be 400.
		return nil, &refusal{status: 409, apiError: 3, message: fmt.Sprintf(
			"01020066:3: The requested %s (%s) already exists in partition %s.", k.label, strings.TrimSpace(pool+" "+o.path), partitionOf(o.path))}
	}
	given, err := k.accept(body)
	if err != nil {
		return nil, err
	}
	return o, e.write(o, k.defaults, given)
}

func invalidInName(r rune) bool {
	return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-:%", r))
}

// modify changes an object. With replace (PUT), what the body leaves out goes back to its default.
func (e edit) modify(old *object, body props, replace bool) (*object, error) {
	if err := e.by.mayWrite("modify", old, body); err != nil {
		return nil, err
	}
	given, err := old.kind.accept(body)
	switch {
	case err != nil:
		return nil, err
	case len(given) == 0:
		return nil, badRequest("one or more properties must be specified")
	case old.builtin && old.kind.space == monitors:
		return nil, invalid("01070081:3: Monitor %s is read-only.", old.path) // Unverified: the text.
	}
	base := old.props
	if replace {
		base = props{}
		maps.Copy(base, old.kind.defaults)
		for _, name := range append(strings.Fields(old.kind.fixed), "destination", "profiles") {
			if v, ok := old.props[name]; ok {
				base[name] = v
			}
		}
	}
	o := &object{kind: old.kind, path: old.path, pool: old.pool, builtin: old.builtin}
	if err := e.write(o, base, given); err != nil {
		return nil, err
	}
	for name := range strings.FieldsSeq(o.kind.fixed) {
		if o.text(name) != old.text(name) {
			return nil, badRequest("%q may not be specified in the context of the \"modify\" command", name) // Unverified: the text.
		}
	}
	e.release(old)
	return o, nil
}

// write stores o with the properties of base and given.
func (e edit) write(o *object, base, given props) error {
	o.props = make(props, len(base)+len(given))
	maps.Copy(o.props, base)
	for name, v := range given {
		if _, always := o.kind.defaults[name]; !always && unset(v) {
			delete(o.props, name)
		} else {
			o.props[name] = v
		}
	}
	if list := entries(o.props["metadata"]); list != nil {
		o.props["metadata"] = sortedByName(list, props{"persist": "true"})
	}
	if o.kind.settle != nil {
		if err := o.kind.settle(e, o, given); err != nil {
			return err
		}
	}
	e.set(o.key(), o)
	return nil
}

func (e edit) delete(o *object) error {
	if err := e.by.mayWrite("delete", o, nil); err != nil {
		return err
	}
	switch user := e.user(o.key()); {
	case o.builtin:
		return invalid("01070734:3: Configuration error: the %s (%s) is part of the system and cannot be deleted.", o.kind.label, o.path) // Unverified: the text.
	case user != nil && o.kind.path == nodes:
		return invalid("01070110:3: Node address '%s' is referenced by a member of pool '%s'.", o.path, user.pool)
	case user != nil && o.kind.path == snatPools:
		return invalid("01070320:3: Snatpool %s is still referenced by a virtual server.", o.path)
	case user != nil:
		return invalid("01070265:3: The %s (%s) cannot be deleted because it is in use by a %s (%s).", o.kind.label, o.path, user.kind.label, user.path)
	}
	switch o.kind.path {
	case pools: // its nodes stay
		for _, m := range e.list(members + o.path) {
			e.set(m.key(), nil)
		}
	case partitions, folders:
		folder := path.Join("/", o.path)
		if slices.ContainsFunc(e.snapshot(), func(in *object) bool { return strings.HasPrefix(in.path, folder+"/") }) {
			return invalid("0107082a:3: You must remove all objects from a partition before removing the partition (%s)", o.path)
		}
		e.set(key{folders, folder}, nil)
		e.set(key{partitions, folder[1:]}, nil)
	}
	e.set(o.key(), nil)
	e.release(o)
	return nil
}

// release deletes the virtual address that an object was the last to use.
func (e edit) release(old *object) {
	for _, k := range old.uses {
		if k.space == virtualAddresses && len(e.usedBy[k]) == 0 && e.get(k).text("autoDelete") == "true" {
			e.set(k, nil)
		}
	}
}

// use finds what o refers to, and notes that o uses it. A bare name is looked up beside o, then in Common.
func (e edit) use(o *object, space, label, name string) (*object, error) {
	if !strings.HasPrefix(name, "/") {
		if beside := path.Dir(o.path) + "/" + name; e.get(key{space, beside}) != nil {
			name = beside
		} else {
			name = "/Common/" + name
		}
	}
	used := e.get(key{space, name})
	if used == nil {
		if space == snatPools {
			return nil, invalid("0107163f:3: Pool (%s) of type (snatpool) doesn't exist.", name)
		}
		// Unverified: the status. A client must not take this text for the absence of what it wrote to.
		return nil, invalid("01020036:3: The requested %s (%s) was not found.", label, name)
	}
	if p := partitionOf(name); p != "Common" && p != partitionOf(cmp.Or(o.pool, o.path)) {
		return nil, invalid("01070726:3: A %s may only reference %ss in the same partition or the common partition (%s, %s)",
			strings.ToLower(o.kind.label), label, o.path, name)
	}
	o.uses = append(o.uses, used.key())
	return used, nil
}

// accept returns the properties of a body that the kind has, each in the type in which it reads.
// Others are dropped without a word.
func (k *kind) accept(body props) (props, error) {
	given := props{}
	for name, v := range body {
		name = camelCase(name)
		standard, known := k.defaults[name]
		if v == nil || !known && name != "description" && !hasWord(k.optional, name) {
			continue
		}
		switch standard.(type) {
		case string:
			v = text(v)
		case float64:
			n, err := strconv.ParseUint(text(v), 10, 32)
			if err != nil {
				return nil, invalidValue(name, v)
			}
			v = float64(n)
		case props:
			if _, ok := v.(props); !ok {
				return nil, invalidValue(name, v)
			}
			if name == "fqdn" {
				v = standard
			}
		}
		if c := choices(name); c != "" && !hasWord(c, text(v)) {
			return nil, invalidValue(name, v)
		}
		if len(text(v)) > 65535 {
			return nil, invalid("01070712:3: Max string size exceeded for %s, max:65535", name)
		}
		given[name] = v
	}
	return given, nil
}

func hasWord(words, word string) bool { return slices.Contains(strings.Fields(words), word) }

// camelCase turns a name of tmsh, such as "traffic-group", into that of the API.
func camelCase(name string) string {
	for {
		before, after, found := strings.Cut(name, "-")
		if !found || after == "" {
			return name
		}
		name = before + strings.ToUpper(after[:1]) + after[1:]
	}
}

// unset reports whether a value takes an optional property away.
func unset(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) == 0
	case props:
		return len(v) == 0
	}
	return v == "" || v == "none" || v == false
}

// text returns a string, a number or a boolean as text, and else "".
func text(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case bool:
		return strconv.FormatBool(v)
	}
	return ""
}

// entries returns a list whose entries are objects or just names, or a single one, as objects.
func entries(v any) []props {
	switch v := v.(type) {
	case []props:
		return v
	case props:
		return []props{v}
	case string:
		if !unset(v) {
			return []props{{"name": v}}
		}
	case []any:
		var list []props
		for _, entry := range v {
			list = append(list, entries(entry)...)
		}
		return list
	}
	return nil
}

// sortedByName returns a sorted copy of a list, with defaults in each entry.
func sortedByName(list []props, defaults props) []props {
	var sorted []props
	for _, entry := range list {
		filled := maps.Clone(defaults)
		maps.Copy(filled, entry)
		sorted = append(sorted, filled)
	}
	slices.SortFunc(sorted, func(a, b props) int { return cmp.Compare(text(a["name"]), text(b["name"])) })
	return sorted
}
