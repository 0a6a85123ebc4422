package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/assess"
)

// This file turns a collected Status into the list of problems that `drover status` prints. It avoids reporting the
// effects of a problem that is already listed.

// isBare reports whether no component is installed on the host, as after a reset.
func (h HostStatus) isBare() bool {
	for _, c := range h.Components {
		if c.Version != "" || c.Unit != "" && c.State != "absent" {
			return false
		}
	}
	return len(h.Components) > 0
}

// isNew reports whether the host's kubelet was never started. Missing components are expected on such a host.
func (h HostStatus) isNew() bool { return slices.Contains(h.unstarted(), manifests.KubeletUnit) }

// newHosts reports for each host whether its kubelet was never started.
func (s Status) newHosts() map[string]bool {
	out := map[string]bool{}
	for _, h := range s.Hosts {
		out[h.Name] = h.isNew()
	}
	return out
}

// unstarted returns the systemd units that `drover apply` has never started on the host.
func (h HostStatus) unstarted() []string {
	var out []string
	for _, c := range h.Components {
		if c.Unstarted {
			out = append(out, c.Unit)
		}
	}
	return out
}

// networkFails reports whether a host's calico-node is not ready for a reason other than an unresponsive peer.
func (s Status) networkFails(h HostStatus) bool {
	return h.Network != "" && !s.BGP.waitsForPeer(h.Name)
}

// maxCauses is how many differences from the inventory are listed one by one. If there are more, they are only
// counted.
const maxCauses = 5

// causes returns the differences from the inventory that may cause other problems, such as a changed configuration
// file, or nil if there are more than maxCauses. It ignores new hosts.
func (s Status) causes() []Pending {
	isNew := s.newHosts()
	var out []Pending
	for _, p := range s.Inventory.Pending {
		if isNew[p.ID.Host()] {
			continue
		}
		switch kind, _, _ := strings.Cut(p.ID.What(), ":"); kind {
		case "file", "dir", "sysctl", "certificate", "artifact", "packages":
			out = append(out, p)
		}
	}
	if len(out) > maxCauses {
		return nil
	}
	return out
}

// The problem of a host that has not joined or was removed.
const (
	missingNode    = "%s: the inventory names it, and the cluster has no such node"
	missingNodeFix = "`drover apply` has it join; if it was removed, delete its block from the inventory"
)

// findProblems returns all problems, each with its harm and its fix.
func (s Status) findProblems() (ps problems) {
	for _, r := range s.Refusals { // the reasons why `drover apply` would refuse to run
		ps.adopt(harmRefused, "drover changes nothing until this is mended: see `drover help recovery`", r.Text)
	}
	if s.Standing == "new" { // the cluster has not been bootstrapped
		ps.add(harmDrift, "`drover apply` makes it", "there is no cluster %q yet", s.Cluster)
		return ps
	}
	for _, h := range s.Hosts {
		if !s.isRefused(h.Name) {
			ps = append(ps, h.failures...)
		}
	}
	ps = slices.Concat(ps, s.certificateProblems(), s.peerProblems(), s.controlProblems())
	for _, h := range s.Hosts {
		if s.API.OK && h.Node.Why == NoNode && !h.isNew() {
			ps.add(harmHost, missingNodeFix, missingNode, h.Name)
		}
	}
	causes, troubled := s.causes(), s.Troubled()
	for _, p := range causes {
		rank := harmDrift
		if slices.Contains(troubled, p.ID.Host()) { // it may be the cause
			rank = harmHost
		}
		ps.add(rank, "`drover apply`", "%s: %s differs from the inventory: %s", p.ID.Host(), p.ID.What(), p.Reason)
	}
	ps = slices.Concat(ps, s.running, s.unreachedProblems())
	for _, h := range s.Hosts {
		ps = append(ps, s.hostProblems(h)...)
	}
	for _, ca := range s.Authorities {
		switch {
		case ca.Why != "" && ca.ended:
			ps.add(harmAPI, "check the clocks; see `drover help rotation`", "%s", ca.Why)
		case ca.Why != "":
			ps.add(harmLater, "`drover certs rotate ca`", "%s", ca.Why)
		}
	}
	for _, h := range s.Hosts {
		if s.API.OK && !h.Node.Ready && h.Node.Why != NoNode && !h.isNew() {
			ps.add(harmEffect, fmt.Sprintf("mend the host's other problems first; `kubectl describe node %s` says more", h.Name), "%s: the node %s", h.Name, h.Node.Why)
			ps.follows(h.Name, "API")
		}
	}
	return slices.Concat(ps, s.sessions().problems(), s.driftProblems(len(causes)))
}

// hostProblems returns the problems of a host's components.
func (s Status) hostProblems(h HostStatus) (ps problems) {
	switch {
	case h.copied: // see copyProblems
		return nil
	case h.Slow:
		ps.adopt(harmHost, host.SlowFix, h.Name+": it is "+h.Unreachable)
	case h.Unreachable != "":
		fix := fmt.Sprintf("check its power, network and sshd; if it has another address, write that into its block; if it is gone for good, `drover node replace %s`", h.Name)
		if h.Role == inventory.RoleMaster { // what helps depends on etcd's quorum
			fix = "check its power, network and sshd; if it is gone for good, see `drover help recovery`"
		}
		ps.adopt(harmHost, fix, h.Name+": it is unreachable: "+h.Unreachable)
		return ps
	case s.isRefused(h.Name) || h.isBare() && h.Node.Why == NoNode: // already reported
		return nil
	case h.isBare() && !h.isNew():
		ps.add(harmHost, "`drover apply` installs them", "%s: it has no component of the cluster", h.Name)
		return ps
	}
	for _, c := range h.Components {
		start := fmt.Sprintf("`drover apply` starts it; if it stops again, `journalctl -u %s` there says why", c.Unit)
		start = cmp.Or(s.failingFix(h.Name, c.Unit), start)
		switch cause := mendFirst(s, h, c); {
		case c.Unstarted: // see driftProblems
		case cause != "":
			ps.add(harmEffect, "mend "+cause+" first; `drover status` shows what is left after that", "%s: %s", h.Name, c.condition())
			if subject := strings.TrimPrefix(cause, "the "); subject == "etcd" || subject == "API" {
				ps.follows(subject)
			} else {
				ps.follows(h.Name)
			}
		case c.Trouble != "":
			ps = append(ps, troubleProblem(s, h, c))
		case !c.Up():
			ps.add(harmHost, start, "%s: %s", h.Name, c.condition())
		case c.Version == "" && c.Unit == "" && !h.isNew():
			ps.add(harmHost, "`drover apply` installs it", "%s: %s is absent", h.Name, c.Name)
		}
	}
	if h.isNew() {
		return ps
	}
	ps = append(ps, h.pressureProblems()...)
	if s.networkFails(h) {
		why, log, has := strings.Cut(h.Network, seeLog)
		if !has {
			log = "`kubectl -n kube-system describe pods -l k8s-app=calico-node`"
		}
		ps.add(harmEffect, "remove the cause that "+log+" shows", "%s: %s", h.Name, why)
	}
	return ps
}

// driftProblems returns what the inventory asks for and the cluster lacks. listed is the number of differences that
// have a problem of their own.
func (s Status) driftProblems(listed int) (ps problems) {
	for _, name := range s.Strangers {
		ps.add(harmDrift, fmt.Sprintf("add it there, or `drover node remove %s` removes it", name), "%s: it is a node of the cluster, but not in the inventory", name)
	}
	for _, h := range s.Hosts {
		switch units := h.unstarted(); {
		case len(units) == 0 || s.isRefused(h.Name):
		case s.API.OK && h.Node.Why == NoNode && h.isNew():
			ps.add(harmDrift, missingNodeFix, missingNode, h.Name)
		default:
			ps.add(harmDrift, "`drover apply` goes on from there", "%s: not started yet: %s", h.Name, strings.Join(units, ", "))
		}
	}
	switch {
	case s.Inventory.Why == assess.ErrNoKeys.Error():
	case s.Inventory.Why != "":
		ps.adopt(harmDrift, "mend that, then `drover plan` shows it", "inventory: what differs from it is not known: "+s.Inventory.Why)
	case len(s.Inventory.Pending)+s.Inventory.Unseen > listed:
		unseen := ""
		if s.Inventory.Unseen > 0 {
			unseen = fmt.Sprintf(", and %d cannot be seen", s.Inventory.Unseen)
		}
		fix := "`drover plan --full` shows them, and `drover apply` mends them"
		hindered := len(s.Refusals) > 0 || !s.API.OK // `drover plan` would refuse to run, or not see all
		if hindered {
			fix = "`drover plan --full` shows them, once the first problems above are fixed"
		}
		ps.add(harmDrift, fix, "inventory: %d of %d resources differ from it%s", len(s.Inventory.Pending), s.Inventory.Things, unseen)
		if hindered {
			ps.follows(anything)
		} else if len(s.Inventory.Pending) <= listed { // admission has refused the dry runs
			ps.follows("API")
		}
	}
	return ps
}

// Hindered reports whether something is wrong with the host's machine or network.
func (h HostStatus) Hindered() bool {
	return h.Network != "" || len(h.UnreachedAPIs)+len(h.UnreachedPeers)+len(h.FailedChecks)+len(h.Node.Pressures) > 0
}

// Troubled returns the reachable hosts that do not do their work, in the inventory's order. A BGP session that is down
// does not count, because it is down at the healthy end too.
func (s Status) Troubled() (names []string) {
	for _, h := range s.Hosts {
		stopped := slices.ContainsFunc(h.Components, func(c Component) bool { return !c.Works() && !c.Unstarted })
		if h.Unreachable == "" && (stopped || s.API.OK && !h.Node.Ready || h.Hindered()) {
			names = append(names, h.Name)
		}
	}
	return names
}

// sessions returns the BGP status without hosts that have a more basic problem, so that their peers do not each
// report it again.
func (s Status) sessions() BGPStatus {
	reported, isNew := map[string]bool{}, s.newHosts()
	for _, h := range s.Hosts {
		reported[h.Name] = h.Unreachable != "" || h.isBare() || h.isNew() || s.networkFails(h) || s.isRefused(h.Name)
	}
	b := s.BGP
	b.BigIPs, b.Mesh = slices.Clone(b.BigIPs), nil
	for i := range b.BigIPs {
		b.BigIPs[i].Sessions = slices.DeleteFunc(slices.Clone(b.BigIPs[i].Sessions), func(e BGPSession) bool { return reported[e.Host] })
		b.BigIPs[i].Findings = slices.DeleteFunc(slices.Clone(b.BigIPs[i].Findings), func(f BGPFinding) bool { return isNew[f.Host] })
	}
	for _, m := range s.BGP.Mesh {
		m.Down = slices.DeleteFunc(slices.Clone(m.Down), func(peer string) bool {
			name, _, _ := strings.Cut(peer, ": ")
			return reported[name]
		})
		if !reported[m.Host] {
			b.Mesh = append(b.Mesh, m)
		}
	}
	return b
}
