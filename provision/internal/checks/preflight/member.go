package preflight

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// This file checks a host that has joined, from the part of the survey that its probe ran.

// Unwritable returns why a member cannot be written to: a file system is read-only, or out of space or inodes. f is
// the result of any hostfacts.Part, or nil if there is none. Warnings and waived problems are left out.
func Unwritable(c *inventory.Cluster, h inventory.Host, f *hostfacts.Facts) diag.Problems {
	return failures(c, h, f, "read-only", "disk-free", "inodes-free")
}

// Unfit is like Unwritable, for the other checks that hostfacts.ChangingPart answers.
func Unfit(c *inventory.Cluster, h inventory.Host, f *hostfacts.Facts) diag.Problems {
	return failures(c, h, f, "selinux-enforcing", "cgroup-v1", "clock-offset", "swap-on", "file-missing", "address-absent")
}

func failures(c *inventory.Cluster, h inventory.Host, f *hostfacts.Facts, ids ...string) (all diag.Problems) {
	if f == nil {
		return nil
	}
	r := checkInput{Inputs{Cluster: c}, []subject{{h, *f}}}
	r.hosts[0].facts.Drover.Member = true
	for _, check := range checks {
		if !slices.Contains(ids, check.id) {
			continue
		}
		for _, p := range check.run(r) {
			if p.Code = check.id; p.Severity == diag.Error {
				all = append(all, r.annotate(p))
			}
		}
	}
	return slices.DeleteFunc(all, func(p diag.Problem) bool { return p.Waived != "" })
}
