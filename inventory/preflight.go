package inventory

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// This file has the inventory's settings for preflight, the checks of hosts that precede an installation, and
// validates waivers.

// Preflight holds the preflight block, which lists the failed host checks that the operator accepts.
type Preflight struct {
	Where   Where    `json:"-"`
	Waivers []Waiver `json:"waivers,omitempty"`
}

// Waiver accepts the result of a check, with a reason.
type Waiver struct {
	Where  Where    `json:"-"`
	Check  string   `json:"check"`
	Hosts  []string `json:"hosts,omitempty"` // empty: all hosts
	Reason string   `json:"reason"`
	// Expires is the last day on which the waiver applies. If it is empty, the waiver never expires.
	Expires Date `json:"expires,omitempty"`
}

// Covers reports whether the waiver applies to this check on this host.
func (w Waiver) Covers(check, host string) bool {
	return w.Check == check && (len(w.Hosts) == 0 || slices.Contains(w.Hosts, host))
}

// Waiver returns the waiver for a check on a host.
func (p Preflight) Waiver(check, host string) (Waiver, bool) {
	for _, w := range p.Waivers {
		if w.Covers(check, host) {
			return w, true
		}
	}
	return Waiver{}, false
}

// Packages says whether drover may install missing packages of the operating system. Without that,
// the preflight reports them.
type Packages struct {
	Where   Where `json:"-"`
	Install bool  `json:"install"`
}

// PreflightChecks are the IDs of the host checks, as waivers name them. They are API: never rename
// or reuse one. A test compares the checks with this list.
var PreflightChecks = []string{
	"address-absent", "arch", "behind-gateway", "bgp-password", "bigip-subnet", "ca-ends", "cgroup-v1", "clock-offset", "disk-free", "dns-broken", "download-fails",
	"fapolicyd", "file-missing", "fips-mode", "firewall-flush",
	"foreign-cluster", "foreign-cni", "foreign-etcd", "foreign-etcd-data", "foreign-kubelet", "foreign-kubernetes", "foreign-runtime",
	"forward-policy", "glibc-old", "hostname-twice", "inodes-free", "kernel-feature", "localhost-unknown", "mac-twice", "machine-id-twice", "mtu-differs",
	"network-overlap", "noexec", "oidc-issuer", "os-unproven", "package-missing", "port-taken", "port-unreachable", "product-uuid-twice", "puppet-managed", "read-only",
	"return-path", "selinux-enforcing", "services-login", "sudo-logs", "swap-on", "systemd-missing", "unit-overridden",
}

func decodePreflight(b *block, p *Preflight) {
	p.Where = b.where
	b.each(map[string]diag.Range{}, func(inner *block, _ bool) { p.Waivers = append(p.Waivers, decodeWaiver(inner)) })
}

func decodeWaiver(b *block) Waiver {
	w := Waiver{Where: b.where, Check: b.name}
	if list, ok := b.texts("hosts"); ok {
		if len(list) == 0 {
			b.empty("hosts", b.where.At("hosts"))
		}
		w.Hosts = list
	}
	b.text("reason", &w.Reason)
	b.date("expires", &w.Expires)
	return w
}

// checkWaivers reports waivers for unknown checks and hosts. A misspelt waiver would have no effect, which the
// operator would notice only when the check fails.
func (d validator) checkWaivers(waivers []Waiver, checks, hosts []string) {
	for i, w := range waivers {
		// A name that is no DNS label has already been reported.
		if !slices.Contains(checks, w.Check) && dnsLabel.MatchString(w.Check) {
			d.report(diag.Problem{
				Code: CodeWaiver, At: w.Where.At("name").Ptr(),
				Summary: fmt.Sprintf("there is no check %q", w.Check), Fix: suggest(w.Check, checks),
			})
		}
		for j, name := range w.Hosts {
			// If part of the inventory could not be read, the host may be there: report only a likely misspelling.
			if near := nearest(name, hosts); !slices.Contains(hosts, name) && (near != "" || !d.incomplete) {
				d.report(diag.Problem{
					Code: CodeWaiver, At: w.Where.AtElement("hosts", j).Ptr(),
					Summary: fmt.Sprintf("%s is waived for %q, but there is no such host", w.Check, name), Fix: suggest(name, hosts),
				})
			}
		}
		d.checkDuplicateWaiver(w, waivers[:i])
	}
}

// checkDuplicateWaiver reports w if an earlier waiver covers the same check and host. The reason of w would never
// be shown.
func (d validator) checkDuplicateWaiver(w Waiver, before []Waiver) {
	for _, b := range before {
		shared := slices.ContainsFunc(w.Hosts, func(h string) bool { return slices.Contains(b.Hosts, h) })
		if b.Check != w.Check || !shared && len(b.Hosts) > 0 && len(w.Hosts) > 0 {
			continue
		}
		d.report(diag.Problem{
			Code: CodeWaiver, At: w.Where.At("name").Ptr(),
			Summary: fmt.Sprintf("%s is waived twice for the same hosts", w.Check),
			Detail:  fmt.Sprintf("The first one is at %s.", b.Where.At("name")),
			Fix:     "give each host one reason",
		})
		return
	}
}
