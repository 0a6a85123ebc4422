package observed

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file holds the second half of Collect: after the hosts have been read over SSH, it queries the Kubernetes API
// and etcd. c.want is the command's request, and the results go into c.State.

// askCluster queries the Kubernetes API and etcd for the cluster's members. It reads etcd's status if the run changes
// those, their versions or their keys.
func (c *collector) askCluster(ctx context.Context) {
	access := c.State.Access
	access.Open()
	if c.want.Units { // it costs a connection, and units are asked when a master may have failed
		access.PassOverLostEtcd(ctx)
	}
	if _, c.API.Err = access.API(ctx); c.API.Err != nil {
		defer access.Close() // etcd may still answer
		c.State.Access = c.access()
	}
	// Hosts are wiped whatever etcd lists, which may be machines that no longer exist. Masters then stays as the
	// membership files have it.
	if len(c.want.Wiped) > 0 {
		c.askNodes(ctx)
		if c.wipesSomeMasters() {
			c.askEtcd(ctx, true)
		}
		return
	}
	c.awaitLastHeartbeats(ctx)
	c.askMembers(ctx, access)
	c.askMachines(ctx)
	// With given keys this is the last time that etcd can be asked: see useGivenKeys.
	c.askEtcd(ctx, c.mastersJoin() || c.mastersLeave() || c.want.Versions != nil || c.want.GivenKeys != nil || c.KeysDiffer())
	if c.newcomers() {
		c.Runs = c.reader.Runs(ctx)
	}
}

// silenceLimit is how long a Node may count as alive after its kubelet has stopped. Kubernetes takes 50 seconds.
const silenceLimit = 75 * time.Second

// awaitLastHeartbeats waits until the Node of a master that was just reset at a new address counts as lost. Its last
// heartbeats would pass for those of a previous machine. If they go on, or cannot be read, the assessment refuses.
func (c *collector) awaitLastHeartbeats(ctx context.Context) {
	for _, h := range c.Cluster.KubeMasters {
		snap, probed := c.Probes[h.Name]
		if !c.want.Replaces(h.Name) || !probed || identity.HasNote(snap) || snap.MachineID == "" || c.API.Err != nil {
			continue
		}
		own := func(n kube.NodeState) bool {
			return n.Name == h.Name && n.Machine == snap.MachineID && n.KubeletAlive && n.IsElsewhere(h.Address)
		}
		_ = wait.For(ctx, wait.Condition{
			What: "the last heartbeat of " + h.Name + " to expire", Limit: silenceLimit, Every: 2 * time.Second,
			Check: func(ctx context.Context) error {
				if nodes, _ := c.State.Access.NodeStates(ctx); slices.ContainsFunc(nodes, own) {
					return errors.New("its Node counts as alive")
				}
				return nil
			},
		}, nil)
	}
}

// askNodes lists only the Nodes.
func (c *collector) askNodes(ctx context.Context) {
	snapshot := c.State.Access.Snapshot()
	if c.API.Nodes, c.API.NodesErr = snapshot.NodeStates(ctx); c.API.NodesErr == nil {
		c.API.Snapshot = snapshot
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
		asked.Go(func() { c.API.Balancing = lbservices.Find(ctx, snapshot, c.Cluster) })
	}
	if c.want.Health && len(access.Masters) > 0 {
		asked.Go(func() { c.Etcd.Full = access.Answering().EtcdFull(ctx, access.Bundle, c.Now()) })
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

// mastersLeave reports whether a master is being removed.
func (c *collector) mastersLeave() bool {
	return slices.ContainsFunc(c.want.Leaving, func(name string) bool { return c.Machines[name].Master })
}

// wipesSomeMasters reports whether a master is wiped while the cluster remains.
func (c *collector) wipesSomeMasters() bool {
	master := func(name string) bool { return isMaster(c.Cluster, name) || c.Etcd.Recovery.LeavesOut(name) }
	return !c.want.WipesAll(c.Cluster) && slices.ContainsFunc(c.want.Wiped, master)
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

// ReadRuns returns the merged history of drover runs from the masters, oldest first, and the read errors.
func ReadRuns(ctx context.Context, f *fleet.Fleet, masters []string) ([]history.Run, []error) {
	runs := make([][]history.Run, len(masters))
	errs := f.Each(masters, func(i int, name string) (err error) {
		runs[i], err = history.Read(ctx, f.Reader(name))
		return err
	})
	return history.Merge(runs...), errs
}
