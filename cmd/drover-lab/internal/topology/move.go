package topology

import (
	"fmt"
	"net/netip"
	"slices"
)

// Move returns the lab with a master or node at another address; the zero address leaves it without one. An address
// outside the fabric, but in its /16, puts the machine into a /24 behind the gateway.
func (l Lab) Move(name string, to netip.Addr) (Lab, error) {
	i := slices.IndexFunc(l.Machines, func(m Machine) bool { return m.Name == name && (m.Role == Master || m.Role == Node) })
	if i < 0 {
		return Lab{}, fmt.Errorf("%q is no master or node of lab %q", name, l.Name)
	}
	l.Machines = slices.Clone(l.Machines)
	m := &l.Machines[i]
	if m.NoAddress = !to.IsValid(); m.NoAddress {
		return l, nil
	}
	if site := netip.PrefixFrom(l.Gateway, 16).Masked(); !site.Contains(to) {
		return Lab{}, fmt.Errorf("%s: address %s is outside %s", name, to, site)
	}
	seg, gateway := l.Fabric(), l.Gateway
	if !seg.Prefix.Contains(to) {
		prefix, subnet := netip.PrefixFrom(to, 24).Masked(), fmt.Sprintf("subnet%d", to.As4()[2])
		gateway = broadcast(prefix).Prev()
		seg = Segment{Name: subnet, Bridge: subnet, Prefix: prefix, Gateway: gateway}
		if !slices.Contains(l.Segments, seg) {
			l.Segments = append(slices.Clone(l.Segments), seg)
		}
	}
	if owner := l.ownerOf(to); owner != "" && owner != name || to == gateway || to == l.Admin || to == l.Mirror {
		return Lab{}, fmt.Errorf("%s: address %s is taken", name, to)
	}
	m.Interfaces = []Interface{{Name: "eth0", Segment: seg.Name, Address: netip.PrefixFrom(to, seg.Prefix.Bits())}}
	m.Routes = []Route{{Dest: netip.PrefixFrom(netip.IPv4Unspecified(), 0), Via: gateway}}
	return l, checkEnds(seg.Prefix, []Host{{Name: name, Address: to}})
}
