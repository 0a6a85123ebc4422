package provision

import (
	"context"
	"fmt"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/internal/engine"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// Result is what happened when a plan was applied.
type Result struct {
	report.Report
	// Rollbacks describe the state of each node that the run failed to take out of service.
	Rollbacks []string
}

// Apply carries out a plan and verifies each resource after changing it. It stops if the lock, which keeps
// other drover runs from changing the cluster, is lost.
func (l *Lock) Apply(p *Plan, sink report.Sink) Result {
	if err := readKeys(l.Context(), l.client.fleet, p.found); err != nil {
		return Result{Report: report.Report{Stopped: err}}
	}
	l.run.Gone, l.run.Leaving = p.removedWithoutReset(), p.machinesToRemove()
	if l.recordStart(); len(l.run.Leaving) > 0 {
		<-l.started // wait for the history entry: a resumed run may have no other record of these machines
	}
	r := l.execute(p, sink)
	recordReport(&l.run, r.Report)
	l.run.Gone = p.removedMachines(r.Report, l.resetHosts)
	return r
}

// execute makes the plan's changes, and then rolls back failed attempts to take nodes out of service.
func (l *Lock) execute(p *Plan, sink report.Sink) Result {
	c, ctx := l.client, l.Context()
	source, api := c.source(p.found.Cluster), p.found.State.Access
	api.Open() // a new cluster gets its API during the run
	writers := map[string]host.Writer{}
	for _, name := range c.fleet.Names() {
		w, err := c.fleet.Writer(name, l.lease)
		if err != nil {
			return Result{Report: report.Report{Stopped: err}}
		}
		writers[name] = w
	}
	byID := p.proposal.Wanted.ByID()
	releases := artifact.NewStore(fetcher(p.found.Cluster, c.options.Cache))
	defer releases.Close() // it holds only unlinked temporary files
	peers := artifactPeers(p.found.Cluster, p.Plan, byID, sink, c.options.Now)
	if peers != nil {
		defer peers.End(ctx)
	}
	e := engine.Engine{
		Resources: byID, Env: resource.Env{Hosts: writers, Cluster: api, Releases: releases, Peers: peers},
		Sink: sink, Now: c.options.Now, PerHost: c.options.PerHost, Grace: c.options.Grace, Look: source.Probe, ProbeScript: source.Script,
	}
	agents := c.fleet.PuppetAgents(l.lease, sink)
	e.Enter, e.Leave = prepareHost(p.Plan, agents, writers), agents.Enable
	r := recheckGates(ctx, e.Env, p, e.Run(ctx, p.Plan), sink, c.options.Now)
	l.resetHosts = append(l.resetHosts, alreadyReset(p.Plan)...)
	r.ByHand = manualBigIPs(p.found, p.Plan, r.Outcomes)
	for _, h := range p.found.Scope.Hosts {
		if p.Unreachable[h.Name] != nil && !p.found.Scope.SkipUnreachable {
			r.Away = append(r.Away, h.Name)
		}
	}
	return Result{Report: r, Rollbacks: rollBack(ctx, p, r)}
}

// prepareHost returns the hook that runs before the first change on a host. The hook disables the Puppet
// agent. If the plan updates the fact that drover publishes to Puppet, the hook also marks that fact as
// changing until the run rewrites it.
func prepareHost(p plan.Plan, agents *fleet.PuppetAgents, writers map[string]host.Writer) func(ctx context.Context, name string, waiting func(string)) error {
	factChanges := map[string]bool{} // hosts whose existing fact is rewritten
	for _, c := range p.Pending() {
		if name := c.ID.Host(); c.ID == resource.FactID(name) && c.Before != nil {
			factChanges[name] = true
		}
	}
	return func(ctx context.Context, name string, waiting func(string)) error {
		if err := agents.Disable(ctx, name, waiting); err != nil || !factChanges[name] {
			return err
		}
		return resource.Changing(ctx, writers[name])
	}
}

// readKeys reads the cluster's private keys for a run that may issue certificates. Planning does not need them.
func readKeys(ctx context.Context, hosts *fleet.Fleet, found assess.Result) error {
	b := found.State.Access.Bundle
	if found.State.CAHolder == "" || b.HasKeys() || !found.Scope.Changes() {
		return nil
	}
	master, err := hosts.SecretsReader(ctx, found.State.CAHolder)
	if err != nil {
		return err
	}
	read, err := trust.Read(ctx, master)
	if err != nil {
		return err
	}
	if read.UID() != found.State.UID {
		return fmt.Errorf("%s now has the keys of a different cluster than when it was probed", found.State.CAHolder)
	}
	*b = *read
	return nil
}
