package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/assess"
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

// missingNode is the message for a host that has not joined or was removed.
const missingNode = "%s: the inventory names it, and the cluster has no such node: `drover apply` has it join; " +
	"if it was removed, delete its block from the inventory"

// findProblems lists all problems: causes first, then their effects, then units that were never started.
func (s Status) findProblems() []string {
	var out []string
	for _, r := range s.Refusals { // the reasons why `drover apply` would refuse to run
		out = append(out, r.Text)
	}
	if s.Standing == "new" { // the cluster has not been bootstrapped
		return append(out, fmt.Sprintf("there is no cluster %q yet: `drover apply` makes it", s.Cluster))
	}
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	for _, h := range s.Hosts {
		if s.API.OK && h.Node.Why == NoNode && !h.isNew() {
			add(missingNode, h.Name)
		}
	}
	causes := s.causes()
	for _, p := range causes {
		add("%s: %s differs from the inventory: %s: `drover apply` fixes it", p.ID.Host(), p.ID.What(), p.Reason)
	}
	out = slices.Concat(out, s.running, s.unreachedProblems())
	for _, h := range s.Hosts {
		if h.Unreachable != "" {
			add("%s: it is unreachable: %s", h.Name, h.Unreachable)
			continue
		}
		if s.isRefused(h.Name) || h.isBare() && h.Node.Why == NoNode { // already reported
			continue
		}
		if h.isBare() && !h.isNew() {
			add("%s: it has no component of the cluster: `drover apply` installs them", h.Name)
			continue
		}
		for _, c := range h.Components {
			switch {
			case c.Unstarted: // reported below
			case !c.Up() && c.Why != "":
				add("%s: %s is %s; %s", h.Name, c.Unit, c.State, c.Why)
			case !c.Up():
				add("%s: %s is %s", h.Name, c.Unit, c.State)
			case c.Version == "" && c.Unit == "" && !h.isNew():
				add("%s: %s is absent", h.Name, c.Name)
			}
		}
		if h.isNew() {
			continue
		}
		if s.networkFails(h) {
			add("%s: %s", h.Name, h.Network)
		}
		for _, c := range h.Certificates {
			switch {
			case c.Why != "":
				add("%s: the certificate %s is %s", h.Name, c.Name, c.Why)
			case c.EndsIn != "":
				add("%s: the certificate %s ends in %s: `drover apply` renews it", h.Name, c.Name, c.EndsIn)
			}
		}
	}
	for _, ca := range s.Authorities {
		if ca.Why != "" {
			add("%s", ca.Why)
		}
	}
	if !s.Etcd.OK && s.Etcd.Text != assess.ErrNoKeys.Error() { // missing CA keys are reported in s.Refusals
		add("etcd: %s", strings.TrimPrefix(s.Etcd.Text, "etcd: "))
	}
	if !s.API.OK && s.API.Text != assess.ErrNoKeys.Error() {
		add("API: %s", s.API.Text)
	}
	for _, h := range s.Hosts {
		if s.API.OK && !h.Node.Ready && h.Node.Why != NoNode && !h.isNew() {
			add("%s: the node %s", h.Name, h.Node.Why)
		}
	}
	for _, name := range s.Strangers {
		add("%s: it is a node of the cluster, but not in the inventory: `drover node remove %[1]s` removes it", name)
	}
	out = append(out, s.sessions().Problems()...)
	for _, h := range s.Hosts {
		switch units := h.unstarted(); {
		case len(units) == 0 || s.isRefused(h.Name):
		case s.API.OK && h.Node.Why == NoNode && h.isNew():
			add(missingNode, h.Name)
		default:
			add("%s: not started yet: %s: `drover apply` goes on from there", h.Name, strings.Join(units, ", "))
		}
	}
	switch {
	case s.Inventory.Why == assess.ErrNoKeys.Error():
	case s.Inventory.Why != "":
		add("inventory: what differs from it is not known: %s", s.Inventory.Why)
	case len(s.Inventory.Pending)+s.Inventory.Unseen > len(causes):
		unseen := ""
		if s.Inventory.Unseen > 0 {
			unseen = fmt.Sprintf(", and %d cannot be seen", s.Inventory.Unseen)
		}
		when := ""
		if len(s.Refusals) > 0 { // `drover plan` would refuse to run, too
			when = ", once the first problems above are fixed"
		}
		add("inventory: %d of %d resources differ from it%s: `drover plan --full` shows them%s",
			len(s.Inventory.Pending), s.Inventory.Things, unseen, when)
	}
	return out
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
