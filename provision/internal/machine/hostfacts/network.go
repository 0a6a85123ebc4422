package hostfacts

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/interference"
)

// This file parses the output of ip(8).

// link reads a line such as
//
//	2: eth0@if11: <BROADCAST,UP> mtu 1500 … \    link/ether ce:a2:2f:2f:9a:4c brd …
func (p *parser) link(line string) error {
	words := strings.Fields(line)
	if len(words) < 3 {
		return fmt.Errorf("line %q", line)
	}
	i := Interface{Name: interfaceName(words[1])}
	for n, w := range words[:len(words)-1] {
		switch w {
		case "mtu":
			mtu, err := strconv.Atoi(words[n+1])
			if err != nil {
				return fmt.Errorf("line %q: %w", line, err)
			}
			i.MTU = mtu
		case "link/ether":
			i.MAC = words[n+1]
		}
	}
	p.Interfaces = append(p.Interfaces, i)
	return nil
}

func interfaceName(word string) string {
	name, _, _ := strings.Cut(strings.TrimSuffix(word, ":"), "@")
	return name
}

// address reads a line such as
//
//	2: eth0    inet 10.90.0.21/24 scope global eth0\       valid_lft …
func (p *parser) address(line string) error {
	words := strings.Fields(line)
	if len(words) < 4 {
		return fmt.Errorf("line %q", line)
	}
	text := words[3]
	if !strings.Contains(text, "/") { // of a point-to-point link
		text += map[string]string{"inet": "/32", "inet6": "/128"}[words[2]]
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return fmt.Errorf("line %q: %w", line, err)
	}
	name := interfaceName(words[1])
	for i := range p.Interfaces {
		if p.Interfaces[i].Name == name {
			p.Interfaces[i].Addresses = append(p.Interfaces[i].Addresses, prefix)
			return nil
		}
	}
	p.Interfaces = append(p.Interfaces, Interface{Name: name, Addresses: []netip.Prefix{prefix}}) // added since the links were listed
	return nil
}

// ParseRoutes reads the output of `ip -4 route show`. The continuation lines of a multipath route start with a tab.
func ParseRoutes(text string) ([]Route, error) {
	all := []Route{}
	err := host.EachLine(strings.ReplaceAll(text, "\n\t", " "), func(line string) error {
		r, ok := interference.ParseRoute(strings.Fields(line))
		if !ok {
			return fmt.Errorf("line %q", line)
		}
		if r.Kind != "local" && r.Kind != "broadcast" && r.Kind != "multicast" { // covered by the interfaces' networks
			all = append(all, r)
		}
		return nil
	})
	return all, err
}

// Gateway returns the gateway through which routes lead to an address, or "" if they lead there directly or not at all.
// Of equally long routes the first counts: ip lists them by their metrics.
func Gateway(routes []Route, to netip.Addr) string {
	via, longest := "", -1
	for _, r := range routes {
		if r.To.Bits() > longest && r.To.Contains(to) {
			via, longest = r.Via, r.To.Bits()
		}
	}
	if via != "" && via == to.String() {
		return ""
	}
	return via
}
