package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Two machines must not have the same name: both kubelets would report the status of the same Node.
// A machine that is replaced at another address must therefore be down, and a single check cannot
// prove that.

// RunsError is returned if a machine that is to be replaced is still running.
type RunsError struct {
	Name string
	At   netip.Addr
	What string // the evidence: "its etcd answers"
}

func (e *RunsError) Error() string {
	return fmt.Sprintf("the previous machine at %s is still running: %s; two machines must not have the name %s", e.At, e.What, e.Name)
}

// IsElsewhere reports whether the previous machine had another address than at.
func (j Joiner) IsElsewhere(at netip.Addr, node kube.NodeState) bool {
	return j.Former != nil && j.formerAddress() != at || node.UID != "" && node.Address.IsValid() && node.Address != at
}

// formerAddress returns the address of the previous etcd member, or an invalid one.
func (j Joiner) formerAddress() netip.Addr {
	if j.Former == nil {
		return netip.Addr{}
	}
	return j.Former.Address()
}

// Runs returns a *RunsError if the previous machine is still running: its etcd answers, even
// without a quorum, or its kubelet reports its status. node is the Node of the previous machine, or
// empty.
func (j Joiner) Runs(at netip.Addr, s etcd.Status, node kube.NodeState) error {
	answers := func(m etcd.MemberStatus) bool { return j.Former != nil && m.ID == j.Former.ID && m.Err == nil }
	if slices.ContainsFunc(s.Members, answers) {
		return &RunsError{j.Name, j.formerAddress(), "its etcd answers"}
	}
	// At its own address, only the new machine can answer.
	if node.UID != "" && node.KubeletAlive && node.Address.IsValid() && node.Address != at {
		return &RunsError{j.Name, node.Address, "its kubelet sends heartbeats"}
	}
	return nil
}

// requirePreviousDown waits until the previous machine has been silent for some time, before anything of it is
// removed.
func (b *builder) requirePreviousDown(h inventory.Host, j *Joiner, needs ...plan.ID) resource.Step {
	var quiet bool // true once this run has confirmed it
	want := plan.State{"heard": "nothing"}
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "former-silent", h.Name), Needs: needs, Want: want,
		ReadState: func(context.Context, resource.Observation) (plan.State, error) {
			if !quiet {
				return nil, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			err := waitForSilence(ctx, h.Name, w.Waiting, func(ctx context.Context) error { return j.checkPrevious(ctx, w.Cluster, h) })
			quiet = err == nil
			return err
		},
	}
}

// checkPrevious checks the previous machine once.
func (j *Joiner) checkPrevious(ctx context.Context, access *cluster.Client, h inventory.Host) error {
	s, err := access.EtcdStatus(ctx)
	if err != nil {
		return err
	}
	api, err := access.API(ctx)
	if err != nil {
		return err
	}
	nodes, err := api.NodeStates(ctx)
	if err != nil {
		return err
	}
	var node kube.NodeState
	if i := slices.IndexFunc(nodes, func(n kube.NodeState) bool { return n.Name == h.Name }); i >= 0 {
		node = nodes[i]
	}
	return j.Runs(h.Address, s, node)
}

const (
	// silenceDuration is how long a machine must be silent. It is longer than an election, or an
	// interruption by a busy disk or an unstable link.
	silenceDuration = 20 * time.Second
	// silenceLimit is how long the whole check may take. A check of a machine that drops all packets
	// takes five seconds.
	silenceLimit = time.Minute
)

// waitForSilence waits until the check has found nothing for silenceDuration. After a failed check, the time
// starts again.
func waitForSilence(ctx context.Context, name string, waiting func(string), look func(context.Context) error) error {
	var since time.Time
	return wait.For(ctx, wait.Condition{
		What: "the previous machine of " + name + " to stay silent", Limit: silenceLimit, Every: time.Second,
		Check: func(ctx context.Context) error {
			err := look(ctx)
			switch {
			case errors.As(err, new(*RunsError)):
				return wait.Permanent(err)
			case err != nil:
				since = time.Time{}
				return err
			case since.IsZero():
				since = time.Now()
			}
			if quiet := time.Since(since); quiet < silenceDuration {
				return fmt.Errorf("it has been silent for %s of the required %s", quiet.Round(time.Second), silenceDuration)
			}
			return nil
		},
	}, waiting)
}
