package inventory

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// supportEnd is the day on which the makers of a component stop fixing a minor version.
type supportEnd struct{ component, minor, day string }

// supportEnds has only days that a maker has given. etcd, and runc 1.5, end with releases that have no day yet.
func supportEnds() []supportEnd {
	return []supportEnd{
		{"kubernetes", "1.36", "2027-06-28"}, // kubernetes.io/releases
		{"kubernetes", "1.37", "2027-10-28"},
		{"containerd", "2.2", "2026-11-06"}, // its RELEASES.md
		{"containerd", "2.3", "2028-04-30"},
		{"runc", "1.3", "2026-11-27"},    // the release of 1.6.0
		{"calico", "3.30", "2026-04-30"}, // the release of 3.32.0; two minor versions are supported
	}
}

// SupportNotices returns a sentence for each minor version whose makers' support has ended, or ends within 90 days.
// versions returns those in use of a component. A notice is no problem: the calendar must not change an exit code.
func SupportNotices(today time.Time, versions func(component string) []string) (notices []string) {
	for _, end := range supportEnds() {
		used := slices.ContainsFunc(versions(end.component), func(v string) bool { return strings.HasPrefix(v, end.minor+".") })
		if !used || today.AddDate(0, 0, 90).Format(time.DateOnly) < end.day {
			continue
		}
		verb := "ends"
		if today.Format(time.DateOnly) > end.day {
			verb = "ended"
		}
		notices = append(notices, fmt.Sprintf("the makers' support of %s %s %s on %s%s", end.component, end.minor, verb, end.day, seeVersions))
	}
	return notices
}

const seeVersions = ": see `drover help reference-versions`"

// Notices returns the SupportNotices of the inventory's versions, and one for each that drover does not support.
func (c *Cluster) Notices(today time.Time) []string {
	versions, s := c.Versions().ByName(), SupportedVersions()
	notices := SupportNotices(today, func(component string) []string { return []string{versions[component]} })
	tested := map[string][]string{"kubernetes": s.Kubernetes, "etcd": s.Etcd, "containerd": s.Containerd, "calico": s.Calico}
	for _, name := range sortedKeys(tested) {
		if !slices.ContainsFunc(tested[name], func(minor string) bool { return strings.HasPrefix(versions[name], minor+".") }) {
			notices = append(notices, fmt.Sprintf("this drover was not tested with %s %s, only with %s%s", name, versions[name], strings.Join(tested[name], ", "), seeVersions))
		}
	}
	return notices
}
