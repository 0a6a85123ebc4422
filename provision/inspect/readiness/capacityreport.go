package readiness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/checks/capacity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// This file builds the report of `drover capacity`: whether a cluster is large enough for its workloads, optionally
// under what-if assumptions such as added nodes or a lost failure domain.

// CapacitySummary has the totals of a cluster's resources and their use.
type CapacitySummary = capacity.Summary

// The parts of a summary.
type (
	CapacityAddresses      = capacity.Addresses
	CapacityBigIPAddresses = capacity.BigIPAddresses
	CapacityDomain         = capacity.Domain
	CapacityPeering        = capacity.Peering
	CapacityRoom           = capacity.Room
)

// CapacityReport is the result of the capacity checks.
type CapacityReport struct {
	Cluster *inventory.Cluster // with the what-if assumptions applied
	// Tier is how deep the checks went: 0 uses only the inventory, 1 adds host facts and pod requests, and 2 adds
	// measurements on the hosts.
	Tier int
	// Supposed describes in words each what-if assumption that the checks were run under.
	Supposed []string
	Growth   *CapacityGrowth // how many nodes can be added; nil without worker nodes
	Summary  CapacitySummary
	Checks   []CapacityCheck
	// Notes are warnings about expired or unused waivers: inventory entries that accept a failed check.
	Notes diag.Problems
	// Unreachable has the error of each unreachable host. Warnings list other missing data.
	Unreachable map[string]error
	Warnings    []string
}

// CapacityFit summarizes which pods can be scheduled.
type CapacityFit = capacity.FitSummary

// CapacityWorkloadFit summarizes how many pods of one workload can be scheduled.
type CapacityWorkloadFit = capacity.WorkloadFit

// CapacityGrowth is how many nodes can be added until something runs out.
type CapacityGrowth = capacity.Growth

// CapacityLimit is how many nodes can be added as far as one check is concerned.
type CapacityLimit = capacity.Limit

// CapacityWhatIf holds assumed changes to a cluster.
type CapacityWhatIf = capacity.WhatIf

// CapacityTask selects the capacity checks.
type CapacityTask struct {
	// Tier 0 uses only the inventory, 1 adds host facts and pod requests, and 2 adds measurements.
	Tier int
	// Live also measures disks that a running etcd uses.
	Live bool
	// WhatIf holds the changes to assume. The caller must have validated it.
	WhatIf CapacityWhatIf
}

// ReportCapacity checks the capacity of a cluster. Its only write is a temporary file when tier 2 measures a disk.
func ReportCapacity(ctx context.Context, c *inventory.Cluster, o fleet.Options, task CapacityTask) CapacityReport {
	s := surveyor{observed.ReadOnly(c, o)}
	defer s.Fleet.Close()
	out := CapacityReport{Tier: task.Tier, Unreachable: map[string]error{}, Supposed: task.WhatIf.Supposed(c)}
	in := capacity.Inputs{Cluster: c}
	var v Survey
	var access *cluster.Client // nil without a cluster
	if task.Tier > 0 {
		v = s.surveyAll(ctx)
		var err error
		if access, err = s.openCluster(ctx, v.Facts); err != nil {
			out.Warnings = append(out.Warnings, loadUnknown(err))
		}
		if access != nil {
			defer access.Close()
		}
		out.Warnings = append(out.Warnings, s.capacityFacts(ctx, &in, v, access)...)
	}
	in = task.WhatIf.Suppose(in) // apply the what-if assumptions
	for _, name := range in.Unreachable {
		out.Unreachable[name] = v.Unreachable[name]
	}
	out.Cluster, out.Checks = in.Cluster, capacity.Tier0Of(in)
	fits := capacity.Fits{}
	if task.Tier > 0 {
		fits = capacity.Place(in)
		out.Checks = append(out.Checks, capacity.Tier1Of(in, fits)...)
	}
	if task.Tier > 1 {
		measured, warnings := s.measure(ctx, v, task.Live)
		out.Warnings = append(out.Warnings, warnings...)
		out.Checks = append(out.Checks, capacity.Tier2(in.Cluster, measured)...)
	}
	out.Summary, out.Growth = capacity.Summarize(in, fits), capacity.Grow(in, task.WhatIf.Like)
	out.Warnings = append(out.Warnings, s.addressesLeft(ctx, access, out.Summary.BigIPAddresses)...)
	checked := capacity.UpToTier(task.Tier)
	// A waiver is reported as unused only if its check ran on all hosts, and without assumptions.
	out.Checks, out.Notes = capacity.Waive(out.Checks, in.Cluster, s.Now(), func(id string) bool {
		return checked(id) && len(v.Unreachable) == 0 && task.WhatIf.Nothing()
	})
	c.Quote(out.Notes) // adds the inventory's source lines
	return out
}

// capacityFacts adds host facts and, if access is not nil, the pods. It returns warnings.
func (s surveyor) capacityFacts(ctx context.Context, in *capacity.Inputs, v Survey, access *cluster.Client) []string {
	in.Hosts, in.Unreachable = map[string]capacity.HostFacts{}, slices.Sorted(maps.Keys(v.Unreachable))
	for _, f := range v.Facts {
		h, _ := s.Cluster.Host(f.Host)
		in.Hosts[f.Host] = hostFacts(h, f)
	}
	if access == nil {
		return nil
	}
	load, err := access.Load(ctx)
	if err != nil {
		return []string{loadUnknown(err)}
	}
	return addLoad(in, load)
}

// loadUnknown returns the warning for a cluster whose pods could not be listed.
func loadUnknown(err error) string {
	return fmt.Sprintf("the cluster could not be asked for its pods' requests, so only what the inventory declares is counted: %v", err)
}

// openCluster returns a client with credentials from the first master that can provide them. The caller closes it. It
// is nil if no master belongs to a cluster yet.
func (s surveyor) openCluster(ctx context.Context, facts []Facts) (*cluster.Client, error) {
	var last error
	for _, f := range facts {
		h, _ := s.Cluster.Host(f.Host)
		if !f.Drover.Member || h.Role != inventory.RoleMaster {
			continue
		}
		keys, _, err := s.LookKeys(ctx, f.Host)
		if err != nil {
			last = err
			continue
		}
		access := s.Access(keys, s.Cluster.KubeMasters)
		access.Open()
		return access, nil
	}
	return nil, last
}

// addLoad adds the running pods and the Nodes' resources to in.
func addLoad(in *capacity.Inputs, load kube.Load) (warnings []string) {
	// Running and RunningOn sum the pods' requests without DaemonSets, in total and by host. HeldOn includes them.
	in.Running = amount(load.Asked())
	placed := load.Placed()
	in.Pods = placed.Workloads
	if len(placed.Loose) > 0 {
		warnings = append(warnings, "the placement ignores the required affinities of these workloads: "+
			listing.Short(placed.Loose, 5))
	}
	in.RunningOn = map[string]capacity.Amount{}
	for name, a := range load.AskedOn() {
		in.RunningOn[name] = *amount(a)
	}
	in.HeldOn = map[string]capacity.Amount{}
	for name, a := range load.HeldOn() {
		in.HeldOn[name] = *amount(a)
	}
	var silent, held []string // inventory hosts whose kubelet sends no heartbeats, and those that are not verified yet
	rooms := load.Rooms()
	for i := range placed.Nodes {
		name := placed.Nodes[i].Name
		r, reported := rooms[name]
		if !reported {
			continue
		}
		f := in.Hosts[name]
		_, named := in.Cluster.Host(name)
		if f.NoRoom = r.Silent || r.Held; r.Silent && named {
			silent = append(silent, name)
		} else if r.Held && named {
			held = append(held, name)
		}
		f.Huge = r.Huge
		f.Allocatable = amount(r.Allocatable)
		if f.CPUs == 0 { // the host was not probed
			f.CPUs, f.Memory = int(r.Capacity.CPU/1000), r.Capacity.Memory
		}
		f.Node, f.Fixed = &placed.Nodes[i], placed.Fixed[name]
		in.Hosts[name] = f
	}
	if slices.Sort(silent); len(silent) > 0 {
		warnings = append(warnings, "nodes without a kubelet heartbeat count as having no room: "+strings.Join(silent, ", "))
	}
	if slices.Sort(held); len(held) > 0 {
		warnings = append(warnings, "new nodes count as having no room until they are verified: "+strings.Join(held, ", "))
	}
	return warnings
}

func amount(a kube.Amount) *capacity.Amount {
	return &capacity.Amount{CPU: inventory.MilliCPU(a.CPU), Memory: inventory.Bytes(a.Memory)}
}

// hostFacts extracts the facts that capacity checks use.
func hostFacts(h inventory.Host, f Facts) capacity.HostFacts {
	out := capacity.HostFacts{CPUs: f.CPUs, Memory: f.Memory, Surveyed: true, Swap: f.Swap, Conntrack: f.Conntrack}
	for _, i := range f.Interfaces {
		for _, a := range i.Addresses {
			if a.Addr() == h.Address {
				out.MTU = i.MTU
			}
		}
	}
	for _, d := range f.Disks {
		out.Disks = append(out.Disks, capacity.Disk{
			Path: d.Path, Mount: d.Mount, Source: d.Source, Size: d.Size, Free: d.Free, Inodes: d.Inodes, InodesFree: d.InodesFree,
		})
	}
	return out
}
