package observed

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/reach"
	"github.com/droverctl/drover/provision/internal/restore"
	"github.com/droverctl/drover/provision/internal/trust"
)

// Recover is the part of a Scope that only `drover etcd recover` has.
type Recover struct {
	Lost []string      // the masters that the operator has named as lost
	Keys *trust.Bundle // those of the backup to restore; nil without one
}

// Recovery is what the hosts say about recoveries of etcd.
type Recovery struct {
	// Latest is the record of the latest recovery.
	Latest identity.Recovery
	// LeftOut are the masters that the run does not use: not for the API, for etcd or for the lock. Those among them
	// that have Returned with the data of the former etcd are reached.
	LeftOut, Returned []string

	// The other fields are set only with Scope.Recover.

	// Listed is the inventory with the masters that are left out.
	Listed *inventory.Cluster
	// Gone are the masters that the inventory, etcd or a load balancer has at an address at which no master was reached.
	Gone []Gone
	// Pods are the pods on each host that has joined, and PodErrs the errors of the others. They are read for a restore.
	Pods    map[string][]restore.Pod
	PodErrs map[string]error
}

// Gone is a master that was not reached, with any sign that it still runs.
type Gone struct {
	manifests.Backend
	Sign reach.Sign
}

// LeavesOut reports whether the run does not use a master.
func (r Recovery) LeavesOut(name string) bool { return slices.Contains(r.LeftOut, name) }

// Without returns the inventory without the masters that are left out. It is c itself if there are none.
func (r Recovery) Without(c *inventory.Cluster) *inventory.Cluster {
	if len(r.LeftOut) == 0 {
		return c
	}
	return c.Without(func(h inventory.Host) bool { return r.LeavesOut(h.Name) })
}

// RecoveryOf returns the latest recovery that the probed hosts record, and the masters that it leaves out.
func RecoveryOf(c *inventory.Cluster, probes map[string]facts.Snapshot) Recovery {
	r := Recovery{Latest: identity.LatestRecovery(probes)}
	r.LeftOut, r.Returned = r.Latest.LeftOut(c, probes)
	r.LeftOut = append(r.LeftOut, r.Returned...)
	return r
}

// ReadRecovery is RecoveryOf for a command that probes nothing else: it reads the masters that are connected. unusable has
// an error for each of them that could not be read, may be a copy, or has returned with the data of the former etcd.
func (s Source) ReadRecovery(ctx context.Context) (_ Recovery, unusable map[string]error) {
	names := slices.DeleteFunc(inventory.Names(s.Cluster.KubeMasters), func(name string) bool { return !s.Fleet.Connected(name) })
	snaps, probes, unusable := make([]facts.Snapshot, len(names)), map[string]facts.Snapshot{}, map[string]error{}
	errs := s.Fleet.Each(names, func(i int, name string) (err error) {
		snaps[i], err = s.Probe(ctx, name, identity.RecoveryScope())
		return err
	})
	for i, name := range names {
		if errs[i] != nil {
			unusable[name] = errs[i]
		} else if err := identity.Displaced(s.Cluster, snaps[i]); err != nil {
			unusable[name] = err
		} else {
			probes[name] = snaps[i]
		}
	}
	r := RecoveryOf(s.Cluster, probes)
	for _, name := range r.Returned {
		unusable[name] = fmt.Errorf("%s: it was lost in a recovery, and has the former etcd's data: see `drover status`", name)
	}
	return r, unusable
}

// scope returns what a recovery reads on every host. r may be nil.
func (r *Recover) scope() facts.Scope {
	if r == nil {
		return facts.Scope{}
	}
	return facts.Scope{Paths: []string{manifests.HAProxyConfigPath, identity.KubeletCert}}
}

// recoveryFinder collects State.Etcd.Recovery.
type recoveryFinder struct {
	*collector
	listed *inventory.Cluster // the inventory with the masters that are left out
}

// leaveOut takes lost masters out of the collector's inventory, so that the cluster is not looked for on them: those
// that come back may form a quorum of their own.
func (c recoveryFinder) leaveOut() {
	r := RecoveryOf(c.listed, c.Probes)
	if c.want.Recover != nil {
		r.LeftOut = append(r.LeftOut, c.want.Recover.Lost...)
	}
	c.Etcd.Recovery, c.Cluster = r, r.Without(c.listed)
	if len(c.listed.KubeMasters) > 0 && r.LeavesOut(c.listed.KubeMasters[0].Name) { // what came through it does not count
		c.firstKeys = nil
	}
}

// identify decides whether the cluster exists (Phase) and which master has its CAs (CAHolder). For a restore onto
// empty masters, the cluster is that of the backup.
func (c recoveryFinder) identify(ctx context.Context) {
	c.Result, c.Err = identity.Of(c.Cluster, c.own())
	if r := c.want.Recover; r != nil && r.Keys != nil && c.Phase != identity.Existing {
		c.Result, c.Err = identity.Result{Phase: identity.Beginning}, identity.Restorable(c.Cluster, c.Probes, r.Keys.UID())
		*c.want.Keys, c.UID = *r.Keys, r.Keys.UID()
		return
	}
	if c.Err == nil {
		if c.KeysErr = c.readKeys(ctx); c.KeysErr != nil {
			c.Result = identity.Result{}
		}
	}
}

// askForRecovery reads what only a recovery needs.
func (c recoveryFinder) askForRecovery(ctx context.Context) {
	if c.want.Recover == nil {
		return
	}
	r := &c.Etcd.Recovery
	r.Listed, r.Gone = c.listed, c.gone()
	var all sync.WaitGroup
	for i := range r.Gone {
		all.Go(func() { r.Gone[i].Sign = c.signOf(ctx, r.Gone[i].Backend) })
	}
	if c.want.Recover.Keys != nil {
		r.Pods, r.PodErrs = c.pods(ctx)
	}
	all.Wait()
	c.useBackupKeys()
}

// useBackupKeys makes a backup's keys those of the run, if the masters have others. Theirs were needed until now, to ask
// whether etcd has a quorum.
func (c recoveryFinder) useBackupKeys() {
	keys := c.want.Recover.Keys
	if keys == nil || !slices.ContainsFunc(trust.Files(), func(f pki.File) bool { return keys.Digest(f.Path) != c.want.Keys.Digest(f.Path) }) {
		return
	}
	c.State.Access.Close()
	*c.want.Keys = *keys
	c.State.Access = c.access()
}

// gone returns the masters at whose addresses no host of the inventory was reached.
func (c recoveryFinder) gone() (gone []Gone) {
	add := func(name string, at netip.Addr) {
		h, _ := c.listed.HostAt(at)
		_, reached := c.Probes[h.Name]
		if m := (Gone{Backend: manifests.Backend{Name: name, Address: at}}); at.IsValid() && !reached && !slices.Contains(gone, m) {
			gone = append(gone, m)
		}
	}
	for _, m := range c.listed.KubeMasters {
		add(m.Name, m.Address)
	}
	for _, m := range c.Members {
		if m.Etcd != nil && !m.Etcd.Learner {
			add(m.Name, m.Etcd.Address())
		}
	}
	for _, h := range c.Cluster.Hosts() {
		for _, b := range manifests.Backends(c.Probes[h.Name].Texts[manifests.HAProxyConfigPath]) {
			add(b.Name, b.Address)
		}
	}
	return gone
}

// witnesses is how many nodes try the ports of a lost master. They may reach what the survivor is cut off from.
const witnesses = 3

// signOf tries a master's ports from the masters that were reached and from some nodes. A node need not allow that.
func (c recoveryFinder) signOf(ctx context.Context, m manifests.Backend) (sign reach.Sign) {
	port := c.listed.SSH.Port
	if h, listed := c.listed.HostAt(m.Address); listed {
		port = h.SSH.Port
		if errors.As(c.Unreachable[h.Name], new(*host.AuthError)) {
			sign = reach.Sign{Text: fmt.Sprintf("%s answers drover's SSH login", m.Address), Sure: true}
		}
	}
	unreached := func(h inventory.Host) bool { return c.Unreachable[h.Name] != nil }
	nodes := slices.DeleteFunc(slices.Clone(c.Cluster.KubeNodes), unreached)
	from := append(slices.DeleteFunc(slices.Clone(c.Cluster.KubeMasters), unreached), nodes[:min(len(nodes), witnesses)]...)
	signs := make([]reach.Sign, len(from))
	errs := c.Fleet.Each(inventory.Names(from), func(i int, name string) (err error) {
		signs[i], err = reach.SignOfLife(ctx, name, c.Fleet.Reader(name), m.Address, reach.MasterPorts(port))
		return err
	})
	for i, h := range from {
		if sign = sign.Or(signs[i]); errs[i] != nil && h.Role == inventory.RoleMaster {
			sign = sign.Or(reach.Sign{Text: "its ports could not be tried: " + errs[i].Error()})
		}
	}
	return sign
}

// pods lists the pods on the hosts that have joined.
func (c recoveryFinder) pods(ctx context.Context) (map[string][]restore.Pod, map[string]error) {
	names := slices.DeleteFunc(inventory.Names(c.Cluster.Hosts()), func(name string) bool { return !identity.HasNote(c.Probes[name]) })
	lists := make([][]restore.Pod, len(names))
	errs := c.Fleet.Each(names, func(i int, name string) (err error) {
		lists[i], err = restore.Pods(ctx, c.Fleet.Reader(name))
		return err
	})
	pods, failed := map[string][]restore.Pod{}, map[string]error{}
	for i, name := range names {
		if errs[i] != nil {
			failed[name] = errs[i]
		} else {
			pods[name] = lists[i]
		}
	}
	return pods, failed
}
