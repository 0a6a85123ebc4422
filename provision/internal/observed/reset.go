package observed

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/reset"
)

// This file collects what is needed to plan a reset, which uninstalls everything that drover put on a host.

// Made describes what drover has installed on a host.
type Made struct {
	reset.Host               // the units and files to look for
	Traces     []reset.Trace // what was found: units, files, mounts and so on
	Kept       []string      // backup directories that the reset keeps
	Err        error         // set if the host could not be examined
}

// lookForTraces finds what drover has installed on the reachable hosts that are to be reset.
func (c *collector) lookForTraces(ctx context.Context) {
	names := slices.DeleteFunc(slices.Clone(c.want.Reset), func(name string) bool { return c.Unreachable[name] != nil && c.Copy(name) == nil })
	made := make([]Made, len(names))
	for i, name := range names {
		like := name
		if c.Copy(name) != nil && len(c.Cluster.KubeMasters) > 0 { // it may have a master's keys, whatever its block says
			like = c.Cluster.KubeMasters[0].Name
		}
		made[i].Host = c.want.Installed(like)
		made[i].Name = name
	}
	c.Fleet.Each(names, func(i int, name string) error {
		m := &made[i]
		m.Traces, m.Kept, m.Err = m.Look(ctx, c.Fleet.Reader(name))
		return nil
	})
	for _, m := range made {
		c.Made[m.Name] = m
	}
}

// askOfReset lists the workloads that a reset would stop and, if a partial reset includes masters, reads
// etcd's status. It leaves Masters as derived from the hosts' membership files, because etcd may list
// machines that no longer exist.
func (c *collector) askOfReset(ctx context.Context, access *cluster.Client) {
	all := c.want.ResetsAll(c.Cluster)
	if c.API.Err == nil {
		c.askWorkloads(ctx, access, all)
	}
	isReset := func(h inventory.Host) bool { return slices.Contains(c.want.Reset, h.Name) }
	if !all && (slices.ContainsFunc(c.Cluster.KubeMasters, isReset) || slices.ContainsFunc(c.want.Reset, c.Etcd.Recovery.LeavesOut)) {
		etcdFinder{c}.ask(ctx, access, true)
	}
}

// askWorkloads lists the nodes, and the workloads that run on the hosts that are reset, or on all nodes.
func (c *collector) askWorkloads(ctx context.Context, access *cluster.Client, all bool) {
	snapshot := access.Snapshot()
	if c.API.Nodes, c.API.NodesErr = snapshot.NodeStates(ctx); c.API.NodesErr == nil {
		c.API.Snapshot = snapshot
	}
	var on []string
	for name := range c.Made {
		if c.Copy(name) == nil { // the pods of that Node run on the original
			on = append(on, name)
		}
	}
	if all {
		on = nil
	} else if len(on) == 0 {
		return
	}
	api, err := access.API(ctx)
	if err == nil {
		c.API.Workloads, err = api.Workloads(ctx, on...)
	}
	c.API.WorkloadsErr = err
}
