package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/health"
)

// This file tells a unit that is at fault from one that fails because of another fault. Only the first is restarted.

// unit returns the component with a unit. One that the host does not have counts as working.
func (h HostStatus) unit(name string) Component {
	if i := slices.IndexFunc(h.Components, func(c Component) bool { return c.Unit == name }); i >= 0 {
		return h.Components[i]
	}
	return Component{}
}

// member returns etcd's member on a host, if etcd listed it.
func (e EtcdStatus) member(name string) (m EtcdMember, listed bool) {
	if i := slices.IndexFunc(e.Members, func(m EtcdMember) bool { return m.Name == name }); i >= 0 {
		return e.Members[i], true
	}
	return m, false
}

// needs returns the units of the same host without which a unit may fail.
func needs(unit string) []string {
	api := []string{manifests.EtcdUnit, manifests.APIServerUnit, manifests.HAProxyUnit}
	switch unit {
	case manifests.APIServerUnit:
		return []string{manifests.EtcdUnit}
	case manifests.KubeletUnit:
		return []string{manifests.ContainerdUnit, manifests.HAProxyUnit}
	case manifests.KubeProxyUnit: // it logs in with the kubelet's certificate
		return []string{manifests.HAProxyUnit, manifests.KubeletUnit}
	case manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit:
		return api
	}
	return nil
}

// mendFirst names the fault that may keep a unit from working, or returns "". That fault has a problem of its own.
func mendFirst(s Status, h HostStatus, c Component) string {
	switch {
	case c.Works():
		return ""
	case len(h.FailedChecks) > 0: // `drover apply` would not start it either
		return strings.Join(h.FailedChecks, ", ") + " on " + h.Name
	case !c.Up() && c.State != "activating": // systemd does not try to start it
		return ""
	case c.Up() && c.Unit != manifests.ContainerdUnit && slices.ContainsFunc(h.Certificates, func(e Expiry) bool { return e.ended }):
		return "the certificates of " + h.Name
	}
	for _, unit := range needs(c.Unit) {
		if !h.unit(unit).Works() {
			return unit + " on " + h.Name
		}
	}
	switch m, listed := s.Etcd.member(h.Name); {
	case c.Unit == manifests.APIServerUnit && !s.Etcd.OK && (!listed || m.Trouble != "" || s.Etcd.noQuorum):
		return "etcd"
	case c.Unit == manifests.APIServerUnit, c.Unit == manifests.EtcdUnit, c.Unit == manifests.ContainerdUnit:
		return ""
	case !s.API.OK: // the others are clients of the API
		return "the API"
	case len(h.UnreachedAPIs) > 0:
		return "the connections of " + h.Name
	case c.Unit == manifests.KubeProxyUnit && c.Up() && !h.Node.Ready:
		return "the node " + h.Name
	}
	for _, m := range s.Hosts {
		if m.Role == inventory.RoleMaster && m.unit(manifests.APIServerUnit).Trouble != "" { // it holds on to its clients
			return manifests.APIServerUnit + " on " + m.Name
		}
	}
	return ""
}

// condition describes a unit that does not work.
func (c Component) condition() string {
	if c.Up() {
		return c.Unit + " is active, but " + c.Trouble
	}
	return strings.TrimSuffix(c.Unit+" is "+c.State+"; "+c.Why, "; ")
}

// troubleProblem describes an active unit that does not work, although all that it needs does.
func troubleProblem(s Status, h HostStatus, c Component) problem {
	journal := fmt.Sprintf("`journalctl -u %s` there says why", c.Unit)
	restart := func(flags string) string {
		return fmt.Sprintf("there, `sudo systemctl restart %s%s`; if it happens again, %s", flags, c.Unit, journal)
	}
	p := problem{harm: harmHost, text: h.Name + ": " + c.condition(), fix: restart("")}
	m, listed := s.Etcd.member(h.Name)
	switch etcd := c.Unit == manifests.EtcdUnit; {
	case etcd && m.silent && !s.Etcd.noQuorum: // the others are a quorum
		p.harm = harmCause
	case etcd && (m.silent || !listed) && !s.API.OK: // there is no quorum to lose, and the start waits for one
		p.harm, p.fix = harmCause, restart("--no-block ")
	case etcd:
		p.fix = journal + "; do not restart it, as the quorum may need its vote"
	case strings.HasPrefix(c.Trouble, health.DamagedDatabase): // no other repair of the host works before
		const file = "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"
		p.harm = harmMember
		p.fix = fmt.Sprintf("there, `sudo mv %s %[1]s.damaged`, then `sudo systemctl restart %s`, or a reboot if containers still run. The images are pulled again", file, c.Unit)
	case !c.Silent && c.Unit == manifests.ContainerdUnit: // it loads its plugins only at its start
		p.fix = "mend what it names, and then " + restart("")
	case !c.Silent && (c.Unit == manifests.APIServerUnit || c.Unit == manifests.ControllerUnit): // they tell of what they cannot reach
		p.fix = "mend what it names; " + journal
	case c.Unit == manifests.APIServerUnit && !s.API.OK:
		p.harm = harmCause
	}
	return p
}
