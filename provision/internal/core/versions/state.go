package versions

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// state is what the members of a cluster have of one component.
type state struct {
	running []string // all versions, the oldest first
	// has is the cluster's version: for Kubernetes that of the oldest API server, because no other program may be newer.
	// Otherwise it is what most members have, and rival is its competitor in a tie.
	has, rival string
	target     string // the inventory's version, or has if it sets none
}

// newest returns the newest running version, or "".
func (s state) newest() string {
	if len(s.running) == 0 {
		return ""
	}
	return s.running[len(s.running)-1]
}

// others returns the running versions except one.
func (s state) others(but string) []string {
	return slices.DeleteFunc(slices.Clone(s.running), func(v string) bool { return v == but })
}

// stateOn returns the component's versions on the members. An image counts as upgraded if one of the moves has begun that.
func (part component) stateOn(members []probe.Snapshot, moves []Move) state {
	begun, _ := Step{Moves: moves}.Move(part.name)
	count, servers := map[string]int{}, []string{}
	var s state
	for _, m := range members {
		has := part.on(m)
		if part.programs == nil && has != "" && has == begun.From {
			has = begun.To
		}
		if has != "" {
			count[has]++
			s.running = append(s.running, has)
		}
		for _, program := range part.programs {
			if v := m.Files[link(program)].Link; v != "" {
				if s.running = append(s.running, v); program == APIServer {
					servers = append(servers, v)
				}
			}
		}
	}
	slices.SortFunc(s.running, Compare)
	s.running = slices.Compact(s.running)
	most := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return cmp.Or(cmp.Compare(count[b], count[a]), cmp.Compare(a, b)) })
	switch {
	case len(servers) > 0:
		s.has = slices.MinFunc(servers, Compare)
	case len(most) > 1 && count[most[0]] == count[most[1]]:
		s.has, s.rival = most[0], most[1]
	case len(most) > 0:
		s.has = most[0]
	case part.early != "":
		s.has, s.running = part.early, []string{part.early}
	}
	if s.target = s.has; part.written {
		s.target = *part.version
	}
	return s
}

// link returns the path of a program's "current" symlink, whose target is the version in use.
func link(program string) string { return resource.OptDir + "/" + program + "/current" }

// on returns the version on a member, or "" if it is unknown.
func (part component) on(m probe.Snapshot) string {
	if part.programs != nil && m.Files[link(part.programs[0])].Link != "" {
		return m.Files[link(part.programs[0])].Link
	}
	for _, path := range []string{Path, membership.Path} { // the membership file has the versions of the bootstrap
		if version, ok := host.Pairs(m.Texts[path])[part.name]; ok {
			return version
		}
	}
	return ""
}

// Compare orders two versions, which have no leading v.
func Compare(a, b string) int { return cmp.Or(semver.Compare("v"+a, "v"+b), cmp.Compare(a, b)) }

// Minor returns the minor version of a version: "1.37" of "1.37.2".
func Minor(version string) string { return strings.TrimPrefix(semver.MajorMinor("v"+version), "v") }

// IsPatch reports whether two versions are patch releases of the same minor version.
func IsPatch(a, b string) bool { return Minor(a) == Minor(b) }

// minorsBetween returns by how many minor versions b is newer than a. It is negative if b is older. A major version
// counts as a thousand.
func minorsBetween(a, b string) int {
	number := func(v string) int {
		major, minor, _ := strings.Cut(Minor(v), ".")
		x, _ := strconv.Atoi(major) // 0 if v is no version
		y, _ := strconv.Atoi(minor)
		return 1000*x + y
	}
	return number(b) - number(a)
}

// IsNextMinor reports whether b is of the minor version after that of a.
func IsNextMinor(a, b string) bool { return minorsBetween(a, b) == 1 }

// kubeletLag is by how many minor versions a kubelet may be older than the API servers. Source: Kubernetes' version skew
// policy.
const kubeletLag = 3

// WorksWith reports whether Kubernetes supports a kubelet with an API server.
func WorksWith(kubelet, apiServer string) bool {
	lag := minorsBetween(kubelet, apiServer)
	return lag >= 0 && lag <= kubeletLag
}
