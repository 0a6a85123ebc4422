package observed

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/access"
	"github.com/droverctl/drover/provision/internal/balancing"
	"github.com/droverctl/drover/provision/internal/calico"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/history"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/trust"
)

// This file holds the second half of Collect: after the hosts have been read over SSH, it queries the Kubernetes API
// and etcd. c.want is the command's request, and the results go into c.State.

// askCluster queries the Kubernetes API and etcd for the cluster's members, and for the other data that the
// request needs.
func (c *collector) askCluster(ctx context.Context) {
	access := c.State.Access
	access.Open()
	if c.want.forStatus() { // it costs a connection, and status is what runs when a master fails
		cluster.PassOverLostEtcd(ctx, access)
	}
	if _, c.API.Err = access.API(ctx); c.API.Err != nil {
		defer access.Close() // etcd may still answer
		c.State.Access = c.access()
	}
	if len(c.want.Reset) > 0 {
		c.askOfReset(ctx, access)
		return
	}
	c.askMembers(ctx, access)
	machineFinder{c}.askMachines(ctx)
	etcdFinder{c}.ask(ctx, access, c.mastersJoin() || len(c.mastersLeave()) > 0 || c.want.Upgrade != nil || c.want.Defragments || c.want.Recover != nil ||
		c.want.Rotates != "" || c.KeysDiffer())
	if len(c.mastersLeave()) > 0 {
		c.API.Serving = c.serving(ctx)
	}
	if c.newcomers() {
		c.askRuns(ctx)
	}
	// Listing all pods is skipped if the caller is about to collect again with more hosts (Widens).
	if c.want.Workloads && (c.want.Widens == nil || !c.want.Widens(c.State)) {
		c.API.Load, c.API.LoadErr = c.State.Access.Load(ctx)
		if len(c.Cluster.ServingBigIPs()) > 0 {
			c.API.Balancing = balancing.Find(ctx, c.State.Access, c.Cluster).WithPods(ctx, c.State.Access)
		}
	}
	if c.want.Rotates == trust.CA {
		c.API.Kubeconfigs.Grants, c.API.Kubeconfigs.Err = kubeconfigs(ctx, c.State.Access)
	}
}

// askMembers lists the cluster's members by merging the Nodes with the etcd members.
func (c *collector) askMembers(ctx context.Context, access *cluster.Client) {
	snapshot := c.State.Access.Snapshot()
	var nodes []cluster.Machine
	var asked sync.WaitGroup
	asked.Go(func() {
		if nodes, c.API.NodesErr = snapshot.Nodes(ctx); c.API.NodesErr == nil {
			c.API.Nodes, c.API.NodesErr = snapshot.NodeStates(ctx)
		}
	})
	if c.want.Targets != nil || len(c.Cluster.BigIPs) > 0 {
		asked.Go(func() { c.API.Peers, c.API.PeersErr = peers(ctx, snapshot, c.Cluster) })
	}
	if c.want.Health && c.API.Err == nil {
		asked.Go(func() { c.API.Kubelets = c.askKubelets(ctx, snapshot) })
		asked.Go(func() { c.API.Balancing = balancing.Find(ctx, snapshot, c.Cluster) })
	}
	if c.want.Health && len(access.Masters) > 0 {
		asked.Go(func() { c.Etcd.Full = cluster.Answering(access).EtcdFull(ctx, access.Bundle, c.Now()) })
	}
	var members []cluster.Machine
	members, c.Etcd.Err = access.EtcdMembers(ctx)
	asked.Wait()
	if c.API.NodesErr == nil {
		c.API.Snapshot = snapshot
	}
	c.Members = cluster.Merge(members, nodes)
	if c.Etcd.Err == nil {
		c.Masters = nil
		for _, m := range members {
			c.Masters = append(c.Masters, m.Name)
		}
	}
}

// recordedMasters returns the masters that have a membership file, which drover writes when a host joins. This list stands in for
// etcd's member list if etcd is unavailable.
func (c *collector) recordedMasters() []string {
	var names []string
	for _, m := range c.Cluster.KubeMasters {
		if identity.HasNote(c.Probes[m.Name]) {
			names = append(names, m.Name)
		}
	}
	return names
}

func kubeconfigs(ctx context.Context, a *cluster.Client) ([]access.Grant, error) {
	api, err := a.API(ctx)
	if err != nil {
		return nil, err
	}
	return access.List(ctx, api)
}

// peers maps each BIG-IP for which drover created a Calico BGPPeer to the state of its BGP password.
func peers(ctx context.Context, a *cluster.Client, c *inventory.Cluster) (map[string]calico.Peering, error) {
	api, err := a.API(ctx)
	if err != nil {
		return nil, err
	}
	list, err := api.List(ctx, calico.PeerKind())
	found := map[string]calico.Peering{}
	for i := range list {
		if name := calico.BigIPOf(&list[i]); name != "" && err == nil {
			f5, _ := c.BigIP(name) // one that the inventory omits has no password there
			found[name], err = calico.Compare(ctx, api, &list[i], f5)
		}
	}
	return found, err
}

// mastersJoin reports whether a master is to become a member of etcd: its machine is being replaced, or it is reachable
// but has not joined yet. Only a command with Targets, the hosts to configure, adds members.
func (c *collector) mastersJoin() bool {
	replaced := func(h inventory.Host) bool { return slices.Contains(c.want.Replaced, h.Name) }
	return c.want.Targets != nil &&
		(slices.ContainsFunc(c.Cluster.KubeMasters, replaced) || !identity.Members(c.want.Remaining(c.Cluster), c.Probes, c.Masters))
}

// mastersLeave returns the masters that are being removed.
func (c *collector) mastersLeave() (names []string) {
	for _, name := range c.want.Leaving {
		if c.Machines[name].Master {
			names = append(names, name)
		}
	}
	return names
}

// agreed returns etcd's status and the member list confirmed by a quorum. Without a quorum it returns the status and an
// error.
func agreed(ctx context.Context, access *cluster.Client) (etcd.Status, []etcd.Member, error) {
	client, err := access.Etcd()
	if err != nil {
		return etcd.Status{}, nil, err
	}
	defer client.Close()
	status, err := client.Status(ctx)
	if err != nil {
		return etcd.Status{}, nil, err
	}
	if !status.Quorum().Has() {
		return status, nil, status.Err()
	}
	members, err := client.Agreed(ctx)
	return status, members, err
}

// serving returns nil if at least one remaining master has a ready API server.
func (c *collector) serving(ctx context.Context) error {
	var errs []error
	for _, m := range c.want.Remaining(c.Cluster).KubeMasters {
		err := c.State.Access.Ready(ctx, m.Name)
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// newcomers reports whether a reachable target host has no membership file, and so has yet to join.
func (c *collector) newcomers() bool {
	for name := range c.want.Targets {
		snap, reached := c.Probes[name]
		if reached && !identity.HasNote(snap) {
			return true
		}
	}
	return false
}

// askRuns reads the history of drover runs from the masters, at most once. Each master has a full copy, so
// errors are ignored if any history was read.
func (c *collector) askRuns(ctx context.Context) {
	if !errors.Is(c.Runs.Err, errNotAsked) {
		return
	}
	masters := slices.DeleteFunc(c.Fleet.Names(), func(name string) bool {
		return !slices.Contains(c.Masters, name) || c.Unreachable[name] != nil
	})
	var errs []error
	if c.Runs.All, errs = ReadRuns(ctx, c.Fleet, masters); len(c.Runs.All) > 0 {
		errs = nil
	}
	c.Runs.Err = errors.Join(errs...)
}

// ReadRuns returns the merged history of drover runs from the masters, oldest first, and the read errors.
func ReadRuns(ctx context.Context, f *fleet.Fleet, masters []string) ([]history.Run, []error) {
	runs := make([][]history.Run, len(masters))
	errs := f.Each(masters, func(i int, name string) (err error) {
		runs[i], err = history.Read(ctx, f.Reader(name))
		return err
	})
	return history.Merge(runs...), errs
}
