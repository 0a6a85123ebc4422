package bgp

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// running has the relevant parts of a BIG-IP's "show running-config".
type running struct {
	as        uint64                // of the BGP process; 0 if there is none
	extended  bool                  // bgp extended-asn-cap: four-byte AS numbers are enabled
	encrypted bool                  // passwords are shown encrypted
	block     [][]string            // the lines within "router bgp", split into words
	groupOf   map[string]string     // neighbor's address → its peer-group
	known     map[string]bool       // names and addresses that occur in any neighbor line
	lists     map[string][]entry    // prefix list → its entries
	users     map[string][][]string // prefix list → the lines that refer to it
}

// parseRunning parses the output of "show running-config". Copying the text can strip its indentation, so the
// BGP block is taken to end at an unindented "!" or at a statement that is only valid at the top level.
func parseRunning(text string) running {
	r := running{groupOf: map[string]string{}, known: map[string]bool{}, lists: map[string][]entry{}, users: map[string][][]string{}}
	in, family := false, false // within "router bgp"; within one of its address-family sections
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if i := slices.Index(words, "prefix-list"); i > 1 && i+1 < len(words) {
			r.users[words[i+1]] = append(r.users[words[i+1]], words)
		}
		switch {
		case len(words) == 0:
		case words[0] == "!":
			// Before an address family, the "!" is indented.
			in = in && line[0] == ' '
		case len(words) > 2 && words[0] == "router" && words[1] == "bgp":
			in, family = r.as == 0, false // a second BGP process can only be another view
			if in {
				r.as, _ = strconv.ParseUint(words[2], 10, 32)
			}
		case topLevel(words):
			in = false
			r.global(words)
		case !in:
		case words[0] == "address-family":
			family = true // it repeats neighbors of the block
		case words[0] == "exit-address-family":
			family = false
		case !family:
			r.add(words)
		}
	}
	return r
}

// topLevel reports whether a statement is valid only outside of "router bgp".
func topLevel(words []string) bool {
	switch words[0] {
	case "router", "route-map", "access-list", "ip", "ipv6", "interface", "line", "end", "log", "service", "hostname":
		return true
	case "no":
		return len(words) > 1 && topLevel(words[1:])
	}
	return len(words) == 2 && words[0] == "bgp" && words[1] == "extended-asn-cap"
}

// global records a top-level statement.
func (r *running) global(words []string) {
	if len(words) > 4 && words[0] == "ip" && words[1] == "prefix-list" && words[3] != "description" {
		r.lists[words[2]] = append(r.lists[words[2]], readEntry(words[3:]))
	}
	switch strings.Join(words, " ") {
	case "bgp extended-asn-cap":
		r.extended = true
	case "service password-encryption":
		r.encrypted = true
	}
}

// add records a statement within "router bgp".
func (r *running) add(words []string) {
	r.block = append(r.block, words)
	if len(words) < 3 || words[0] != "neighbor" {
		return
	}
	r.known[words[1]] = true
	if _, err := netip.ParseAddr(words[1]); err == nil && len(words) == 4 && words[2] == "peer-group" {
		r.groupOf[words[1]] = words[3]
	}
}

// values returns the remaining words of the first line within "router bgp" that starts with key. ok is false if
// there is no such line.
func (r *running) values(key ...string) (rest []string, ok bool) {
	for _, words := range r.block {
		if len(words) >= len(key) && strings.Join(words[:len(key)], " ") == strings.Join(key, " ") {
			return words[len(key):], true
		}
	}
	return nil, false
}

// ShutDown returns the cluster's peer-group, or the addresses of its hosts, that an administrator has shut down in a
// BIG-IP's running configuration.
func ShutDown(text string, p Peering) []string {
	have := parseRunning(text)
	var out []string
	for _, w := range have.block {
		if len(w) >= 3 && w[0] == "neighbor" && w[2] == "shutdown" && (w[1] == p.Group() || have.groupOf[w[1]] == p.Group()) {
			out = append(out, w[1])
		}
	}
	return out
}
