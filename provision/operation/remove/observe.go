package remove

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/operation"
)

// This file selects the hosts of the operations, and reads what they need besides the observed state.

// Select returns the machines, the masters and the BIG-IPs; or all hosts, if their load balancers have to
// drop a master.
func (o Operation) Select(c *inventory.Cluster, known *observed.State) observed.Selection {
	s := observed.Visit(c, o.Names...)
	if o.changesAllBalancers(c, known) {
		s.Hosts = observed.AllHosts(c)
	}
	return o.leaving(s)
}

// Select returns all hosts. Those that stay are reconciled with the inventory.
func (o Prune) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Whole(c)
	maps.DeleteFunc(s.Targets, func(name string, _ bool) bool { return o.has(name) })
	return o.leaving(s)
}

// leaving adds the machines to remove to a selection.
func (o Options) leaving(s observed.Selection) observed.Selection {
	s.Leaving, s.Dead = o.Names, o.Unreachable
	return s
}

// Select returns the nodes, with the masters and BIG-IPs.
func (o Replace) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Some(c, o.Names...)
	s.Replaced, s.Dead = o.Names, o.Unreachable
	return s
}

// Select returns all hosts.
func (o ReplaceMaster) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Whole(c)
	s.Replaced = []string{o.Name}
	return s
}

// planner holds what a removal has read, and the function that plans it.
type planner struct {
	Options
	pods observed.Pods
	// serving is nil if a remaining master has a ready API server, or if no master leaves.
	serving error
	plan    func(*removing) error
}

// Observe lists the pods and, if a master leaves, asks the API servers of the others.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	return o.observe(ctx, r, s, (*removing).remove), nil
}

// Observe reads what Operation.Observe does.
func (o Prune) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	return o.observe(ctx, r, s, (*removing).prune), nil
}

// Observe lists the pods.
func (o Replace) Observe(ctx context.Context, r *observed.Reader, _ *observed.State) (operation.Planner, error) {
	return planner{Options: o.Options, pods: r.Pods(ctx), plan: o.replace}, nil
}

// Observe reads nothing more.
func (o ReplaceMaster) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

func (o Options) observe(ctx context.Context, r *observed.Reader, s *observed.State, plan func(*removing) error) planner {
	p := planner{Options: o, plan: plan}
	if slices.ContainsFunc(o.Names, func(name string) bool { return s.Machines[name].Master }) {
		p.serving = o.askAPIServers(ctx, r, s)
	}
	p.pods = r.Pods(ctx)
	return p
}

// askAPIServers returns nil if at least one remaining master has a ready API server.
func (o Options) askAPIServers(ctx context.Context, r *observed.Reader, s *observed.State) error {
	var errs []error
	for _, m := range s.Etcd.Recovery.Without(r.Inventory()).KubeMasters {
		if o.has(m.Name) {
			continue
		}
		err := r.Ready(ctx, m.Name)
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
