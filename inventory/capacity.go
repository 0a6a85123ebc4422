package inventory

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// This file decodes and validates the inventory's capacity block: the workloads that must fit, and the thresholds
// and waivers of capacity checks. The checks themselves are in provision/internal/checks/capacity.

// CapacityCheck describes a check of the cluster's sizing that the inventory can refer to by ID. Every check
// can be waived (its result accepted), and some have configurable thresholds.
type CapacityCheck struct {
	ID   string
	Unit string // unit of the thresholds; empty if none can be set
	// Warn and Fail say which thresholds can be set. If Least is true, the thresholds are minimums; otherwise
	// they are maximums.
	Warn, Fail, Least bool
}

// CapacityChecks returns the capacity checks in the order of the reference documentation, which a test
// compares with this list. The IDs are a public interface: never rename or reuse one.
func CapacityChecks() []CapacityCheck {
	return []CapacityCheck{
		{ID: "master-count"}, {ID: "quorum-domain"}, {ID: "failure-domains"},
		{ID: "service-cidr"}, {ID: "pod-blocks"}, {ID: "pod-addresses-per-host"},
		{ID: "pods-per-host", Unit: "pods", Warn: true},
		{ID: "cluster-hosts"}, {ID: "cluster-pods"},
		{ID: "mesh-size", Unit: "hosts", Warn: true, Fail: true},
		{ID: "route-reflectors"}, {ID: "bigip-sessions"}, {ID: "bigip-routes"},
		{ID: "workload-addresses"}, {ID: "workload-pods"},

		{ID: "facts-missing"},
		{ID: "master-cpu", Unit: "cores", Warn: true, Fail: true, Least: true},
		{ID: "master-memory", Unit: "MiB", Warn: true, Fail: true, Least: true},
		{ID: "node-pods"}, {ID: "node-allocatable"}, {ID: "workload-fits"},
		{ID: "headroom-cpu", Unit: "% of what is left", Warn: true},
		{ID: "headroom-memory", Unit: "% of what is left", Warn: true},
		{ID: "headroom-pods"},
		{ID: "node-disk", Unit: "% free", Warn: true, Fail: true, Least: true},
		{ID: "node-inodes", Unit: "% free", Warn: true, Fail: true, Least: true},
		{ID: "etcd-disk", Unit: "times the quota", Warn: true, Least: true},
		{ID: "node-swap"}, {ID: "node-mtu"}, {ID: "node-conntrack"},

		{ID: "etcd-fsync", Unit: "ms", Warn: true, Fail: true},
		{ID: "master-rtt", Unit: "ms", Warn: true, Fail: true},
		{ID: "host-clock", Unit: "s", Warn: true},
		{ID: "host-steal", Unit: "%", Warn: true},
	}
}

// Threshold sets the values at which a check warns or fails. A nil value keeps the default.
type Threshold struct {
	Where Where    `json:"-"`
	Check string   `json:"check"`
	Warn  *float64 `json:"warn,omitempty"`
	Fail  *float64 `json:"fail,omitempty"`
}

// Threshold returns the thresholds set for a check, or the zero value.
func (c Capacity) Threshold(check string) Threshold {
	for _, t := range c.Thresholds {
		if t.Check == check {
			return t
		}
	}
	return Threshold{}
}

func capacityIDs() []string {
	var ids []string
	for _, c := range CapacityChecks() {
		ids = append(ids, c.ID)
	}
	return ids
}

// machineNames returns the names of the hosts and BIG-IPs.
func (c *Cluster) machineNames() []string {
	names := Names(c.Hosts())
	for _, f5 := range c.BigIPs {
		names = append(names, f5.Name)
	}
	return names
}

// capacityNames returns the names that a capacity check can refer to: hosts, BIG-IPs and workloads.
func (c *Cluster) capacityNames() []string {
	names := c.machineNames()
	for _, w := range c.Capacity.Workloads {
		names = append(names, w.Name)
	}
	return names
}

func decodeCapacity(b *block, c *Capacity) {
	c.Where = b.where
	choice(b, "profile", &c.Profile, "lean", "standard", "large")
	number(b, "tolerate", &c.Tolerate, counts)
	choice(b, "reservation", &c.Reservation, "none", "gdc", "gke", "eks", "aks")
	names, set := map[string]diag.Range{}, map[string]diag.Range{}
	b.each(map[string]diag.Range{}, func(inner *block, _ bool) {
		switch inner.spec.kind {
		case thresholdSpec.kind:
			t := Threshold{Where: inner.where, Check: inner.name}
			inner.float("warn", &t.Warn)
			inner.float("fail", &t.Fail)
			b.d.unique(set, inner.spec.kind, t.Check, t.Where)
			c.Thresholds = append(c.Thresholds, t)
		case expiringWaiveSpec.kind:
			c.Waivers = append(c.Waivers, decodeWaiver(inner))
		default:
			w := Workload{Where: inner.where, Name: inner.name}
			number(inner, "replicas", &w.Replicas, counts)
			inner.cpu("cpu", &w.CPU)
			inner.memory("memory", &w.Memory)
			b.d.unique(names, inner.spec.kind, w.Name, w.Where)
			c.Workloads = append(c.Workloads, w)
		}
	})
}

// checkThresholds reports threshold blocks that name an unknown check, or that do not suit their check.
func (d validator) checkThresholds(thresholds []Threshold) {
	var able []string // the checks that have thresholds
	for _, c := range CapacityChecks() {
		if c.Unit != "" {
			able = append(able, c.ID)
		}
	}
	for _, t := range thresholds {
		all := CapacityChecks()
		i := slices.IndexFunc(all, func(c CapacityCheck) bool { return c.ID == t.Check })
		switch {
		case i < 0 && dnsLabel.MatchString(t.Check): // a malformed name has already been reported
			d.badThreshold(t, "name", fmt.Sprintf("there is no check %q", t.Check), suggest(t.Check, able))
		case i >= 0:
			d.checkThreshold(t, all[i], able)
		}
	}
}

// checkThreshold validates the threshold block t of the check c. able lists the checks that have thresholds.
func (d validator) checkThreshold(t Threshold, c CapacityCheck, able []string) {
	switch {
	case c.Unit == "":
		d.badThreshold(t, "name", fmt.Sprintf("%s has no threshold", c.ID),
			"to accept its result, waive it; these checks have a threshold: "+listed(able))
	case !t.Where.Written("warn") && !t.Where.Written("fail"):
		d.badThreshold(t, "name", fmt.Sprintf("threshold %q sets neither warn nor fail", c.ID), "write warn = NUMBER or fail = NUMBER, in "+c.Unit)
	case t.Warn != nil && !c.Warn:
		d.badThreshold(t, "warn", fmt.Sprintf("%s never warns", c.ID), "write fail = NUMBER, in "+c.Unit)
	case t.Fail != nil && !c.Fail:
		d.badThreshold(t, "fail", fmt.Sprintf("%s never FAILs", c.ID), "write warn = NUMBER, in "+c.Unit)
	case t.Warn != nil && t.Fail != nil && (c.Least && *t.Warn < *t.Fail || !c.Least && *t.Warn > *t.Fail):
		d.badThreshold(t, "warn", fmt.Sprintf("%s would FAIL before it warns", c.ID), "swap the two values")
	}
}

func (d validator) badThreshold(t Threshold, attr, summary, fix string) {
	d.report(diag.Problem{Code: CodeThreshold, At: t.Where.At(attr).Ptr(), Summary: summary, Fix: fix})
}
