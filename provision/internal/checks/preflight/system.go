package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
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

// selinuxEnforcing reports SELinux in enforcing mode. Red Hat's policy blocks haproxy from the API server's port and does not
// cover programs in /opt/drover.
func selinuxEnforcing(_ *inventory.Cluster, s subject) diag.Problems {
	if !s.facts.SELinux {
		return nil
	}
	return diag.Problems{{
		Measured: "enforcing", Wanted: "permissive",
		Summary: "SELinux is enforcing, and its policies do not know what drover installs",
		Fix:     "`setenforce 0`, and SELINUX=permissive in /etc/selinux/config; or waive selinux-enforcing with the policy that allows it as the reason",
	}}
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

// features lists the required kernel features and what uses them.
var features = []struct{ name, user string }{
	{hostfacts.Overlay, "containerd keeps images in it"},
	{hostfacts.Conntrack, "kube-proxy and Calico translate addresses with it"},
	{hostfacts.NFTables, "kube-proxy and Calico write rules into it"},
}

// kernelFeature reports required features that the kernel is known to lack. A feature that could not be determined is
// not reported.
func kernelFeature(_ *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, f := range features {
		if s.facts.Features[f.name] != hostfacts.No {
			continue
		}
		all = append(all, diag.Problem{
			Measured: f.name + " absent", Wanted: f.name,
			Summary: fmt.Sprintf("its kernel %s has no %s, neither built in nor as a module, and %s", s.facts.Kernel, f.name, f.user),
			Fix:     "install a kernel of the system's own (on Debian: apt-get install linux-image-amd64), and boot it",
		})
	}
	if s.facts.Features[hostfacts.IPForward] == hostfacts.No {
		all = append(all, diag.Problem{
			Measured: "net.ipv4.ip_forward cannot be set", Wanted: "net.ipv4.ip_forward = 1",
			Summary: "net.ipv4.ip_forward cannot be set there, and pods are routed through their host",
			Fix:     "make /proc/sys writable: in a container, that is its runtime's setting",
		})
	}
	return all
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

func swapOn(_ *inventory.Cluster, s subject) diag.Problems {
	if s.facts.Swap == 0 || s.Kubelet.Config["failSwapOn"] == false {
		return nil
	}
	return diag.Problems{{
		Measured: listing.Bytes(s.facts.Swap), Wanted: "none",
		Summary: fmt.Sprintf("%s of swap are on, with which the kubelet refuses to start", listing.Bytes(s.facts.Swap)),
		Fix:     "`swapoff -a`, and take it out of /etc/fstab; or say kubelet { config = { failSwapOn = false } }",
		At:      s.Kubelet.Where.At("config").Ptr(),
	}}
}

// packageMissing reports missing packages if drover is not allowed to install them.
func packageMissing(c *inventory.Cluster, s subject) diag.Problems {
	if c.Packages.Install {
		return nil
	}
	var all diag.Problems
	for _, p := range ospackage.Of(c) {
		if s.facts.Commands[p.Command] {
			continue
		}
		program, name := p.Installer(s.facts.Commands)
		problem := diag.Problem{
			Measured: "no " + p.Command, Wanted: name,
			Summary: fmt.Sprintf("it lacks the package %s (there is no command %s): %s", name, p.Command, p.Why),
			Fix:     fmt.Sprintf("`%s install %s` there; or allow drover to: packages { install = true }", program, name),
			At:      c.Packages.Where.At("install").Ptr(),
		}
		if p.Optional {
			problem.Severity = diag.Warning
		}
		all = append(all, problem)
	}
	return all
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
