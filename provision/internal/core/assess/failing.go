package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/plan"
)

// FailingFixes says what to do about each unit that `drover apply` would start in vain: systemd starts it again and
// again, and p changes nothing on its host before it. The changes that wait for such a unit get a fix too.
func (r Result) FailingFixes(p plan.Plan) map[plan.ID]string {
	fixes, mended := map[plan.ID]string{}, map[string]bool{}
	for _, c := range p.Changes { // what a change needs comes before it
		if c.Action == plan.NoOp || c.Action == plan.Look {
			continue
		}
		host := c.ID.Host()
		unit, _ := strings.CutPrefix(c.ID.What(), "unit:")
		switch have := r.State.Probes[host].Units[unit]; {
		case unit == manifests.EtcdUnit && r.State.Etcd.Broken[host] != "":
			fixes[c.ID] = r.brokenMember(host).Fix
		case slices.ContainsFunc(slices.Concat(c.Needs, c.Triggers, c.Reflects), func(id plan.ID) bool { return fixes[id] != "" }):
			fixes[c.ID] = "mend the unit that fails first"
		case have.Failing() && !have.Reload && !mended[host]:
			fixes[c.ID] = fmt.Sprintf("it fails at each start, so another does not help: remove the cause that `journalctl -u %s` there shows, "+
				"and it starts by itself; see `drover help trouble`", unit)
		case !c.Condition:
			mended[host] = true
		}
	}
	return fixes
}
