package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
)

// This file checks for what drover and the programs that it installs need of a host's system.

// older reports whether a version, such as "6.1.0-13-amd64", is before major.minor. One that cannot be read is not.
func older(version string, major, minor int) bool {
	have := make([]int, 2)
	_, err := fmt.Sscanf(version, "%d.%d", &have[0], &have[1])
	return err == nil && slices.Compare(have, []int{major, minor}) < 0
}

// glibcOld reports a C library with which the release of containerd does not start.
func glibcOld(_ *inventory.Cluster, s subject) diag.Problems {
	if !older(s.facts.Glibc, 2, 34) {
		return nil
	}
	return diag.Problems{{
		Severity: s.unlessMember(), Measured: "glibc " + s.facts.Glibc, Wanted: "glibc 2.34",
		Summary: fmt.Sprintf("it has glibc %s, and the releases of containerd need 2.34", s.facts.Glibc),
		Fix:     "use Debian 12, Ubuntu 22.04, RHEL 9 or a later system",
	}}
}

// kernelFeature reports what the kernel is known to lack. A feature that could not be determined is not reported.
func kernelFeature(c *inventory.Cluster, s subject) (all diag.Problems) {
	f := s.facts
	report := func(measured, wanted, summary, fix string) {
		all = append(all, diag.Problem{Severity: s.unlessMember(), Measured: measured, Wanted: wanted, Summary: summary, Fix: fix})
	}
	by := map[hostfacts.Answer][]string{}
	for _, m := range hostfacts.Modules() {
		by[f.Features[m]] = append(by[f.Features[m]], m)
		if file := f.Blocked[m]; file != "" {
			report(m+" blocked", m, fmt.Sprintf("%s keeps the kernel module %s from being loaded, which pods need", file, m),
				fmt.Sprintf("allow this one module: `sed -i -E '/^\\s*(install|blacklist)\\s+%s(\\s|$)/s/^/#/' %s`", m, host.Quote(file)))
		}
	}
	if absent := listed(by[hostfacts.No]); len(by[hostfacts.No]) > 0 {
		fix := "install a kernel of the system's own (on Debian: apt-get install linux-image-amd64), and boot it"
		if f.Commands["dnf"] && !f.Commands["apt-get"] {
			fix = fmt.Sprintf("`dnf install -y kernel-modules-extra-%s`, which cloud images lack (not run by drover's tests)", f.Kernel)
		}
		report(absent+" absent", absent, fmt.Sprintf("its kernel %s has no %s, neither built in nor as a module, which pods need", f.Kernel, absent), fix)
	}
	if len(by[hostfacts.Removed]) > 0 {
		report("no modules", "/lib/modules/"+f.Kernel, fmt.Sprintf("the modules of its running kernel %s are not on the disk, as after an update", f.Kernel),
			"reboot it into the kernel that is installed")
	}
	if mode := c.KubeProxy.Config["mode"]; (mode == nil || mode == "nftables") && older(f.Kernel, 5, 13) {
		report(f.Kernel, "5.13", fmt.Sprintf("its kernel is %s, and kube-proxy's mode nftables needs 5.13", f.Kernel),
			`boot a newer kernel, or say kube_proxy { config = { mode = "iptables" } }`)
	}
	if f.Features[hostfacts.IPForward] == hostfacts.No {
		all = append(all, diag.Problem{
			Measured: "net.ipv4.ip_forward cannot be set", Wanted: "net.ipv4.ip_forward = 1",
			Summary: "net.ipv4.ip_forward cannot be set there, and pods are routed through their host",
			Fix:     "make /proc/sys writable: in a container, that is its runtime's setting",
		})
	}
	return all
}

// packageMissing reports the missing packages that drover will not install, with one command for all of a severity.
func packageMissing(r checkInput) diag.Problems {
	return each(func(c *inventory.Cluster, s subject) (all diag.Problems) {
		commands, base := s.facts.Commands, s.facts.MissingBase
		by := map[diag.Severity][]ospackage.Package{}
		for _, p := range ospackage.Of(c) {
			severity := map[ospackage.Need]diag.Severity{ospackage.Always: diag.Error, ospackage.ToJoin: s.unlessMember(), ospackage.Optional: diag.Warning}[p.Need]
			switch {
			case p.Installed(commands):
			case p.Name == "tar" && commands["apt-get"]: // dpkg needs it to install anything
				base = append(slices.Clone(base), p.Name)
			case c.Packages.Install:
			case p.Name == ospackage.IPTables && r.movesRules(s.Name):
				by[diag.Error] = append(by[diag.Error], p)
			default:
				by[severity] = append(by[severity], p)
			}
		}
		if names := strings.Join(base, ", "); names != "" {
			all = append(all, diag.Problem{
				Measured: "no " + names, Wanted: names, Summary: "its base system lacks what drover calls: " + names,
				Fix: "put that back from the system's own packages, or correct the PATH that root has through sudo",
			})
		}
		for _, severity := range []diag.Severity{diag.Error, diag.Warning} {
			if packages := by[severity]; packages != nil {
				p := lacks(packages, commands)
				p.Severity, p.At = severity, c.Packages.Where.At("install").Ptr()
				all = append(all, p)
			}
		}
		return all
	})(r)
}

// lacks returns the problem of a host with these commands that lacks the packages.
func lacks(packages []ospackage.Package, commands map[string]bool) diag.Problem {
	var names, programs, reasons []string
	install := "apt-get update && apt-get install -y --no-install-recommends"
	for _, p := range packages {
		manager, name := p.Installer(commands)
		if manager == "dnf" {
			install = "dnf install -y"
		}
		names, programs, reasons = append(names, name), append(programs, p.Command), append(reasons, fmt.Sprintf("%s (%s)", name, p.Why))
	}
	summary := "it lacks the packages " + strings.Join(reasons, ", ")
	if len(packages) == 1 {
		summary = fmt.Sprintf("it lacks the package %s (there is no command %s): %s", names[0], programs[0], packages[0].Why)
	}
	return diag.Problem{
		Measured: "no " + strings.Join(programs, ", "), Wanted: strings.Join(names, ", "), Summary: summary,
		Fix: fmt.Sprintf("`%s %s` there; or allow drover to: packages { install = true }", install, strings.Join(names, " ")),
	}
}

func localhostUnknown(_ *inventory.Cluster, s subject) diag.Problems {
	if !s.facts.NoLocalhost {
		return nil
	}
	return diag.Problems{{
		Severity: s.unlessMember(), Measured: "no localhost", Wanted: "127.0.0.1 localhost",
		Summary: "/etc/hosts has no address for localhost, on which Calico's health check listens",
		Fix:     "`printf '\\n127.0.0.1 localhost\\n' >>/etc/hosts`",
	}}
}

// returnPath reports a node that drops the packets of clients behind the BIG-IPs, or cannot answer them. Their
// addresses are not known, so the default route stands for them. A BIG-IP whose routes are accepted is its own way back.
func returnPath(c *inventory.Cluster, s subject) diag.Problems {
	own, known := s.ownInterface()
	if !known || s.Role != inventory.RoleNode || !slices.ContainsFunc(c.BigIPs, func(b inventory.BigIP) bool { return len(b.Accept) == 0 }) {
		return nil
	}
	switch i := slices.IndexFunc(s.facts.Routes, func(r hostfacts.Route) bool { return r.To.Bits() == 0 && r.Kind == "" }); {
	case i < 0:
		return diag.Problems{{
			Severity: diag.Warning, Measured: "no default route", Wanted: "a route to the clients",
			Summary: "it has no default route, so it can answer clients only where a BIG-IP uses SNAT",
			Fix:     "give it one, or name the clients' networks in accept of the bigip block",
		}}
	case s.facts.Routes[i].Interface != own.Name && slices.Contains(s.facts.StrictLinks, own.Name):
		return diag.Problems{{
			Severity: s.unlessMember(), Measured: "rp_filter = 1 on " + own.Name, Wanted: "rp_filter = 2",
			Summary: fmt.Sprintf("clients' packets come in on %s and its default route is on %s, so its strict rp_filter drops them", own.Name, s.facts.Routes[i].Interface),
			Fix: fmt.Sprintf("loosen it on that link alone: `echo 'net/ipv4/conf/%s/rp_filter = 2' >%[2]s && sysctl -p %[2]s`; or waive return-path if the BIG-IPs use SNAT",
				own.Name, "/etc/sysctl.d/99-zz-return-path.conf"),
		}}
	}
	return nil
}
