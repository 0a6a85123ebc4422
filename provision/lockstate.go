package provision

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
)

// LockState is the state of the fleet lock, which keeps two drover runs from changing a cluster at once. A run
// holds the lock by storing a record, its claim, on a quorum of the masters.
type LockState struct {
	Cluster string
	lock.State
	// Unreachable has the error of each master whose claim could not be read.
	Unreachable map[string]error

	unconnected map[string]error // the error of each host to which no SSH connection could be opened
	recovery    observed.Recovery
}

// ReadLock connects to the masters and reads the lock. It changes nothing and needs no cluster.
func (c *Client) ReadLock(ctx context.Context) LockState {
	s := LockState{Cluster: c.cluster.Name, unconnected: c.fleet.ConnectAll(ctx, c.cluster.KubeMasters, nil)}
	s.recovery = c.recovery(ctx, s.unconnected)
	s.State, s.Unreachable = s.lockMasters(c).Show(ctx), maps.Clone(s.unconnected)
	maps.Copy(s.Unreachable, s.Failed)
	return s
}

// recovery reads which masters a recovery of etcd has lost, if some are unreachable: those do not count for the lock.
func (c *Client) recovery(ctx context.Context, unreachable map[string]error) (r observed.Recovery) {
	if len(unreachable) > 0 {
		r = c.source(c.cluster).ReadRecovery(ctx) // a master that cannot be read may still store the lock
	}
	return r
}

// showLock reads the lock from the masters that are connected.
func (c *Client) showLock(ctx context.Context, unreachable map[string]error) lock.State {
	return c.lockMasters(c.recovery(ctx, unreachable), unreachable, nil).Show(ctx)
}

// ConnectAll connects to all hosts, so that Lock.Fence reaches them. It returns s with the connection errors
// added.
func (c *Client) ConnectAll(ctx context.Context, s LockState) LockState {
	s.unconnected = c.fleet.ConnectAll(ctx, c.cluster.Hosts(), nil)
	return s
}

// Claimed reports whether any run has a valid claim, even if on too few masters to hold the lock.
func (s LockState) Claimed() bool { return len(s.Runs) > 0 }

func (s LockState) lockMasters(c *Client) lock.Fleet {
	return c.lockMasters(s.recovery, s.unconnected, nil)
}

func (s LockState) lastHolder(ctx context.Context, c *Client) lock.Observation {
	seen := s.Observation()
	seen.HostEpoch = c.source(c.cluster).ReadHostEpoch(ctx)
	return seen
}

// lockMasters returns a lock client for the inventory's masters that are connected and have no error in leftOut.
// For each other master it records the reason, from leftOut or else from causes. Masters that a recovery of etcd has
// lost do not count.
func (c *Client) lockMasters(r observed.Recovery, leftOut, causes map[string]error) (f lock.Fleet) {
	for _, m := range r.Without(c.cluster).KubeMasters {
		f.Declared = append(f.Declared, m.Name)
		if c.fleet.Connected(m.Name) && leftOut[m.Name] == nil {
			f.Masters = append(f.Masters, c.fleet.Claims(m.Name))
		} else if why := cmp.Or(leftOut[m.Name], causes[m.Name]); why != nil {
			f.Unreachable = append(f.Unreachable, why)
		}
	}
	return f
}

// Contended reports whether another run holds the lock, or has held it since a plan was made. The plan may then
// show half of that run's changes.
func (c *Client) Contended(ctx context.Context, p *Plan) bool {
	then, now := p.lastHolder(ctx, c), p.lockMasters(c).Show(ctx)
	// Each new holder gets a higher epoch. The last case is a run that held the lock during planning and has
	// finished.
	return now.Held || now.Entry.Epoch > then.Epoch || then.Held && now.Entry.Released
}

// lockMasters returns the masters that store the lock, taking into account the cluster's actual masters as
// well as those in the inventory.
func (p *Plan) lockMasters(c *Client) lock.Fleet {
	recovery := p.found.State.Etcd.Recovery
	unusable := map[string]error{}
	for _, m := range c.cluster.KubeMasters {
		switch why := p.found.State.LeftOut(m.Name); {
		case why == nil:
			unusable[m.Name] = p.Unreachable[m.Name]
		case p.found.State.IsOutsider(m.Name): // like a lost master, it does not count
			recovery.LeftOut = append(slices.Clip(recovery.LeftOut), m.Name)
		case why.Copy != nil: // a full master is tried: a claim is small, and the others decide if it fails
			unusable[m.Name] = why
		}
	}
	f := c.lockMasters(recovery, unusable, p.found.State.Unreachable)
	f.Actual = slices.DeleteFunc(slices.Clone(p.found.State.Masters), recovery.LeavesOut)
	// A master counts toward the lock's quorum until it is removed, so add those being removed that the inventory
	// no longer lists (!Named) and that drover is connected to (Reached).
	for _, n := range p.proposal.Leaving {
		if n.Master && !n.Listed && n.Reached {
			f.Masters = append(f.Masters, c.fleet.Claims(n.Name))
		}
	}
	return f
}

// lastHolder returns the state of the lock when the plan was made. The client's own claim does not count as held.
func (p *Plan) lastHolder(_ context.Context, c *Client) lock.Observation {
	seen := p.claims()
	seen.HostEpoch = p.found.State.HostEpoch()
	seen.Held = seen.Held && (c.lock == nil || c.lock.lease.Epoch != seen.Epoch) // not the client's own claim
	return seen
}

// claims returns the state of the lock according to the files that were read from the masters during planning. That
// includes masters being removed that the inventory no longer lists.
func (p *Plan) claims() lock.Observation {
	var texts []map[string]string
	for _, m := range p.found.Cluster.KubeMasters {
		texts = append(texts, p.found.State.Probes[m.Name].Texts)
	}
	for _, n := range p.proposal.Leaving {
		if n.Master && !n.Listed {
			texts = append(texts, p.found.State.Probes[n.Name].Texts)
		}
	}
	return lock.Observe(texts...)
}
