package loadbalancer

import (
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// shareMonitors has the ports of a Service that answer on no pod probed through one that does, a witness.
//
// Kubernetes decides whether a pod is ready. A monitor only has to find out whether the device reaches it. A port may be
// open only at times, as for passive FTP, may be opened never, or speak another protocol than the monitor; and a
// NetworkPolicy cannot admit a ping. So at first each TCP port is probed by itself, and no UDP port. When no witness is
// left, that begins anew.
func shareMonitors(want ltm.Service, has ltm.State, monitor ltm.Monitor) ltm.Service {
	if len(want.Ports) < 2 || monitor.Kind != ltm.MonitorTCP && monitor.Kind != ltm.MonitorHTTP {
		return want
	}
	witnesses := slices.DeleteFunc(slices.Clone(want.Ports), func(p ltm.Port) bool { return !isWitness(p, has, monitor.Kind) })
	missed := func(w ltm.Port) (n int) {
		for _, m := range membersOf(has, w.Protocol, w.Port) {
			if m.Down && !m.Draining {
				n++
			}
		}
		return n
	}
	slices.SortStableFunc(witnesses, func(a, b ltm.Port) int { return missed(a) - missed(b) })
	want.Ports = slices.Clone(want.Ports)
	for i, p := range want.Ports {
		through, on := monitor, portOf(has, p.Protocol, p.Port)
		switch best := slices.IndexFunc(witnesses, func(w ltm.Port) bool { return covers(w, p) }); {
		case !slices.ContainsFunc(p.Members, active): // nothing is learned without pods
			through.Port = on.Monitor.Port
		case best < 0, p.Protocol == ltm.TCP && on.Monitor.Port == 0 && !isDown(p, on):
		case slices.ContainsFunc(witnesses, func(w ltm.Port) bool {
			return targetOf(w) == on.Monitor.Port && missed(w) == missed(witnesses[best]) && covers(w, p)
		}):
			through.Port = on.Monitor.Port
		default:
			through.Port = targetOf(witnesses[best])
		}
		if through.Port != 0 {
			want.Ports[i].Monitor = through
		}
	}
	return want
}

// isWitness reports whether a port is probed by itself and answers. One that others are probed through remains so until
// it is known not to answer.
func isWitness(p ltm.Port, has ltm.State, kind ltm.MonitorKind) bool {
	on, target := portOf(has, p.Protocol, p.Port), targetOf(p)
	if p.Protocol != ltm.TCP || target == 0 || on.Monitor != (ltm.Monitor{Kind: kind}) {
		return false
	}
	return slices.ContainsFunc(on.Members, ltm.MemberState.Serves) ||
		!isDown(p, on) && slices.ContainsFunc(has.Ports, func(other ltm.PortState) bool { return other.Monitor.Port == target })
}

// isDown reports whether a port has members that are to serve, and the device has found all of them down.
func isDown(p ltm.Port, on ltm.PortState) bool {
	down := map[netip.AddrPort]bool{}
	for _, m := range on.Members {
		down[m.Addr] = m.Down
	}
	return slices.ContainsFunc(p.Members, active) && !slices.ContainsFunc(p.Members, func(m ltm.Member) bool { return active(m) && !down[m.Addr] })
}

// targetOf returns the port of the members that are to serve, or 0 if there are none or they differ in it.
func targetOf(p ltm.Port) (port uint16) {
	for _, m := range p.Members {
		if active(m) && port != 0 && port != m.Addr.Port() {
			return 0
		} else if active(m) {
			port = m.Addr.Port()
		}
	}
	return port
}

// covers reports whether each pod that is to serve p also has the witness's port.
func covers(witness, p ltm.Port) bool {
	has := map[netip.Addr]bool{}
	for _, m := range witness.Members {
		has[m.Addr.Addr()] = true
	}
	return !slices.ContainsFunc(p.Members, func(m ltm.Member) bool { return active(m) && !has[m.Addr.Addr()] })
}
