package simtest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/plan"
)

// recordedChange is what a record has of a change besides its action and ID. IDs on the same host
// are without it.
type recordedChange struct {
	Want      plan.State `json:"want,omitempty"`
	Before    plan.State `json:"before,omitempty"`
	Content   string     `json:"content,omitempty"`
	Condition bool       `json:"condition,omitempty"`
	Serial    string     `json:"serial,omitempty"`
	Triggers  []string   `json:"triggers,omitempty"`
	// After are the changes besides its triggers that come before this one, however the plan says
	// so, without those that come before one of them. "as ID" stands for a long list that another
	// change on the host has as well.
	After []string `json:"after,omitempty"`
}

// plan writes a plan down, and returns what it does in the form of events.
func (r *recorder) plan(t *testing.T, text []byte) string {
	t.Helper()
	p, err := plan.Decode(text)
	if err != nil {
		t.Fatal(err)
	}
	encoded := func(v any) string {
		text, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	all, made, same := lines{}, lines{}, map[string]string{}
	after := order(p)
	pending := p.Pending()
	slices.SortFunc(pending, func(a, b plan.Change) int { return strings.Compare(string(a.ID), string(b.ID)) })
	for _, c := range pending {
		host, what := c.ID.Host(), c.ID.What()
		change := recorded(c, after[c.ID])
		if key := host + fmt.Sprint(change.After); len(change.After) > 3 && same[key] != "" {
			change.After = []string{"as " + same[key]}
		} else {
			same[key] = what
		}
		made.add(host, string(c.Action)+" "+what)
		all.add(host, fmt.Sprintf("%s\t%s %s %s", what, c.Action, what, encoded(change)))
	}
	fmt.Fprintf(&r.out, "\n-- plan: the cluster is %s, and %d of %d things are to be changed\n%s",
		p.Standing, len(pending), len(p.Changes), all)
	for _, b := range p.ByHand {
		r.section("to be entered by hand", encoded(b)+"\n")
	}
	return made.String()
}

// recorded is a change without what differs between two fleets.
func recorded(c plan.Change, after []plan.ID) recordedChange {
	short := func(ids []plan.ID) []string {
		var out []string
		for _, id := range ids {
			out = append(out, strings.TrimPrefix(string(id), c.ID.Host()+"/"))
		}
		slices.Sort(out)
		return out
	}
	out := recordedChange{
		Want: recordedState(c.ID, c.Want), Before: recordedState(c.ID, c.Before),
		Content: longDigest.ReplaceAllString(c.Content, "$1"), Condition: c.Condition, Serial: c.Serial,
		Triggers: short(c.Triggers),
		After:    short(slices.DeleteFunc(after, func(id plan.ID) bool { return slices.Contains(c.Triggers, id) })),
	}
	// What is waited for is told in words that change on the way there.
	maps.DeleteFunc(out.Before, func(key, value string) bool { return c.Condition || out.Want[key] == value })
	return out
}

// longDigest is cut to what people compare.
var longDigest = regexp.MustCompile(`sha256:([0-9a-f]{12})[0-9a-f]{52}`)

// recordedState is a state without what differs between two fleets. That a file is root's goes
// without saying.
func recordedState(id plan.ID, s plan.State) plan.State {
	if s.IsUnknown() { // the action tells
		return nil
	}
	s = maps.Clone(s)
	for key, value := range s {
		s[key] = anyID.ReplaceAllString(longDigest.ReplaceAllString(value, "$1"), "…")
	}
	if s["owner"] == "root:root" {
		delete(s, "owner")
	}
	switch what := id.What(); {
	case strings.HasSuffix(what, "/hosts.toml") && s["content"] != "": // the registry's port
		s["content"] = "…"
	case strings.HasPrefix(what, "fact:") && s["state"] != "": // a digest of all else, the registry's port too
		s["state"] = "…"
	}
	return s
}

// order is what each pending change directly follows. What is as wanted only hands on.
func order(p plan.Plan) map[plan.ID][]plan.ID {
	index := map[plan.ID]int{}
	before, nearest := make([]big.Int, len(p.Changes)), make([]big.Int, len(p.Changes))
	out := map[plan.ID][]plan.ID{}
	for n, c := range p.Changes { // each after what it needs
		index[c.ID] = n
		for _, id := range slices.Concat(c.Needs, c.Triggers, c.Reflects) {
			i := index[id]
			before[n].Or(&before[n], &before[i])
			if p.Changes[i].Action == plan.NoOp {
				nearest[n].Or(&nearest[n], &nearest[i])
			} else {
				before[n].SetBit(&before[n], i, 1)
				nearest[n].SetBit(&nearest[n], i, 1)
			}
		}
		near := new(big.Int).Set(&nearest[n])
		for i := range n {
			if nearest[n].Bit(i) == 1 {
				near.AndNot(near, &before[i])
			}
		}
		for i := range n {
			if near.Bit(i) == 1 {
				out[c.ID] = append(out[c.ID], p.Changes[i].ID)
			}
		}
	}
	return out
}

// differs is what differs between two runs of what commands print: times, what counts from them,
// and which run by whom has held the lock.
var differs = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|\d{8}T\d{6}\.\d+Z|` +
	`"(days_left|age_s|lease_left_s|pid)":\d+|"(run|owner)":"[^"]*"|\b[0-9a-f]{40}\b`)

// document is JSON that a command printed: a line for each field, and for each element of a list.
func document(t *testing.T, text []byte) string {
	t.Helper()
	var doc map[string]any
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	var out strings.Builder
	line := func(key string, value any) {
		if host, _ := value.(map[string]any); host != nil {
			// They are in the order in which they expire: by the second in which each was made.
			certificates, _ := host["certificates"].([]any)
			slices.SortFunc(certificates, func(a, b any) int {
				return strings.Compare(fmt.Sprint(a.(map[string]any)["name"]), fmt.Sprint(b.(map[string]any)["name"]))
			})
		}
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s: %s\n", key, differs.ReplaceAllString(string(text), "…"))
	}
	for _, key := range slices.Sorted(maps.Keys(doc)) {
		list, ok := doc[key].([]any)
		if !ok {
			line(key, doc[key])
		}
		for _, one := range list {
			line(key, one)
		}
	}
	return out.String()
}
