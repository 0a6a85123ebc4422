package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Snapshot implements `drover etcd snapshot`: it takes a snapshot of etcd, and keeps it on a master.
type Snapshot struct {
	To string // a local file that it is copied to; may be empty
	// Done is called with the snapshot, once it is verified and copied.
	Done func(Taken)
}

// Taken is a verified etcd snapshot.
type Taken struct {
	SchemaVersion int `json:"schema_version"`
	snapshot.Taken
	Copy string `json:"copy,omitempty"` // path of the local copy
	// Unreachable has the error of each master that could not be asked.
	Unreachable map[string]error `json:"-"`
}

// Select returns the masters.
func (Snapshot) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters}
}

// Assess does not ask for the API: a snapshot is needed most when something is wrong.
func (Snapshot) Assess(r assess.Request) (assess.Result, error) { return assess.AsItIs(r) }

// Observe reads nothing. etcd's members are compared right before the snapshot.
func (o Snapshot) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns one step, which every run takes.
func (o Snapshot) Plan(in operation.Input) (*operation.Proposal, error) {
	m, err := mastersOf(in)
	if err != nil {
		return nil, err
	}
	return once("snapshot", func(ctx context.Context, w resource.Env) error {
		taken, err := m.take(ctx, w)
		if err == nil && o.To != "" {
			err = download(ctx, w, taken, o.To)
		}
		if err == nil {
			o.Done(Taken{SchemaVersion: 1, Taken: taken, Copy: o.To, Unreachable: m.leftOut})
		}
		return err
	}), nil
}

// download copies a snapshot to a local file. It contains the cluster's Secrets.
func download(ctx context.Context, w resource.Env, taken snapshot.Taken, to string) error {
	master, err := w.Secrets(ctx, taken.Host)
	if err != nil {
		return err
	}
	return snapshot.Copy(ctx, master, taken, to)
}

// once returns a proposal of one step. It is the cluster's and not a host's, so no Puppet agent is disabled for it.
func once(name string, perform func(context.Context, resource.Env) error) *operation.Proposal {
	p := &operation.Proposal{Checks: operation.NoChecks()}
	p.Add(resource.Once(plan.NewID(plan.ClusterHost, "etcd", name), nil, plan.State{name: "taken"}, nil, perform))
	return p
}

// masters says on which masters a snapshot may be taken.
type masters struct {
	usable []probe.Snapshot // their probes, in the inventory's order
	// leftOut has the error of each of the others. Those that answer still store the fleet's lock, so this is not
	// Proposal.Unreachable.
	leftOut map[string]error
	// noAccess is why drover has no credentials for etcd, or nil.
	noAccess error
	now      func() time.Time
}

// mastersOf leaves out the masters that were not reached, that may be copies, or that a recovery has lost. Lost masters
// that have come back may have a quorum of their own.
func mastersOf(in operation.Input) (*masters, error) {
	s := in.Observed
	if len(s.Probes) == 0 {
		return nil, errors.New("no master could be reached: `drover status` says what to do")
	}
	m := &masters{leftOut: maps.Clone(in.Unreachable), noAccess: cmp.Or(s.Err, s.KeysErr), now: in.Desired.Now}
	if m.noAccess == nil && s.Phase != identity.Existing {
		m.noAccess = cluster.ErrNoCluster
	}
	for _, h := range in.Cluster.KubeMasters {
		switch displaced := identity.Displaced(in.Cluster, s.Probes[h.Name]); {
		case m.leftOut[h.Name] != nil:
		case displaced != nil:
			m.leftOut[h.Name] = displaced
		case slices.Contains(s.Etcd.Recovery.Returned, h.Name):
			m.leftOut[h.Name] = fmt.Errorf("%s: it was lost in a recovery, and has the former etcd's data: see `drover status`", h.Name)
		default:
			m.usable = append(m.usable, s.Probes[h.Name])
		}
	}
	return m, nil
}

// take tries the usable masters in order until one has taken a snapshot.
func (m *masters) take(ctx context.Context, w resource.Env) (snapshot.Taken, error) {
	var writers []host.Writer
	for _, probe := range m.usable {
		master, err := w.Host(probe.Host)
		if err != nil {
			return snapshot.Taken{}, err
		}
		writers = append(writers, master)
	}
	taken, err := snapshot.TakeOnAny(ctx, writers, m.now, m.compare(ctx, w.Cluster, writers))
	if err != nil {
		return taken, fleet.WithUnreachable(m.leftOut, err)
	}
	return taken, nil
}

// compare compares the data of etcd's members. Unless they are known to agree, no older snapshot is pruned.
func (m *masters) compare(ctx context.Context, access *cluster.Client, usable []host.Writer) etcd.Agreement {
	if m.noAccess != nil {
		return etcd.Agreement{Err: m.noAccess}
	}
	status, err := access.EtcdStatus(ctx)
	if err != nil {
		return etcd.Agreement{Err: err}
	}
	a := access.CompareEtcd(ctx, status)
	for _, master := range usable { // a member that has found a difference itself does not start
		if slices.Contains(a.Skipped, master.Name()) && diagnostics.Etcd(ctx, master) == diagnostics.EtcdDiffers {
			a = a.Apart(master.Name())
		}
	}
	return a
}
