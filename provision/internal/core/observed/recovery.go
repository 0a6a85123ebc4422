package observed

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Recovery is what the hosts say about recoveries of etcd.
type Recovery struct {
	// Latest is the record of the latest recovery.
	Latest identity.Recovery
	// LeftOut are the masters that the run does not use: not for the API, for etcd or for the lock. Those among them
	// that have Returned with the data of the former etcd are reached.
	LeftOut, Returned []string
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
func RecoveryOf(c *inventory.Cluster, probes map[string]probe.Snapshot) Recovery {
	r := Recovery{Latest: identity.LatestRecovery(probes)}
	r.LeftOut, r.Returned = r.Latest.LeftOut(c, probes)
	r.LeftOut = append(r.LeftOut, r.Returned...)
	return r
}

// ReadRecovery is RecoveryOf for a command that probes nothing else: it reads the masters that are connected. It ignores
// those that cannot be read, or may be copies.
func (s Source) ReadRecovery(ctx context.Context) Recovery {
	names := slices.DeleteFunc(inventory.Names(s.Cluster.KubeMasters), func(name string) bool { return !s.Fleet.Connected(name) })
	snaps, probes := make([]probe.Snapshot, len(names)), map[string]probe.Snapshot{}
	errs := s.Fleet.Each(names, func(i int, name string) (err error) {
		snaps[i], err = s.Probe(ctx, name, identity.RecoveryScope())
		return err
	})
	for i, name := range names {
		if errs[i] == nil && identity.Displaced(s.Cluster, snaps[i]) == nil {
			probes[name] = snaps[i]
		}
	}
	return RecoveryOf(s.Cluster, probes)
}

// leaveOutLost takes lost masters out of the collector's inventory, so that the cluster is not looked for on them: those
// that come back may form a quorum of their own.
func (c *collector) leaveOutLost() {
	r := RecoveryOf(c.Cluster, c.Probes)
	r.LeftOut = append(r.LeftOut, c.want.Lost...)
	if masters := c.Cluster.KubeMasters; len(masters) > 0 && r.LeavesOut(masters[0].Name) { // what came through it does not count
		c.firstKeys = nil
	}
	c.Etcd.Recovery, c.Cluster = r, r.Without(c.Cluster)
}
