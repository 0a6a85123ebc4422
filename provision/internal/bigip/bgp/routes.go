package bgp

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
)

// A BIG-IP may add in parentheses how it reaches a next hop: "(recursive via …)". That is not a
// next hop of the route.
var (
	viaHop      = regexp.MustCompile(`\bvia ([0-9.]+)`)
	parentheses = regexp.MustCompile(`\([^)]*\)`)
)

// ParseRoutes parses a BIG-IP's output of "show ip route bgp", or the BGP routes in that of "show ip route". A
// route with several next hops, or with a long line, continues on the next lines.
func ParseRoutes(text string) ([]Route, error) {
	if err := imishError(text); err != nil {
		return nil, err
	}
	var out []Route
	var at *Route // the route that the next line may continue
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0, isLegend(words):
			at = nil
			continue
		case line[0] != ' ' && line[0] != '\t':
			prefix, ok := rowPrefix(words)
			if !ok {
				return nil, fmt.Errorf("not a line of \"show ip route bgp\": %q", strings.TrimSpace(line))
			}
			at = &Route{} // a route of another protocol is skipped
			if strings.HasPrefix(words[0], "B") {
				out = append(out, Route{Prefix: prefix})
				at = &out[len(out)-1]
			}
		case at == nil: // more lines of the legend
			continue
		}
		at.Far = at.Far || strings.Contains(line, "(recursive via ")
		for _, m := range viaHop.FindAllStringSubmatch(parentheses.ReplaceAllString(line, ""), -1) {
			hop, err := netip.ParseAddr(m[1])
			if err != nil {
				return nil, fmt.Errorf("not a next hop in \"show ip route bgp\": %q", strings.TrimSpace(line))
			}
			at.NextHops = append(at.NextHops, hop)
		}
	}
	return out, nil
}

// isLegend reports whether a line is part of the explanatory text around the routing table.
func isLegend(words []string) bool {
	for _, s := range []string{"Codes:", "Gateway of last resort", "IP Route Table for"} {
		if strings.HasPrefix(strings.Join(words, " "), s) {
			return true
		}
	}
	return false
}

// rowPrefix returns a route's destination, which follows codes such as "B", "B*" or "B *>" in its row.
func rowPrefix(words []string) (netip.Prefix, bool) {
	for _, w := range words[:min(len(words), 4)] {
		if p, err := netip.ParsePrefix(w); err == nil {
			return p, true
		}
	}
	return netip.Prefix{}, false
}
