package bgp

import (
	"regexp"
	"strings"
)

// Describe summarizes the lines of [Delta] for a plan: first what they remove, then what they add.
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

var (
	createsGroup = regexp.MustCompile(`neighbor \S+ peer-group(,|$)`)
	resetsGroup  = regexp.MustCompile(`neighbor \S+ (password|remote-as)\b`)
	groupMember  = regexp.MustCompile(`neighbor (\S+) peer-group \S`)
)

// EndedSessions returns which of the cluster's sessions end by the changes in a text of [Describe]: all
// if an existing peer-group gets another password or AS number, and those of removed neighbors.
func EndedSessions(description string) (all bool, neighbors []string) {
	if removed, _, _ := strings.Cut(description, "; "); strings.HasPrefix(removed, "to remove: ") {
		for _, m := range groupMember.FindAllStringSubmatch(removed, -1) {
			neighbors = append(neighbors, m[1])
		}
	}
	return resetsGroup.MatchString(description) && !createsGroup.MatchString(description), neighbors
}
