package observed

import (
	"context"
	"slices"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/puppet"
)

// largeFleet is the number of hosts above which the connections to workers are closed after the probe.
const largeFleet = 256

// probeAll connects to all hosts and reads their current state with one script per host (the probe).
func (c *collector) probeAll(ctx context.Context) {
	always := probe.Union(identity.Scope(), versions.Scope(), puppet.Scope(), c.want.ReadOnAll, probe.Scope{PodNetwork: c.Cluster.PodCIDR, Trees: []string{manifests.ContainerdCertsDir}})
	if always.Vitals = hostfacts.StoragePart(); c.want.Units {
		always.Vitals = hostfacts.ChangingPart(preflight.Files(c.Cluster))
	}
	if !c.want.Health { // check and status take no lock
		always = always.And(epochScope())
	}
	onMasters := always.And(c.want.ReadOnMasters)
	if c.want.Health {
		onMasters = onMasters.And(snapshot.Scope())
	}
	if len(c.want.Wiped)+len(c.want.Leaving) > 0 {
		onMasters = onMasters.And(BrokenScope())
	}
	var mu sync.Mutex
	type prober func(ctx context.Context, name string, scope probe.Scope) (probe.Snapshot, error)
	// probe connects to hosts and reads each with one. It records the result in c.Probes, or the error in c.Unreachable.
	probeHosts := func(hosts []inventory.Host, one prober) {
		unreachable := c.Fleet.ConnectAll(ctx, hosts, func(ctx context.Context, h fleet.Reader) error {
			base := always
			if isMaster(c.Cluster, h.Name()) {
				base = onMasters
			}
			if c.want.Reads != nil {
				base = base.And(c.want.Reads(h.Name()))
			}
			snap, err := one(ctx, h.Name(), base)
			if err != nil {
				return err
			}
			c.Fleet.KnowAgent(h.Name(), puppet.Agent{Program: puppet.Program(snap)})
			if c.isDoneWith(snap) {
				c.Fleet.Suspend(h.Name())
			}
			mu.Lock()
			defer mu.Unlock()
			c.Probes[h.Name()] = snap
			return nil
		})
		for _, h := range hosts {
			if delete(c.Unreachable, h.Name); unreachable[h.Name] != nil {
				c.Unreachable[h.Name] = unreachable[h.Name]
			}
		}
	}
	probeHosts(c.want.Hosts, func(ctx context.Context, name string, scope probe.Scope) (probe.Snapshot, error) {
		if masters := c.Cluster.KubeMasters; len(masters) > 0 && name == masters[0].Name {
			return c.probeFirstMaster(ctx, scope)
		}
		return c.probe(ctx, name, scope)
	})
	if again := c.unreachableToRetry(); len(again) > 0 {
		c.Fleet.BeforeRetry(ctx, inventory.Names(again)...)
		probeHosts(again, c.probe)
	}
}

// isDoneWith reports whether a host's SSH connection can be closed after the probe, to save memory. That applies to
// worker nodes of a large cluster that have already joined. The connection is reopened on demand.
func (c *collector) isDoneWith(snap probe.Snapshot) bool {
	return len(c.want.Hosts) > largeFleet && identity.HasNote(snap) && !isMaster(c.Cluster, snap.Host)
}

func isMaster(c *inventory.Cluster, name string) bool {
	return slices.ContainsFunc(c.KubeMasters, func(m inventory.Host) bool { return m.Name == name })
}

// probe is like Probe, but reuses generated scripts across hosts.
func (c *collector) probe(ctx context.Context, name string, scope probe.Scope) (probe.Snapshot, error) {
	if _, bigIP := c.Cluster.BigIP(name); bigIP {
		return c.Probe(ctx, name, scope)
	}
	return c.prober.Probe(ctx, c.Fleet.Reader(name), scope)
}

// unreachableToRetry returns the hosts that failed to answer and that the command would therefore remove as dead (Selection.Dead).
// They get a second attempt, because a transient failure would otherwise leave a running machine without a reset.
func (c *collector) unreachableToRetry() []inventory.Host {
	return slices.DeleteFunc(slices.Clone(c.want.Hosts), func(h inventory.Host) bool {
		return !c.want.Dead || c.Unreachable[h.Name] == nil || !slices.Contains(c.want.Leaving, h.Name)
	})
}

// probeFirstMaster probes the first master, which normally holds the CA, and obtains cluster credentials in the same
// command.
func (c *collector) probeFirstMaster(ctx context.Context, scope probe.Scope) (probe.Snapshot, error) {
	request, err := trust.NewRequest(c.Now())
	if err != nil {
		return probe.Snapshot{}, err
	}
	snap, printed, err := probe.ProbeAfter(ctx, c.Fleet.Reader(c.Cluster.KubeMasters[0].Name), scope, request.Script())
	if err == nil {
		// Ignore the error: readKeys asks the master that holds the CA later.
		c.firstKeys, _ = request.Parse(printed)
	}
	return snap, err
}
