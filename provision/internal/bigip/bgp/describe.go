package bgp

import (
	"regexp"
	"strings"
)

// Describe summarizes the BIG-IP configuration commands from [Delta] for display in a plan: first what they
// remove, then what they add.
func Describe(lines []string) string {
	var removed, added, parts []string
	for _, line := range lines {
		if setting, negated := strings.CutPrefix(strings.TrimSpace(line), "no "); negated {
			removed = append(removed, setting)
		} else {
			added = append(added, setting)
		}
	}
	if len(removed) > 0 {
		parts = append(parts, "to remove: "+strings.Join(removed, ", "))
	}
	if len(added) > 0 {
		parts = append(parts, "missing: "+strings.Join(added, ", "))
	}
	return strings.Join(parts, "; ")
}

// Patterns for the commands in a summary from Describe: creating a peer-group, changing a setting that resets its
// sessions, and a neighbor's membership in a group.
var (
	createsGroup = regexp.MustCompile(`neighbor \S+ peer-group(,|$)`)
	resetsGroup  = regexp.MustCompile(`neighbor \S+ (password|remote-as)\b`)
	groupMember  = regexp.MustCompile(`neighbor (\S+) peer-group \S`)
)

// EndedSessions parses a summary from [Describe] and reports which BGP sessions its changes would drop. all is
// true if an existing peer-group gets a new password or AS number. neighbors lists the addresses that are
// removed.
func EndedSessions(description string) (all bool, neighbors []string) {
	if removed, _, _ := strings.Cut(description, "; "); strings.HasPrefix(removed, "to remove: ") {
		for _, m := range groupMember.FindAllStringSubmatch(removed, -1) {
			neighbors = append(neighbors, m[1])
		}
	}
	return (resetsGroup.MatchString(description) || strings.Contains(description, extendedASN)) && !createsGroup.MatchString(description), neighbors
}
