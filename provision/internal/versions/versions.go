package versions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/membership"
	"github.com/droverctl/drover/provision/internal/resource"
)

// Path is the file on masters that records the versions of components that run from images. It is written once they all run. Its
// name ends in .drover, so the host probe returns its content.
const Path = membership.Dir + "/versions.drover"

// Scope returns the paths to probe: the versions file and each program's "current" symlink.
func Scope() facts.Scope {
	s := facts.Scope{Paths: []string{Path}}
	for _, part := range components(&inventory.Cluster{}) {
		if part.program != "" {
			s.Paths = append(s.Paths, part.link())
		}
	}
	return s
}

// component is a part of the cluster whose version the inventory may set.
type component struct {
	name    string  // its name in the inventory and in the versions file
	version *string // points to its version field in the inventory.Cluster
	written bool    // the inventory sets the version; otherwise it is drover's default
	// program is the install directory of a component that runs from binaries on the hosts. Its "current"
	// symlink names the version in use. It is empty for components that run from images.
	program string
	// early is the version assumed for a cluster that has no record of this component's version. Never change it:
	// it describes clusters that already exist.
	early string
	// upgraded means that only `drover upgrade` changes the version. Otherwise `drover apply` does.
	upgraded bool
}

// components lists the versioned components. Writing to a component's version field changes c.
func components(c *inventory.Cluster) []component {
	return []component{
		{name: "kubernetes", version: &c.Kubernetes, written: c.Where.Written("kubernetes"), program: "kubelet", upgraded: true},
		{name: "etcd", version: &c.Etcd.Version, written: c.Etcd.Where.Written("version"), program: "etcd", upgraded: true},
		{name: "containerd", version: &c.Containerd.Version, written: c.Containerd.Where.Written("version"), program: "containerd", upgraded: true},
		{name: "runc", version: &c.Runc.Version, written: c.Runc.Where.Written("version"), program: "runc", upgraded: true},
		{name: "cni", version: &c.CNI.Version, written: c.CNI.Where.Written("version"), program: "cni-plugins", upgraded: true},
		{name: "pause", version: &c.Pause.Version, written: c.Pause.Where.Written("version"), early: "3.10.1"},
		{name: "coredns", version: &c.CoreDNS.Version, written: c.CoreDNS.Where.Written("version"), early: "1.14.7"},
		{name: "calico", version: &c.Calico.Version, written: c.Calico.Where.Written("version"), early: "3.30.1"},
	}
}

// Text returns the content of the versions file. A master's membership file, which records the cluster that it
// belongs to, contains the same lines, so that an interrupted bootstrap continues with the same versions.
func Text(c *inventory.Cluster) string {
	var b strings.Builder
	for _, part := range components(c) {
		if part.program == "" {
			fmt.Fprintf(&b, "%s=%s\n", part.name, *part.version)
		}
	}
	return b.String()
}

// Command describes which versions the running drover command may change.
type Command struct {
	// Upgrades means that the command installs the inventory's versions. Otherwise each host keeps its
	// version.
	Upgrades bool
	// SomeHosts means that the command is limited to some hosts, and so must not change cluster-wide images.
	SomeHosts bool
}

// Keep returns the inventory with the versions that a command must install. A version that the command may not change, or that
// the inventory does not set, is the one that most hosts have. It returns c itself if there is no cluster yet or nothing differs.
// A tie between versions that the inventory does not resolve is an error. Warnings list the versions that need another command.
func Keep(c *inventory.Cluster, seen map[string]facts.Snapshot, command Command) (*inventory.Cluster, diag.Problems) {
	members := membersOf(c, seen)
	if len(members) == 0 {
		return c, nil
	}
	var problems diag.Problems
	var waits []string
	kept, differs := *c, false
	for _, part := range components(&kept) {
		// has is the version that most members run, and other its rival in a tie. old lists the running versions
		// that differ from the target.
		has, other := most(members, part)
		target := *part.version
		if !part.written {
			target = has
		}
		old := others(members, part, target)
		switch {
		case other != "" && !part.written:
			problems = append(problems, diag.Problem{
				Code: "version-disputed", At: c.Where.Block.Ptr(),
				Summary: fmt.Sprintf("as many hosts have %s %s as have %s, and the inventory does not say which is wanted", part.name, has, other),
				Fix:     "write it: " + part.example(has),
			})
		// Only `drover upgrade` may make this change, so keep the running version.
		case len(old) > 0 && part.upgraded && !command.Upgrades && (part.name != "kubernetes" || IsPatch(has, target)):
			waits = append(waits, fmt.Sprintf("%s %s → %s", part.name, strings.Join(old, " and "), target))
			if other == target { // an upgrade was interrupted: new hosts get the new version
				has = target
			}
		// An image is cluster-wide, so a command for only some hosts keeps the running version.
		case part.written && part.program == "" && command.SomeHosts && len(old) > 0:
			problems = append(problems, diag.Problem{
				Severity: diag.Warning, Code: "version-waits", At: c.Where.Block.Ptr(),
				Summary: fmt.Sprintf("%s stays %s, because this command is about some hosts only: `drover apply` changes it to %s", part.name, has, target),
			})
		case part.written:
			continue
		}
		if has != "" && has != *part.version {
			*part.version, differs = has, true
		}
	}
	if len(waits) > 0 {
		problems = append(problems, diag.Problem{
			Severity: diag.Warning, Code: "upgrade-waits", At: c.Where.Block.Ptr(),
			Summary: "an upgrade waits: " + strings.Join(waits, ", ") + ". `drover upgrade` makes it",
		})
	}
	if !differs {
		return c, problems
	}
	return &kept, problems
}

// example returns how an inventory sets the version.
func (part component) example(version string) string {
	if part.name == "kubernetes" {
		return fmt.Sprintf("kubernetes = %q", version)
	}
	return fmt.Sprintf("%s { version = %q }", part.name, version)
}

// membersOf returns what was probed on the hosts that are members of the cluster.
func membersOf(c *inventory.Cluster, seen map[string]facts.Snapshot) (members []facts.Snapshot) {
	for _, h := range c.Hosts() {
		if IsMember(c, seen[h.Name]) {
			members = append(members, seen[h.Name])
		}
	}
	return members
}

// IsMember reports whether a host belongs to the cluster, according to the membership file that drover wrote
// there.
func IsMember(c *inventory.Cluster, host facts.Snapshot) bool {
	text, noted := host.Texts[membership.Path]
	return noted && membership.Parse(text).Cluster == c.Name
}

// Installed returns the version and the release digest of a program on a host. program is the name of its
// install directory. Both results are empty if it is not installed.
func Installed(host facts.Snapshot, program string) (version, digest string) {
	dir := resource.OptDir + "/" + program
	version = host.Files[dir+"/current"].Link
	digest, _, _ = strings.Cut(host.Texts[dir+"/"+version+"/record.drover"], "\n")
	return version, digest
}

// Interrupted reports whether an upgrade on the host stopped after switching a program to a new version, but
// before that version ran successfully.
func Interrupted(c *inventory.Cluster, host facts.Snapshot) bool {
	return slices.ContainsFunc(slices.Concat(artifact.NodeReleases(c), artifact.MasterReleases(c)), func(r artifact.Release) bool {
		_, left := host.Files[resource.OptDir+"/"+r.Component+"/previous"]
		return left
	})
}

// Mixed reports whether any member of the cluster has another version of a program than the inventory, or an
// interrupted upgrade.
func Mixed(c *inventory.Cluster, seen map[string]facts.Snapshot) bool {
	releases := slices.Concat(artifact.NodeReleases(c), artifact.MasterReleases(c))
	return slices.ContainsFunc(membersOf(c, seen), func(m facts.Snapshot) bool {
		return Interrupted(c, m) || slices.ContainsFunc(releases, func(r artifact.Release) bool {
			has := m.Files[resource.OptDir+"/"+r.Component+"/current"].Link
			return has != "" && has != r.Version
		})
	})
}

// IsPatch reports whether two versions are patch releases of the same minor version.
func IsPatch(a, b string) bool {
	minor := func(v string) string { return v[:max(0, strings.LastIndexByte(v, '.'))] }
	return minor(a) == minor(b)
}

// others returns the versions that members have instead of the wanted one.
func others(members []facts.Snapshot, part component, wanted string) (all []string) {
	for _, m := range members {
		if has := part.on(m); has != "" && has != wanted {
			all = append(all, has)
		}
	}
	if part.early != "" && part.early != wanted && !slices.ContainsFunc(members, func(m facts.Snapshot) bool { return part.on(m) != "" }) {
		return []string{part.early}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// most returns the version that most members have. If there is a tie, other is the competing version.
func most(members []facts.Snapshot, part component) (version, other string) {
	count := map[string]int{}
	for _, m := range members {
		if has := part.on(m); has != "" {
			count[has]++
		}
	}
	all := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return cmp.Or(cmp.Compare(count[b], count[a]), cmp.Compare(a, b)) })
	switch {
	case len(all) == 0:
		return part.early, ""
	case len(all) > 1 && count[all[0]] == count[all[1]]:
		return all[0], all[1]
	}
	return all[0], ""
}

// link returns the path of the program's "current" symlink, whose target is the version in use.
func (part component) link() string { return resource.OptDir + "/" + part.program + "/current" }

// on returns the version on a member, or "" if it is unknown.
func (part component) on(m facts.Snapshot) string {
	if has := m.Files[part.link()].Link; part.program != "" && has != "" {
		return has
	}
	for _, path := range []string{Path, membership.Path} { // the membership file has the versions of the bootstrap
		for line := range strings.Lines(m.Texts[path]) {
			if name, version, _ := strings.Cut(strings.TrimSpace(line), "="); name == part.name {
				return version
			}
		}
	}
	return ""
}
