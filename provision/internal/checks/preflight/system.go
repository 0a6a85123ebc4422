package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/listing"
)

// This file checks a host's operating system.

// testedSystems lists the operating systems that drover is tested on.
var testedSystems = []hostfacts.OS{{ID: "debian", Version: "12"}, {ID: "debian", Version: "13"}}

// osUnproven warns about an untested operating system. Only missing capabilities, which the other checks find, are errors.
func osUnproven(_ *inventory.Cluster, s subject) diag.Problems {
	os := s.facts.OS
	if slices.ContainsFunc(testedSystems, func(p hostfacts.OS) bool { return p.ID == os.ID && p.Version == os.Version }) {
		return nil
	}
	name := os.Name
	if name == "" {
		name = "a system without /etc/os-release"
	}
	return diag.Problems{{
		Severity: diag.Warning, Measured: name, Wanted: "Debian 12 or 13",
		Summary: fmt.Sprintf("it runs %s, on which drover is untested: its kernel, systemd and packages differ from those of Debian 12 and 13", name),
		Fix:     "test it on a spare machine, including a reboot; then waive os-unproven with the result as the reason",
	}}
}

// systemdMissing reports a host without a working systemd, which runs all components.
func systemdMissing(_ *inventory.Cluster, s subject) diag.Problems {
	there, asked := s.facts.Commands["systemctl"]
	switch why := s.facts.SystemdError; {
	case asked && !there:
		return diag.Problems{{
			Measured: "no systemctl", Wanted: "systemd",
			Summary: "it has no systemd, which runs all that drover installs",
			Fix:     "use a system that systemd starts",
		}}
	case why != "":
		return diag.Problems{{
			Measured: "no answer", Wanted: "systemd",
			Summary: fmt.Sprintf("its systemd does not answer, so it is not known whether a kubelet or containers of others run there: %s", why),
			Fix:     "use a system that systemd has started; where it hangs, see whether the host is out of memory or its disk fails, and restart it",
		}}
	}
	return nil
}

func arch(_ *inventory.Cluster, s subject) diag.Problems {
	if s.facts.Arch == "x86_64" {
		return nil
	}
	return diag.Problems{{
		Measured: s.facts.Arch, Wanted: "x86_64",
		Summary: fmt.Sprintf("its processor is %s, and drover installs programs for x86_64", s.facts.Arch),
		Fix:     "use a machine with an x86_64 processor",
	}}
}

func cgroupV1(_ *inventory.Cluster, s subject) diag.Problems {
	if s.facts.Cgroup != 1 || s.Kubelet.Config["failCgroupV1"] == false {
		return nil
	}
	return diag.Problems{{
		Measured: "cgroup v1", Wanted: "cgroup v2",
		Summary: "it has control groups of version 1, with which the kubelet refuses to start",
		Fix:     "boot it with systemd.unified_cgroup_hierarchy=1; or say kubelet { config = { failCgroupV1 = false } } for as long as Kubernetes lets you",
		At:      s.Kubelet.Where.At("config").Ptr(),
	}}
}

// Thresholds for the clock offset. etcd warns about its peers from clockWarn on. clockFail is drover's estimate of when leases
// expire prematurely.
const (
	clockWarn = time.Second
	clockFail = 10 * time.Second
)

// clockOffset compares the host's clock with that of the machine that runs drover. Only the part of the offset that
// exceeds the measurement error counts.
func clockOffset(_ *inventory.Cluster, s subject) diag.Problems {
	c := s.facts.Clock
	certain := c.Offset.Abs() - c.Error
	if certain <= clockWarn {
		return nil
	}
	p := diag.Problem{Severity: diag.Warning, Wanted: fmt.Sprintf("within %s", clockWarn)}
	if certain > clockFail {
		p.Severity = diag.Error
	}
	way := "ahead of"
	if c.Offset < 0 {
		way = "behind"
	}
	p.Measured = fmt.Sprintf("%s ± %s", c.Offset.Round(time.Millisecond), c.Error.Round(time.Millisecond))
	p.Summary = fmt.Sprintf("its clock is %s %s the one here (± %s): certificates made here would not be valid there, and etcd's leases would end at the wrong time",
		c.Offset.Abs().Round(time.Millisecond), way, c.Error.Round(time.Millisecond))
	p.Fix = "enable time synchronization with `timedatectl set-ntp true`, or check `chronyc tracking` or `timedatectl timesync-status`; check the local clock too"
	return diag.Problems{p}
}

// swapOff lasts over a boot. Editing /etc/fstab does not: systemd finds a swap partition on a GPT disk by itself.
const swapOff = "`swapoff -a && systemctl mask swap.target`"

// swapOn reports swap where it harms. The kubelet starts with it, and gives pods none.
func swapOn(_ *inventory.Cluster, s subject) diag.Problems {
	p := diag.Problem{Severity: diag.Warning, Measured: listing.Bytes(s.facts.Swap), Wanted: "none", Fix: "unless the host needs it, run " + swapOff}
	refuses, set := s.Kubelet.Config["failSwapOn"]
	switch {
	case s.facts.Swap == 0:
		return nil
	case set && refuses != false, slices.Contains(s.Kubelet.ExtraArgs["fail-swap-on"], "true"):
		p.Severity, p.Summary, p.At = diag.Error, "with which the kubelet refuses to start", s.Kubelet.Where.At("config").Ptr()
		p.Fix = swapOff + "; or take failSwapOn out of the inventory"
	case s.Role == inventory.RoleMaster:
		p.Summary = "so etcd can stall, and the cluster's keys can be written to it"
	case older(s.facts.Kernel, 6, 3): // which brought tmpfs its option noswap
		p.Summary = "and a kernel before 6.3 can write pods' Secrets to it"
	case s.facts.Cgroup == 1:
		p.Summary = "and control groups of version 1 do not keep pods from using it"
	default:
		return nil
	}
	p.Summary = p.Measured + " of swap are on, " + p.Summary
	return diag.Problems{p}
}

// readOnly reports directories that drover must write to, but that even root cannot.
func readOnly(_ *inventory.Cluster, s subject) diag.Problems {
	if len(s.facts.ReadOnly) == 0 {
		return nil
	}
	dirs := strings.Join(s.facts.ReadOnly, ", ")
	return diag.Problems{{
		Measured: dirs, Wanted: "writable",
		Summary: fmt.Sprintf("%s cannot be written to, not even by root", dirs),
		Fix:     "look at how it is mounted (`findmnt -T " + s.facts.ReadOnly[0] + "`), and in the kernel's log why: a broken disk is mounted read-only",
	}}
}

// sudoLogs reports sudo I/O logging, which would record keys and passwords.
func sudoLogs(_ *inventory.Cluster, s subject) diag.Problems {
	if why := s.facts.SudoError; why != "" {
		return diag.Problems{{
			Measured: "not known", Wanted: "no log of what is sent",
			Summary: fmt.Sprintf("cannot determine whether sudo logs what %s sends, which includes keys and passwords: %s", s.facts.Login, why),
			Fix:     hostfacts.SudoListFix(s.facts.Login),
			At:      s.SSH.Where.At("become").Ptr(),
		}}
	}
	if len(s.facts.SudoLogs) == 0 {
		return nil
	}
	set := strings.Join(s.facts.SudoLogs, ", ")
	return diag.Problems{{
		Measured: set, Wanted: "no log of what is sent",
		Summary: fmt.Sprintf("sudo logs there what %s sends (%s), which holds keys and passwords", s.facts.Login, set),
		Fix:     hostfacts.SudoFix(s.facts.Login, s.facts.SudoLogs),
		At:      s.SSH.Where.At("become").Ptr(),
	}}
}
