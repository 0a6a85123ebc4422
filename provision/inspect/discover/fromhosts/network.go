package fromhosts

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// address is an address of a host on one of its interfaces.
type address struct {
	IP        netip.Addr
	Interface string
	MTU       int
}

// String is the address with its interface.
func (a address) String() string { return fmt.Sprintf("%s on %s", a.IP, a.Interface) }

// addresses returns the host's IPv4 addresses that other machines may be able to reach.
func addresses(f hostfacts.Facts) []address {
	var all []address
	for _, i := range f.Interfaces {
		if internal(i.Name) {
			continue
		}
		for _, p := range i.Addresses {
			if a := p.Addr(); a.Is4() && !a.IsLoopback() && !a.IsLinkLocalUnicast() {
				all = append(all, address{a, i.Name, i.MTU})
			}
		}
	}
	return all
}

// internal reports whether an interface leads to containers or guests of the host itself.
func internal(name string) bool {
	return slices.ContainsFunc([]string{"docker", "br-", "cni", "cali", "tunl", "flannel", "virbr", "veth"}, func(begin string) bool {
		return strings.HasPrefix(name, begin)
	})
}

// defaultInterface returns the interface of the host's default route, or "".
func defaultInterface(f hostfacts.Facts) string {
	for _, r := range f.Routes {
		if r.To.Bits() == 0 {
			return r.Interface
		}
	}
	return ""
}

// dockerDefault is Docker's default bridge network. It is avoided in case Docker is started later.
var dockerDefault = netip.MustParsePrefix("172.17.0.0/16")

// networks chooses the pod and service CIDRs for a generated inventory: two /16 networks that overlap no address or
// route of the hosts.
func networks(hosts []Host) (pods, services netip.Prefix, err error) {
	used := []netip.Prefix{dockerDefault}
	for _, h := range hosts {
		for _, i := range h.Facts.Interfaces {
			for _, a := range i.Addresses {
				used = append(used, a.Masked())
			}
		}
		for _, r := range h.Facts.Routes {
			if r.To.Bits() > 0 { // skip the default route, which overlaps every network
				used = append(used, r.To)
			}
		}
		for _, n := range h.Facts.Nameservers { // a name server may not be covered by any specific route
			if a, err := netip.ParseAddr(n); err == nil {
				used = append(used, netip.PrefixFrom(a.WithZone(""), a.BitLen()))
			}
		}
	}
	free := slices.DeleteFunc(private(), func(p netip.Prefix) bool { return slices.ContainsFunc(used, p.Overlaps) })
	if len(free) < 2 {
		return pods, services, errors.New("no two private networks of 65536 addresses are free for pods and services: " +
			"the hosts have routes to nearly all of them. Take routes off that are not needed, or write the inventory by hand")
	}
	return free[0], free[1], nil
}

// private returns the private /16 networks, starting with drover's defaults, 10.100.0.0/16 and 10.101.0.0/16. The
// shared address space 100.64.0.0/10 is the last resort.
func private() []netip.Prefix {
	var all []netip.Prefix
	add := func(first byte, from, to int) {
		for second := from; second <= to; second++ {
			all = append(all, netip.PrefixFrom(netip.AddrFrom4([4]byte{first, byte(second)}), 16))
		}
	}
	add(10, 100, 255)
	add(10, 0, 99)
	add(172, 16, 31)
	add(192, 168, 168)
	add(100, 64, 127)
	return all
}
