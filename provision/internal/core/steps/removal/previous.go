package removal

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// This file handles the replacement of a machine by a new one with the same node name. The "previous" or "former"
// machine is the old one.

// FormerNodeID returns the ID of the step that deletes the Node of a previous machine.
func FormerNodeID(name string) plan.ID { return id("former-node", name) }

// FormerGone returns the IDs of the steps that must finish before a new machine gets a Node with the name of the
// previous one: the deletion of the old Node and, for a worker, the release of its Calico address blocks.
func FormerGone(previous cluster.Machine) []plan.ID {
	if previous.Master {
		return []plan.ID{FormerNodeID(previous.Name)}
	}
	return []plan.ID{FormerNodeID(previous.Name), blocksID(previous.Name)}
}

// HasNode reports whether the Node with the name of a previous machine is still that machine's.
func HasNode(ctx context.Context, access *cluster.Client, previous cluster.Machine) (bool, error) {
	state, err := access.NodeState(ctx, previous.Name)
	return err == nil && previous.Owns(state), err
}

// PreviousMaster returns the steps that remove m, the previous machine of a master that joins at address. The steps
// run in sequence, and the first one waits for the step after. Unlike a worker node, that machine is not drained, and
// its address blocks are not waited for: etcd lacks a member until the new machine has joined, and its repair must not
// depend on pods or Calico.
func PreviousMaster(m cluster.Machine, address netip.Addr, after plan.ID) (steps []resource.Step) {
	add := func(s resource.Step) { steps, after = append(steps, s), s.ID }
	if m.IsElsewhere(address) { // the previous machine had another address, so it may still be running
		add(previousMasterDown(m, address, after))
	}
	if m.Node.UID != "" { // it still has a Node
		add(previousMasterNodeDeleted(m, after))
	}
	if m.Etcd != nil { // it is still an etcd member
		member := etcdmembers.Removal{ID: etcdmembers.RemovalID(m.Name, m.Etcd.ID), Member: *m.Etcd, What: "of the previous machine"}
		add(member.Gone(after))
	}
	return steps
}

// previousMasterDown fails unless the previous machine is dead. Two machines must not have the same name:
// both kubelets would report the status of the same Node.
func previousMasterDown(m cluster.Machine, address netip.Addr, needs ...plan.ID) resource.Step {
	return resource.Once(id("former-silent", m.Name), nil, plan.State{"heard": "nothing"}, needs, func(ctx context.Context, w resource.Env) error {
		return requireDead(ctx, m.Name, checkPreviousMaster(w.Cluster, m, address), w.Waiting)
	})
}

// requireDead returns an error unless the previous machine with this name is dead.
func requireDead(ctx context.Context, name string, check func(context.Context) (liveness, error), waiting func(string)) error {
	dead, why, err := isDead(ctx, "the previous machine of "+name, check, waiting)
	if err == nil && !dead {
		err = fmt.Errorf("%s cannot be replaced: %s. Power the previous machine off", name, why)
	}
	return err
}

// checkPreviousMaster returns a liveness check that uses the etcd member and the heartbeats of a master's
// previous machine. A missing Node is no proof of death here, because etcd may run without one.
func checkPreviousMaster(access *cluster.Client, m cluster.Machine, address netip.Addr) func(context.Context) (liveness, error) {
	return func(ctx context.Context) (liveness, error) {
		status, err := access.EtcdStatus(ctx)
		if err != nil {
			return liveness{}, err
		}
		api, err := access.API(ctx)
		if err != nil {
			return liveness{}, err
		}
		node, err := api.NodeState(ctx, m.Name)
		if err != nil {
			return liveness{}, err
		}
		// Runs returns an error if the previous machine's etcd answers or its kubelet reports its status.
		now := m
		now.Node = node
		if runs := identity.Runs(now, address, status); runs != nil {
			return liveness{evidence: runs.Error()}, nil
		}
		// Unless the Node has another address than the new machine, its heartbeats say nothing about the previous one.
		if !node.IsElsewhere(address) {
			return liveness{}, nil
		}
		heartbeat, err := api.Heartbeat(ctx, m.Name)
		return liveness{last: heartbeat.Last}, err
	}
}

// previousMasterNodeDeleted deletes the Node of a master's previous machine, with the status that its
// kubelet reported.
func previousMasterNodeDeleted(m cluster.Machine, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: FormerNodeID(m.Name), Needs: needs,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			if exists, err := HasNode(ctx, seen.Cluster, m); !exists {
				return nil, err
			}
			return plan.State{"node": "of the previous machine"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			if exists, err := HasNode(ctx, w.Cluster, m); !exists {
				return err
			}
			return deleteNode(ctx, w.Cluster, m.Name, true)
		},
	}
}

// deleteNode deletes a Node with its certificate requests and, for a master, the lease of its API server. The
// Node goes last: if this run is killed, the next one detects the unfinished removal only while the Node exists.
func deleteNode(ctx context.Context, access *cluster.Client, name string, master bool) error {
	api, err := access.API(ctx)
	if err != nil {
		return err
	}
	if err := api.SetHostAddresses(ctx, map[string]string{name: ""}); err != nil {
		return err
	}
	if err := api.ForgetRequests(ctx, name); err != nil {
		return err
	}
	if master {
		if err := api.ForgetAPIServer(ctx, name); err != nil {
			return err
		}
	}
	if err := api.Delete(ctx, kube.Ref{Key: kube.Key{Kind: "Node", Name: name}, Version: "v1"}); err != nil {
		return err
	}
	// The machine can write to its Lease for as long as that exists, and can have taken the Node off as its owner.
	return api.Delete(ctx, kube.Ref{Key: kube.Key{Group: "coordination.k8s.io", Kind: "Lease", Namespace: "kube-node-lease", Name: name}, Version: "v1"})
}
