package assess

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
)

// leaveOutLost takes the masters that were lost in a recovery of etcd out of the inventory and the scope. Until empty
// machines take their places, the cluster is lived with as if the inventory did not have them.
func leaveOutLost(a *Result) {
	r := a.State.Etcd.Recovery
	if len(r.LeftOut) == 0 {
		return
	}
	a.Cluster = r.Without(a.Cluster)
	a.Selection.Hosts = slices.DeleteFunc(slices.Clone(a.Selection.Hosts), func(h inventory.Host) bool { return r.LeavesOut(h.Name) })
	a.Selection.Targets = maps.Clone(a.Selection.Targets)
	for _, name := range r.LeftOut {
		delete(a.Selection.Targets, name)
		delete(a.Unreachable, name)
	}
}

// checkRecovery refuses a change while a recovery is unfinished, and one that is about a lost master. It names the
// lost masters as faults.
func checkRecovery(a *Result) error {
	r := a.State.Etcd.Recovery
	day := r.Latest.When.UTC().Format("2006-01-02")
	if r.Latest.Unfinished {
		again := "--from FILE --identity KEY --survivor " + r.Latest.Survivor
		if r.Latest.From == "" {
			again = "--lost " + strings.Join(slices.Sorted(maps.Keys(r.Latest.Lost)), " ")
		}
		return diag.WithFix(fmt.Errorf("the recovery of etcd on %s that was begun on %s is not finished", r.Latest.Survivor, day),
			fmt.Sprintf("run `drover etcd recover %s` again; `drover help recovery` says how to give it up", again))
	}
	for _, name := range r.LeftOut {
		fault := fmt.Sprintf("%s was lost in the recovery of %s, and is left out", name, day)
		fix := "put an empty machine in its place and run `drover apply`, or, once its disk is wiped, delete it from the inventory"
		if slices.Contains(r.Returned, name) {
			fault = fmt.Sprintf("%s was lost in the recovery of %s, and is back with the former etcd's data or keys: it must not run", name, day)
			fix = fmt.Sprintf("`drover reset %s` deletes those; then `drover apply` lets it join", strings.Join(r.Returned, " "))
			if a.State.Probes[name].Units[manifests.EtcdUnit].Enabled == "enabled" {
				fix = "`drover apply` stops it, and keeps those. Later, " + fix
			}
		}
		if a.Selection.Replaces(name) || a.Selection.Leaves(name) {
			return diag.WithFix(errors.New(fault), fix)
		}
		a.Faults = append(a.Faults, diag.FixInline.Join(fault, fix))
		if !slices.Contains(r.Returned, name) { // the hosts that are there come first
			a.Risks = append(a.Risks, diag.FixInline.Join(fault, fix))
		}
	}
	return nil
}
