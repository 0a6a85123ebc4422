package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// This file says what to do about etcd's members that differ, or cannot start.
//
// A side is dropped by a recovery, never by removing its members. A member that joins gets the data of the leader, which
// may be on either side. And clients remember what the dropped side has told them, until the revisions jump.

// EtcdFault is a fault of etcd's data that `drover apply` cannot mend.
type EtcdFault struct {
	Text, Fix string
	// Recovers means that only a recovery ends it.
	Recovers bool
}

// EtcdFaults returns the difference that a comparison has found, if any, and then the members that cannot start.
func (r Result) EtcdFaults(a etcd.Agreement) (faults []EtcdFault) {
	if a.Differs() {
		faults = append(faults, EtcdFault{a.String(), r.sideFix(a), true})
	}
	for _, name := range slices.Sorted(maps.Keys(r.State.Etcd.Broken)) {
		if !r.Refusals.Concern(name) && !r.Selection.Leaves(name) {
			faults = append(faults, r.brokenMember(name))
		}
	}
	return faults
}

// sideFix has one command for each side. The recovery says what follows it.
func (r Result) sideFix(a etcd.Agreement) string {
	var commands []string
	for _, side := range a.Sides {
		reached := slices.IndexFunc(side.Members, func(name string) bool { return identity.HasEtcdData(r.State.Probes[name]) })
		if survivor := side.Members[max(reached, 0)]; !slices.Contains(r.awayMasters(), survivor) {
			commands = append(commands, r.recovery("--survivor "+survivor))
		}
	}
	return "restart no master, and " + r.afterAllAreBack("choose whose data stay (see `drover help etcd`): "+strings.Join(commands, " or "))
}

// awayMasters returns the masters that are unreachable. A full one is left out, and not lost.
func (r Result) awayMasters() []string {
	return slices.DeleteFunc(inventory.Names(r.Cluster.KubeMasters), func(name string) bool {
		_, probed := r.State.Probes[name]
		return probed || r.Unreachable[name] == nil
	})
}

// recovery returns the command with these flags, which gives up the masters that are unreachable.
func (r Result) recovery(flags string) string {
	if away := r.awayMasters(); len(away) > 0 {
		flags += " --lost " + strings.Join(away, " ")
	}
	return "`drover etcd recover " + flags + "`"
}

// afterAllAreBack puts before the advice of a recovery that it is better to bring unreachable masters back.
func (r Result) afterAllAreBack(fix string) string {
	if away := r.awayMasters(); len(away) > 0 {
		return fmt.Sprintf("bring back %s first; `drover status` then has other advice. Only if gone for good: %s", strings.Join(away, ", "), fix)
	}
	return fix
}

// brokenMember returns the fault of a master in State.Etcd.Broken.
func (r Result) brokenMember(name string) EtcdFault {
	e := r.State.Etcd
	f := EtcdFault{Text: fmt.Sprintf("%s: etcd cannot start: %s", name, e.Broken[name])}
	sound := slices.DeleteFunc(inventory.Names(r.Cluster.KubeMasters), func(name string) bool {
		return e.Broken[name].DataLost() || r.Unreachable[name] == nil && !identity.HasEtcdData(r.State.Probes[name])
	})
	reached := slices.DeleteFunc(slices.Clone(sound), func(name string) bool { return slices.Contains(r.awayMasters(), name) })
	switch voters := cmp.Or(e.Status.Quorum().Voters, len(r.Cluster.KubeMasters)); {
	case e.Agreement.Differs():
		f.Fix = r.sideFix(e.Agreement)
	case e.Disputed == nil:
		f.Fix = diagnostics.RejoinFix(name)
	case 2*len(reached) > voters:
		f.Fix = "bring back the other members of etcd first; `drover status` then names the commands for this one"
	case len(reached) == 0:
		f.Recovers, f.Fix = true, r.afterAllAreBack("no master that answers has usable data: "+r.recovery("--from FILE --identity KEY --survivor "+name)+" restores a backup")
	default:
		index := map[string]uint64{}
		for _, m := range e.Status.Members {
			index[m.Name] = m.RaftIndex
		}
		newest := slices.MaxFunc(reached, func(a, b string) int { return cmp.Compare(index[a], index[b]) })
		f.Recovers, f.Fix = true, r.afterAllAreBack("too few members are left for a quorum: "+r.recovery("--survivor "+newest)+" goes on with that master's data")
		if len(reached) > 1 && slices.ContainsFunc(reached, func(name string) bool { return index[name] == 0 }) {
			f.Fix = "start etcd on " + strings.Join(reached, ", ") + " first, so that `drover status` can tell which has the newest data; if that fails, " + f.Fix
		}
	}
	return f
}

// refuseWhileDiffering refuses to add, remove or upgrade members of etcd while they hold different data.
func refuseWhileDiffering(r Result) error {
	e := r.State.Etcd
	goes := func(m etcd.MemberStatus) bool { return r.Selection.Leaves(m.Name) || r.Selection.Wipes(m.Name) }
	if !e.Agreement.Differs() || len(r.Joining) == 0 && r.Selection.Versions == nil && !slices.ContainsFunc(e.Status.Members, goes) {
		return nil
	}
	return diag.WithFix(fmt.Errorf("no master joins, leaves or is upgraded while %s", e.Agreement), r.sideFix(e.Agreement))
}

// MayReplaceKeys returns an error if a comparison of etcd's members forbids giving the masters of c other keys.
func MayReplaceKeys(c *inventory.Cluster, s *observed.State, a etcd.Agreement) error {
	if !a.Differs() {
		return nil
	}
	return Result{Cluster: s.Etcd.Recovery.Without(c), State: s, Unreachable: s.Unreachable}.refuseOtherKeys(a)
}

func (r Result) refuseOtherKeys(a etcd.Agreement) error {
	return diag.WithFix(fmt.Errorf("no master gets other keys while %s", a), r.sideFix(a))
}
