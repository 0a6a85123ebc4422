package operation

import (
	"slices"
	"testing"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// What is changed in the turn of a unit that waits, waits as well: a unit's turn must not begin before it can end.
func TestAfter(t *testing.T) {
	var p Proposal
	for _, host := range []string{"n1", "n2"} {
		settings := resource.File{Host: host, Path: "/settings"}
		config := resource.File{Host: host, Path: "/config"}
		ca := resource.File{Host: host, Path: "/ca"}
		program := resource.Artifact{Host: host, Component: "program"}
		member := resource.Artifact{Host: host, Component: "member"}
		p.Add(settings, config, ca, program, member,
			resource.Unit{Host: host, Name: "everywhere", RampUp: true, Inputs: []plan.Item{settings.Item(), ca.Item(), program.Item()}},
			resource.Unit{Host: host, Name: "quorum", Inputs: []plan.Item{config.Item(), ca.Item(), member.Item()}})
	}
	before := slices.Clone(p.Wanted.Items)
	first := resource.UnitID("n1", "everywhere")
	p.After(map[plan.ID][]plan.ID{resource.UnitID("n2", "everywhere"): {first}, resource.UnitID("n2", "quorum"): {first}})
	var waits []plan.ID
	for i, item := range p.Wanted.Items {
		if slices.Contains(item.Needs, first) {
			waits = append(waits, item.ID)
		}
		if len(before[i].Needs) > 0 {
			t.Errorf("another plan's %s waits for %v", item.ID, before[i].Needs)
		}
	}
	if want := []plan.ID{"n2/file:/settings", "n2/artifact:program", "n2/artifact:member", "n2/unit:everywhere", "n2/unit:quorum"}; !slices.Equal(waits, want) {
		t.Errorf("%v wait, not %v", waits, want)
	}
}
