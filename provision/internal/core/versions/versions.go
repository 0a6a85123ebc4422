package versions

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Path is the file on masters that records the versions of components that run from images. It is written once they all run. Its
// name ends in .drover, so the host probe returns its content.
const Path = membership.Dir + "/versions.drover"

// Scope returns the paths to probe: the versions file, the record of the last upgrade, and each program's "current" symlink.
func Scope() probe.Scope {
	s := probe.Scope{Paths: []string{Path, RecordPath}}
	for _, part := range components(&inventory.Cluster{}) {
		for _, program := range part.programs {
			s.Paths = append(s.Paths, link(program))
		}
	}
	return s
}

// component is a part of the cluster whose version the inventory may set.
type component struct {
	name    string  // its name in the inventory and in the versions file
	version *string // points to its version field in the inventory.Cluster
	written bool    // the inventory sets the version; otherwise it is drover's default
	// programs are the install directories of a component that runs from binaries on the hosts. The "current"
	// symlink of each names the version in use. There are none for components that run from images.
	programs []string
	// early is the version assumed for a cluster that has no record of this component's version. Never change it:
	// it describes clusters that already exist.
	early string
	// stepwise means that it changes by one minor version at a time, and only by `drover upgrade`.
	stepwise bool
}

// The components whose minor versions are upgrades of their own.
const (
	Kubernetes = "kubernetes"
	Etcd       = "etcd"
	Containerd = "containerd"
	Calico     = "calico"
)

// APIServer is the program whose version is that of the cluster's Kubernetes.
const APIServer = "kube-apiserver"

// components lists the versioned components. Writing to a component's version field changes c.
func components(c *inventory.Cluster) []component {
	kubernetes := []string{"kubelet", "kube-proxy", APIServer, "kube-controller-manager", "kube-scheduler"}
	return []component{
		{name: Kubernetes, version: &c.Kubernetes, written: c.Where.Written("kubernetes"), programs: kubernetes, stepwise: true},
		{name: Etcd, version: &c.Etcd.Version, written: c.Etcd.Where.Written("version"), programs: []string{"etcd"}, stepwise: true},
		{name: Containerd, version: &c.Containerd.Version, written: c.Containerd.Where.Written("version"), programs: []string{"containerd"}, stepwise: true},
		{name: "runc", version: &c.Runc.Version, written: c.Runc.Where.Written("version"), programs: []string{"runc"}},
		{name: "cni", version: &c.CNI.Version, written: c.CNI.Where.Written("version"), programs: []string{"cni-plugins"}},
		{name: "pause", version: &c.Pause.Version, written: c.Pause.Where.Written("version"), early: "3.10.1"},
		{name: "coredns", version: &c.CoreDNS.Version, written: c.CoreDNS.Where.Written("version"), early: "1.14.7"},
		{name: Calico, version: &c.Calico.Version, written: c.Calico.Where.Written("version"), early: "3.30.1", stepwise: true},
	}
}

// Programs returns the programs of a component.
func Programs(name string) []string {
	all := components(&inventory.Cluster{})
	return all[slices.IndexFunc(all, func(part component) bool { return part.name == name })].programs
}

// Running returns the versions of a component that the members of the cluster have.
func Running(c *inventory.Cluster, seen map[string]probe.Snapshot, name string) []string {
	members := membersOf(c, seen)
	for _, part := range components(c) {
		if part.name == name && len(members) > 0 {
			return part.stateOn(members, nil).running
		}
	}
	return nil
}

// Text returns the content of the versions file. A master's membership file, which records the cluster that it
// belongs to, contains the same lines, so that an interrupted bootstrap continues with the same versions.
func Text(c *inventory.Cluster) string {
	var b strings.Builder
	for _, part := range components(c) {
		if part.programs == nil {
			fmt.Fprintf(&b, "%s=%s\n", part.name, *part.version)
		}
	}
	return b.String()
}

// Command describes which versions the running drover command may change.
type Command struct {
	// Upgrade is set if the command changes the versions of hosts. Otherwise each host keeps its own.
	Upgrade *Request
	// SomeHosts means that the command is limited to some hosts, and so must not change cluster-wide images.
	SomeHosts bool
}

// Keep returns the inventory with the versions that a command must install. A version that the command may not change, or that
// the inventory does not set, is the one that the cluster has. It returns c itself if there is no cluster yet or nothing differs.
// A tie between versions that the inventory does not resolve is an error, and so is an upgrade that cannot be made. Warnings list
// the versions that need another command.
func Keep(c *inventory.Cluster, seen map[string]probe.Snapshot, command Command) (*inventory.Cluster, diag.Problems) {
	members := membersOf(c, seen)
	if len(members) == 0 {
		return c, nil
	}
	var step Step
	var problems diag.Problems
	if command.Upgrade != nil {
		step, problems = NextStep(c, seen, *command.Upgrade)
	}
	last := recordOn(members)
	waits := waiting{back: last.Back}
	kept, differs := *c, false
	for _, part := range components(&kept) {
		// The versions file is written when the new images run. Until then, no command may bring the old ones back.
		s := part.stateOn(members, last.Moves)
		has, old := s.has, s.others(s.target)
		move, moves := step.Move(part.name)
		switch {
		case moves:
			has = move.To
		case s.rival != "" && !part.written:
			problems = append(problems, diag.Problem{
				Code: "version-disputed", At: c.Where.Block.Ptr(),
				Summary: fmt.Sprintf("as many hosts have %s %s as have %s, and the inventory does not say which is wanted", part.name, has, s.rival),
				Fix:     "write it: " + part.example(has),
			})
		// Only `drover upgrade` may make this change, so keep the running version.
		case part.needsUpgrade(old, s.target):
			waits.add(part, s)
			if s.rival == s.target { // an upgrade was interrupted: new hosts get the new version
				has = s.target
			}
		// An image is cluster-wide, so a command for only some hosts keeps the running version.
		case part.written && command.SomeHosts && len(old) > 0:
			problems = append(problems, diag.Problem{
				Severity: diag.Warning, Code: "version-waits", At: c.Where.Block.Ptr(),
				Summary: fmt.Sprintf("%s stays %s, because this command is about some hosts only: `drover apply` changes it to %s", part.name, has, s.target),
			})
		case part.written:
			continue
		}
		if has != "" && has != *part.version {
			*part.version, differs = has, true
		}
	}
	if len(waits.parts) > 0 && command.Upgrade == nil {
		problems = append(problems, diag.Problem{Severity: diag.Warning, Code: "upgrade-waits", At: c.Where.Block.Ptr(), Summary: waits.String()})
	}
	if !differs {
		return c, problems
	}
	return &kept, problems
}

// Ahead returns the inventory with the versions that the cluster has once all its upgrades are made: those that declared
// writes, and else those of kept, the result of Keep.
func Ahead(declared, kept *inventory.Cluster) *inventory.Cluster {
	ahead := *kept
	written := components(declared)
	for i, part := range components(&ahead) {
		if part.written {
			*part.version = *written[i].version
		}
	}
	return &ahead
}

// needsUpgrade reports whether only `drover upgrade` may replace the versions in old with target. `drover apply` changes
// images, except for Calico's minor version.
func (part component) needsUpgrade(old []string, target string) bool {
	return slices.ContainsFunc(old, func(v string) bool { return part.programs != nil || part.stepwise && !IsPatch(v, target) })
}

// waiting describes the changes of versions that are left to `drover upgrade`.
type waiting struct {
	parts  []string
	paused bool // hosts differ among themselves
	lower  bool // the inventory has an earlier minor version
	back   bool // the last upgrade went back
}

func (w *waiting) add(part component, s state) {
	old := s.others(s.target)
	w.parts = append(w.parts, fmt.Sprintf("%s %s → %s", part.name, strings.Join(old, " and "), s.target))
	w.paused = w.paused || len(s.running) > 1
	w.lower = w.lower || part.stepwise && minorsBetween(old[len(old)-1], s.target) < 0
}

func (w waiting) String() string {
	parts := strings.Join(w.parts, ", ")
	switch {
	case w.paused && (w.back || w.lower):
		return "an upgrade is paused on its way back: " + parts + " is what the inventory asks for. `drover upgrade --back` goes on"
	case w.paused:
		return "an upgrade is paused: " + parts + ". `drover upgrade` goes on, and `drover upgrade --back` returns"
	case w.lower:
		return "an upgrade waits: " + parts + ". `drover upgrade --back` makes it"
	}
	return "an upgrade waits: " + parts + ". `drover upgrade` makes it"
}

// example returns how an inventory sets the version.
func (part component) example(version string) string {
	if part.name == Kubernetes {
		return fmt.Sprintf("kubernetes = %q", version)
	}
	return fmt.Sprintf("%s { version = %q }", part.name, version)
}

// membersOf returns what was probed on the hosts that are members of the cluster.
func membersOf(c *inventory.Cluster, seen map[string]probe.Snapshot) (members []probe.Snapshot) {
	for _, h := range c.Hosts() {
		if IsMember(c, seen[h.Name]) {
			members = append(members, seen[h.Name])
		}
	}
	return members
}

// IsMember reports whether a host belongs to the cluster, according to the membership file that drover wrote
// there.
func IsMember(c *inventory.Cluster, host probe.Snapshot) bool {
	text, noted := host.Texts[membership.Path]
	return noted && membership.Parse(text).Cluster == c.Name
}

// Installed returns the version and the release digest of a program on a host. program is the name of its
// install directory. Both results are empty if it is not installed.
func Installed(host probe.Snapshot, program string) (version, digest string) {
	dir := resource.OptDir + "/" + program
	version = host.Files[dir+"/current"].Link
	digest, _, _ = strings.Cut(host.Texts[dir+"/"+version+"/record.drover"], "\n")
	return version, digest
}

// Interrupted reports whether an upgrade on the host stopped after switching a program to a new version, but
// before that version ran successfully.
func Interrupted(c *inventory.Cluster, host probe.Snapshot) bool {
	return slices.ContainsFunc(slices.Concat(artifact.NodeReleases(c), artifact.MasterReleases(c)), func(r artifact.Release) bool {
		return Untried(host, r.Component)
	})
}

// Previous returns the version that an Untried program is switched back to if it fails, or "".
func Previous(host probe.Snapshot, program string) string {
	return host.Files[resource.OptDir+"/"+program+"/previous"].Link
}

// Untried reports whether a program on the host was switched to a version that has yet to run successfully.
func Untried(host probe.Snapshot, program string) bool {
	_, left := host.Files[resource.OptDir+"/"+program+"/previous"]
	return left
}
