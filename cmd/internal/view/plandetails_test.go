package view_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/plan"
)

// Short, long and many-host plans all show details and list removals last. A host with other lines is not
// grouped with the rest, even if only a digest in them differs.
func TestPlanDetails(t *testing.T) {
	for _, hosts := range []int{2, 15, 30} {
		var p plan.Plan
		for i := range hosts {
			add := func(kind string, a plan.Action, d *plan.Details) {
				p.Changes = append(p.Changes, plan.Change{Item: plan.Item{ID: plan.NewID(fmt.Sprint("n", i), kind, "x")}, Action: a, Reason: "why", Details: d})
			}
			add("dir", plan.Delete, nil)
			add("file", plan.Update, &plan.Details{Diff: []string{fmt.Sprint("- sha256:", min(i, 1))}})
			add("unit", plan.Restart, &plan.Details{Interrupts: "watches"})
		}
		var out strings.Builder
		if err := (view.View{Out: &out}).Overview(p, "drover plan --full"); err != nil {
			t.Fatal(err)
		}
		changed, removed, _ := strings.Cut(out.String(), "\nTo be removed:\n")
		for _, want := range []string{"n0\n  ~ file:x: why\n      - sha256:0\n", "      - sha256:1\n", "  ! unit:x: why\n      interrupts: watches\n"} {
			if strings.Count(changed, want) == 0 || strings.Count(changed, want) > 2 {
				t.Errorf("%d hosts: want %q once or twice:\n%s", hosts, want, &out)
			}
		}
		if strings.Contains(changed, "dir:x") || !strings.Contains(removed, "  - dir:x") {
			t.Errorf("%d hosts: removals are not set apart:\n%s", hosts, &out)
		}
	}
}
