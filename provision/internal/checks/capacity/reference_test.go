package capacity

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/guidetest"
)

var update = flag.Bool("update", false, "write the reference of the checks")

// The inventory lets every check be waived that there is, and no other.
func TestReferenceIsWhatCanBeWaived(t *testing.T) {
	var made, named []string
	for _, r := range Reference() {
		made = append(made, r.ID)
	}
	for _, c := range inventory.CapacityChecks() {
		named = append(named, c.ID)
	}
	if d := cmp.Diff(made, named); d != "" {
		t.Errorf("-reference +inventory:\n%s", d)
	}
}

// The reference holds the checks that are made and no other: each of its rules is
// of a row of the threshold tables, and each check made has a rule.
func TestReference(t *testing.T) {
	rules := map[string]Rule{}
	for _, r := range Reference() {
		if _, twice := rules[r.ID]; twice {
			t.Errorf("%s stands twice in the reference", r.ID)
		}
		if r.Judges == "" || r.Formula == "" || r.Threshold == "" || r.Source == "" || r.Example == "" {
			t.Errorf("incomplete: %+v", r)
		}
		rules[r.ID] = r
	}
	made := map[string]Check{} // the first that is worst
	note := func(c Check) {
		r, ok := rules[c.ID]
		if !ok || r.Tier != c.Tier {
			t.Errorf("%s of tier %d is emitted, the reference has %+v", c.ID, c.Tier, r)
		}
		if have, known := made[c.ID]; !known || have.Status != c.Status && worse(have.Status, c.Status) == c.Status {
			made[c.ID] = c
		}
	}
	for _, row := range tier0Rows() {
		for _, c := range Tier0(row.cluster) {
			note(c)
		}
	}
	for _, row := range tier1Rows() {
		for _, c := range Tier1(row.in) {
			note(c)
		}
	}
	for _, row := range tier2Rows() {
		for _, c := range Tier2(sized(abc(), 1), map[string]Measured{"m1": row.m}) {
			note(c)
		}
	}
	for id := range rules {
		if _, is := made[id]; !is {
			t.Errorf("the reference has %s, which no check emits", id)
		}
	}
	guidetest.Section(t, *update, "reference-checks", page(made))
}

// page is the part of the guide's reference that is about these checks.
func page(made map[string]Check) string {
	var b strings.Builder
	b.WriteString(`## Capacity: what the cluster can hold

` + "`drover capacity`" + ` makes these checks, ` + "`drover validate`" + ` those of tier 0, and ` + "`drover apply`" + ` those of
tiers 0 and 1 before it changes anything. [capacity](capacity.md) says when a FAIL stops it, how to
accept one, and how to set another limit.
`)
	tiers := []string{"the inventory alone", "what the hosts are, and the pods that run", "measurements"}
	tier := -1
	for _, r := range Reference() {
		if r.Tier != tier {
			tier = r.Tier
			fmt.Fprintf(&b, "\n### Tier %d: %s\n\n", tier, tiers[tier])
		}
		limit := r.Formula + ": " + r.Threshold + "."
		if len(r.Settable) > 0 {
			limit += " You can set `" + strings.Join(r.Settable, "` and `") + "`, in " + r.Unit + "."
		}
		b.WriteString(guidetest.Item("", "`"+r.ID+"` judges "+r.Judges+"."))
		for _, line := range []string{"Limit: " + limit, "Example: " + r.Example + ".", "Fix: " + made[r.ID].Fix + "."} {
			b.WriteString(guidetest.Item("  ", line))
		}
	}
	return b.String()
}
