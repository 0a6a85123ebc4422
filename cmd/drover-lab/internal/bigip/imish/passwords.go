package imish

import (
	"maps"
	"slices"
	"strings"
)

// passwords follows the passwords of peer-groups. In ZebOS a neighbor has its own copy of its group's password, which
// a new one of the group does not replace, and which goes with the group's. In FRR it always has the group's.
// Source: IP Infusion's published bgpd of 2013. Unverified: that F5's build does the same.
type passwords struct {
	of    map[string]string // by neighbor or group
	group map[string]string // by neighbor
}

func newPasswords(running string) passwords {
	p := passwords{map[string]string{}, map[string]string{}}
	for line := range strings.Lines(running) {
		p.before(line)
	}
	return p
}

// before notes a line, and returns those that have to go before it, so that FRR does as ZebOS.
func (p passwords) before(line string) (lines []string) {
	words := strings.Fields(line)
	no := len(words) > 0 && words[0] == "no"
	if no {
		words = words[1:]
	}
	if len(words) < 3 || words[0] != "neighbor" {
		return nil
	}
	name, value := words[1], strings.Join(words[3:], " ")
	switch {
	case words[2] == "peer-group" && no:
		delete(p.group, name)
		delete(p.of, name)
	case words[2] == "peer-group":
		p.group[name] = value
	case words[2] == "password":
		former := p.of[name]
		for _, member := range slices.Sorted(maps.Keys(p.group)) {
			switch own := p.of[member]; {
			case p.group[member] != name || former == "":
			case no && own != "":
				lines = append(lines, "no neighbor "+member+" password")
				delete(p.of, member)
			case !no && own == "" && former != value:
				lines, p.of[member] = append(lines, "neighbor "+member+" password "+former), former
			}
		}
		if p.of[name] = value; no {
			delete(p.of, name)
		}
	}
	return lines
}
