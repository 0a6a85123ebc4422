package preflight

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// This file checks for protections that stop a cluster. Each fix keeps the protection, and makes one exception.

// notRun ends a fix that comes from sources and manuals. Its check fails until it is waived.
func notRun(check string) string {
	return " (not run by drover's tests); try that on one host, then waive " + check
}

// selinuxEnforcing reports SELinux in enforcing mode. Red Hat's policy runs programs in /opt unconfined, and keeps
// haproxy from the API's ports.
func selinuxEnforcing(c *inventory.Cluster, s subject) diag.Problems {
	if !s.facts.SELinux {
		return nil
	}
	summary, fix := "SELinux is enforcing, and its policy keeps haproxy from the API servers", "keep it enforcing, and run `setsebool -P haproxy_connect_any on`"
	if c.API.Endpoint != "" {
		summary, fix = "SELinux is enforcing, under which drover is untested", "keep it enforcing: Red Hat's policy should need no change"
	}
	return diag.Problems{{Measured: "enforcing", Wanted: "a policy that was tried", Summary: summary, Fix: fix + notRun("selinux-enforcing")}}
}

const fapolicydUnit = "fapolicyd.service"

func fapolicyd(_ *inventory.Cluster, s subject) diag.Problems {
	if !slices.ContainsFunc(s.facts.Units, func(u hostfacts.Unit) bool {
		return u.Name == fapolicydUnit && (u.Active == "active" || u.Enabled == "enabled")
	}) {
		return nil
	}
	return diag.Problems{{
		Measured: "on", Wanted: "rules for drover's directories",
		Summary: "fapolicyd is on, and refuses programs that no package has brought",
		Fix: "allow the cluster's directories: `printf 'allow perm=any all : dir=%s/\\n' /opt/drover /opt/cni /run/containerd /var/lib/containerd /var/lib/kubelet" +
			" >/etc/fapolicyd/rules.d/35-drover.rules && fagenrules --load`" + notRun("fapolicyd"),
	}}
}

// fipsMode reports a kernel that refuses TCP MD5. A mesh always has a password; sessions with route reflectors have none.
func fipsMode(_ *inventory.Cluster, s subject) diag.Problems {
	if !s.facts.FIPS {
		return nil
	}
	return diag.Problems{{
		Measured: "FIPS mode", Wanted: "BGP without passwords",
		Summary: "its kernel is in FIPS mode and refuses TCP MD5, so no BGP session with a password comes up",
		Fix:     `keep FIPS mode, and write topology = "route_reflectors" into the calico block and no_password = true into each bigip block` + notRun("fips-mode"),
	}}
}

// noExec reports directories for programs on a file system with noexec. Images are not affected: an overlay has options
// of its own. The fix names nodev and nosuid also because mount 2.38 ignores "bind,exec" alone.
func noExec(_ *inventory.Cluster, s subject) (all diag.Problems) {
	for _, dir := range s.facts.NoExec {
		p := diag.Problem{
			Measured: dir + " noexec", Wanted: "exec",
			Summary: fmt.Sprintf("%s is on a file system with noexec, so the programs that go there cannot run", dir),
			Fix: fmt.Sprintf("allow them in this directory alone: `mkdir -p %[1]s && printf '\\n%[1]s %[1]s none bind,exec,nodev,nosuid 0 0\\n' >>/etc/fstab"+
				" && mount -o bind,exec,nodev,nosuid %[1]s %[1]s`", dir),
		}
		if dir == "/var/lib/kubelet" { // a mount over it would hide the volumes of running pods
			p.Severity, p.Summary = diag.Warning, dir+" is on a file system with noexec, so pods cannot run programs from their volumes"
			p.Fix = "if pods need that, give it a file system of its own before the host joins"
		}
		all = append(all, p)
	}
	return all
}
