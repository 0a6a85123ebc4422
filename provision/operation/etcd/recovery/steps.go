package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// write writes the record on the survivor.
func (r *recovering) write(ctx context.Context, w resource.Env, unfinished bool) error {
	record := r.member.Recovery
	record.Unfinished = unfinished
	return desired.RecoveryFile(r.survivor.Name, record).Apply(ctx, w, plan.Change{})
}

// begun returns the step that records the recovery as unfinished. A lost master may have come back while the operator
// read the plan, so it listens once more.
func (r *recovering) begun() resource.Step {
	return resource.Once(plan.NewID(r.survivor.Name, "recovery", "begun"), nil, plan.State{"recorded": "yes"}, nil, func(ctx context.Context, w resource.Env) error {
		if !r.goesOn {
			if err := r.stillLost(ctx, w.Cluster); err != nil {
				return err
			}
		}
		return r.write(ctx, w, true)
	})
}

// stillLost returns an error if a lost master accepts a connection from the survivor.
func (r *recovering) stillLost(ctx context.Context, c *cluster.Client) error {
	errs := make(chan error, len(r.gone))
	for _, m := range r.gone {
		go func() {
			var err error
			if r.seen.Latest.Lost[m.Name] != m.Address {
				if sign, _ := connectivity.SignOfLife(ctx, r.survivor.Name, through{c, r.survivor.Name}, m.Address, connectivity.MasterPorts(0)); sign.Sure {
					err = fmt.Errorf("%s is back, so nothing was changed: %s", m.Name, sign.Text)
				}
			}
			errs <- err
		}()
	}
	var err error
	for range r.gone {
		err = errors.Join(err, <-errs)
	}
	return err
}

// through opens connections from a master.
type through struct {
	*cluster.Client
	name string
}

func (t through) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	for _, m := range t.Masters {
		if m.Name == t.name {
			return m.Dial(ctx, network, addr)
		}
	}
	return nil, fmt.Errorf("no connection to %s", t.name)
}

// send sends the backup's snapshot, if there is one, unless the survivor's data are set aside already.
func (r *recovering) send(ctx context.Context, survivor host.Writer) (aside bool, err error) {
	now, err := probe.Probe(ctx, survivor, probe.Scope{Paths: []string{r.member.Before()}})
	if _, aside = now.Dirs[r.member.Before()]; err != nil || aside || r.From == nil {
		return aside, err
	}
	snapshot, err := r.From.file.Snapshot()
	if err != nil {
		return false, err
	}
	defer snapshot.Close()
	return false, r.member.Receive(ctx, survivor, snapshot, r.From.file.Manifest.Snapshot.Size)
}

// setAside returns the step that keeps the survivor's data and keys, before it gets the keys of the backup.
func (r *recovering) setAside(needs []plan.ID) resource.Step {
	s := resource.Once(plan.NewID(r.survivor.Name, "etcd", "its former data and keys"), nil, plan.State{"data and keys": "set aside"}, needs, func(ctx context.Context, w resource.Env) error {
		survivor, err := w.Host(r.survivor.Name)
		if err != nil {
			return err
		}
		if _, err := r.send(ctx, survivor); err != nil {
			return err
		}
		if err := r.member.SetAside(ctx, survivor, r.in.Desired.Now()); err != nil {
			return err
		}
		w.AddNote(fmt.Sprintf("%s keeps its former data and keys in %s: delete them when the cluster is well", r.survivor.Name, r.member.Before()))
		return nil
	})
	s.IsLarge = true
	return s
}

// data returns the step that makes the survivor's etcd a cluster of one.
func (r *recovering) data(needs []plan.ID) resource.Step {
	from := "its own data"
	if r.From != nil {
		from = "the backup"
	}
	s := resource.Once(plan.NewID(r.survivor.Name, "etcd", "a cluster of one, from "+from), nil, plan.State{"data": "replaced"}, needs, func(ctx context.Context, w resource.Env) error {
		survivor, err := w.Host(r.survivor.Name)
		if err != nil {
			return err
		}
		replaced, err := r.send(ctx, survivor)
		if err != nil {
			return err
		}
		if err := r.member.Replace(ctx, survivor, r.in.Desired.Now()); err != nil {
			return err
		}
		if r.From == nil || !replaced && identity.HasEtcdData(r.in.Observed.Probes[r.survivor.Name]) {
			w.AddNote(fmt.Sprintf("%s keeps its former data in %s: delete them when the cluster is well", r.survivor.Name, r.member.Before()))
		}
		return nil
	})
	s.IsLarge = true
	return s
}

// serveLimit is how long etcd and the API server may take to start.
const serveLimit = 5 * time.Minute

// serves returns the wait for the survivor to be etcd's only member, and for its API server.
func (r *recovering) serves(after []plan.ID) resource.Gate {
	return resource.Gate{
		Name: "recovered", What: "etcd and the API server on " + r.survivor.Name, Limit: serveLimit, Again: after,
		Check: func(ctx context.Context, c *cluster.Client) error {
			if !c.Exists() {
				return cluster.ErrNoCluster
			}
			if err := c.Ready(ctx, r.survivor.Name); err != nil {
				return err
			}
			members, err := c.EtcdQuorumMembers(ctx)
			if err == nil && len(members) != 1 {
				err = fmt.Errorf("etcd has %d members", len(members))
			}
			return err
		},
	}
}

// nodesDeleted returns the step that deletes the Nodes of the former masters, with their pods. Services then stop
// sending requests there, and new machines can join under these names. Only the survivor's own kubelet keeps its Node.
func (r *recovering) nodesDeleted(needs ...plan.ID) resource.Step {
	id := plan.NewID(plan.ClusterHost, "nodes", "of the former masters")
	return resource.Once(id, nil, plan.State{"Nodes": "deleted"}, needs, func(ctx context.Context, w resource.Env) error {
		nodes, err := w.Cluster.NodeStates(ctx)
		if err != nil {
			return err
		}
		former := map[string]bool{r.survivor.Name: !identity.HasKubeletCert(r.in.Observed.Probes[r.survivor.Name])}
		for name := range r.member.Lost { // an interrupted run may have left the pods of a deleted Node
			former[name] = true
		}
		for _, n := range nodes {
			if n.Name != r.survivor.Name {
				former[n.Name] = n.Master
			}
		}
		for name, is := range former {
			if !is {
				continue
			}
			// Reached skips the check for heartbeats: the API shows those from before the loss.
			node := removal.Node{Machine: cluster.Machine{Name: name, Master: true}, Reached: true}
			if err := removal.NodeDeleted(node).Apply(ctx, w, plan.Change{}); err != nil {
				return err
			}
		}
		return nil
	})
}

// finished returns the step that lets other commands change the cluster again.
func (r *recovering) finished(needs ...plan.ID) resource.Step {
	return resource.Once(plan.NewID(r.survivor.Name, "recovery", "finished"), nil, plan.State{"recorded": "yes"}, needs, func(ctx context.Context, w resource.Env) error {
		if err := webhooks.PutBack(ctx, w.Cluster); err != nil { // a run that was killed may have had the flag
			return err
		}
		return r.write(ctx, w, false)
	})
}
