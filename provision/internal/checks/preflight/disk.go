package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/listing"
)

const (
	mib = int64(1) << 20
	gib = int64(1) << 30
)

// requiredSpace lists the free space that directories need before a host joins. Less than fail, which the
// installation itself uses, is an error. Less than warn, which a running cluster soon needs, is a warning.
// Requirements on the same file system add up. The figures are estimates: the binaries take 0.8 GiB, and
// etcd's quota is 8 GiB.
var requiredSpace = []struct {
	path       string
	master     bool // applies to masters only
	fail, warn int64
}{
	{"/", false, 200 * mib, 1 * gib},
	{"/var", false, 300 * mib, 2 * gib},
	{"/opt", false, 1536 * mib, 4 * gib},
	{"/var/lib/etcd", true, 2 * gib, 10 * gib},
	{"/var/lib/kubelet", false, 1 * gib, 5 * gib},
	{"/var/lib/containerd", false, 3 * gib, 15 * gib},
}

// fullBelow is the free space below which a file system counts as full, even on a host that has joined.
const fullBelow = 64 * mib

// Thresholds for free inodes. An unpacked image has ten thousand files or more.
const (
	inodesFull = 1_000 // below this a file system counts as full, even on a host that has joined
	inodesFail = 20_000
	inodesWarn = 100_000
)

// volume is a file system with the checked directories on it and the sum of their requirements.
type volume struct {
	hostfacts.Disk
	paths      []string
	fail, warn int64
}

// volumes returns the host's file systems. Mounts of the same device count as one.
func (s subject) volumes() []volume {
	var all []volume
	for _, need := range requiredSpace {
		if need.master && s.Role != inventory.RoleMaster {
			continue
		}
		i := slices.IndexFunc(s.facts.Disks, func(d hostfacts.Disk) bool { return d.Path == need.path })
		if i < 0 {
			continue
		}
		d := s.facts.Disks[i]
		j := slices.IndexFunc(all, func(v volume) bool {
			return v.Mount == d.Mount || v.Source == d.Source && strings.HasPrefix(d.Source, "/")
		})
		if j < 0 {
			j = len(all)
			all = append(all, volume{Disk: d})
		}
		all[j].paths = append(all[j].paths, need.path)
		all[j].fail += need.fail
		all[j].warn += need.warn
	}
	return all
}

// diskFree reports file systems with too little free space. A host that has already joined (a member) only fails the
// check if a file system is full.
func diskFree(_ *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, v := range s.volumes() {
		p := diag.Problem{Severity: diag.Warning, Measured: listing.Bytes(v.Free)}
		switch {
		case v.Free < fullBelow:
			p.Severity, p.Wanted = diag.Error, listing.Bytes(v.fail)
		case v.Free < v.fail && !s.member():
			p.Severity, p.Wanted = diag.Error, listing.Bytes(v.fail)
		case v.Free < v.fail: // only a warning: the bootstrap is already done
			p.Wanted = listing.Bytes(v.fail)
		case v.Free < v.warn && !s.member():
			p.Wanted = listing.Bytes(v.warn)
		default:
			continue
		}
		p.Summary = fmt.Sprintf("%s is free on the file system at %s; what goes into %s needs %s", p.Measured, v.Mount, strings.Join(v.paths, ", "), p.Wanted)
		p.Fix = fmt.Sprintf("make room there (`du -xh %s | sort -h`), or enlarge it", v.Mount)
		all = append(all, p)
	}
	return all
}

// inodesFree reports file systems with too few free inodes. A host that has already joined only fails if one is full.
// inodesWarn applies only to the file system that holds the images.
func inodesFree(_ *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, v := range s.volumes() {
		p := diag.Problem{Severity: diag.Warning, Measured: fmt.Sprint(v.InodesFree), Wanted: fmt.Sprint(inodesWarn)}
		switch {
		case v.Inodes == 0: // the file system allocates inodes dynamically
			continue
		case v.InodesFree < inodesFull, v.InodesFree < inodesFail && !s.member():
			p.Severity, p.Wanted = diag.Error, fmt.Sprint(inodesFail)
		case v.InodesFree < inodesFail:
			p.Wanted = fmt.Sprint(inodesFail)
		case v.InodesFree < inodesWarn && !s.member() && slices.Contains(v.paths, "/var/lib/containerd"):
		default:
			continue
		}
		p.Summary = fmt.Sprintf("%d inodes are free on the file system at %s; what goes into %s needs %s", v.InodesFree, v.Mount, strings.Join(v.paths, ", "), p.Wanted)
		p.Fix = fmt.Sprintf("find what made so many files (`du -x --inodes %s | sort -n`), or recreate the file system with more inodes", v.Mount)
		all = append(all, p)
	}
	return all
}
