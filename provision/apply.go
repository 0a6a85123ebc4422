package provision

import (
	"context"
	"fmt"
	"maps"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/engine"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// Result is what happened when a plan was applied.
type Result struct {
	report.Report
	// Rollbacks describe the state of each node that the run failed to take out of service.
	Rollbacks []string
	// LikelyCause is a fault of the cluster that may explain the failures, with its fix, or "".
	LikelyCause string
}

// Apply carries out a plan and verifies each resource after changing it. It stops if the lock, which keeps
// other drover runs from changing the cluster, is lost.
func (l *Lock) Apply(p *Plan, sink report.Sink) Result {
	if err := readKeys(l.Context(), l.client.fleet, p.found); err != nil {
		return Result{Report: report.Report{Stopped: err}}
	}
	// l.run is this run's history entry. Leaving lists the machines to remove, and Gone those that are removed
	// without being reset. Both are recorded first, in case the run is killed. Afterwards Gone is corrected to what
	// the run really removed or reset.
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
	releases := artifact.NewStore(artifact.NewFetcher(p.found.Cluster, c.options.Cache))
	defer releases.Close() // it holds only unlinked temporary files
	// peers lets hosts download release files from each other. It is nil unless the inventory enables that.
	peers := artifactPeers(p.found.Cluster, p.Plan, byID, sink, c.options.Now)
	if peers != nil {
		defer peers.End(ctx)
	}
	secrets := func(ctx context.Context, name string) (host.Reader, error) { return c.fleet.SecretsReader(ctx, name) }
	e := engine.Engine{
		Resources: byID, Env: resource.Env{Hosts: writers, Cluster: api, Secrets: secrets, Releases: releases, Peers: peers, NoWrites: etcdAlarm(api)},
		Sink: sink, Now: c.options.Now, PerHost: c.options.PerHost, Grace: c.options.Grace, Look: source.Probe, ProbeScript: source.Script,
		Optional: desired.OfController,
	}
	agents := c.fleet.PuppetAgents(l.lease, sink)
	// Puppet is disabled on each host from before its first change until after its last.
	e.Enter, e.Leave = prepareHost(p.Plan, agents, writers), agents.Enable
	// Run the plan, then repeat the health checks (gates) that it skipped because they passed at planning time.
	r := recheckGates(ctx, e.Env, p, e.Run(ctx, p.Plan), sink, c.options.Now)
	l.resetHosts = append(l.resetHosts, alreadyReset(p.Plan)...)
	r.ByHand = manualBigIPs(p.found, p.Plan, r.Outcomes) // commands that the operator must enter on BIG-IPs
	// Report the unreachable hosts as work for the next run, unless the command skips them for good.
	for _, h := range p.found.Selection.Hosts {
		switch why := p.found.State.LeftOut(h.Name); {
		case p.Unreachable[h.Name] == nil || p.found.Selection.SkipUnreachable:
		case why != nil:
			r.LeftOut = append(r.LeftOut, why.Error())
		case host.Slow(p.Unreachable[h.Name]):
			r.LeftOut = append(r.LeftOut, diag.FixInline.Join(h.Name+" is slow, and what it lacks is not known", host.SlowFix))
		default:
			r.Unreachable = append(r.Unreachable, h.Name)
		}
	}
	return Result{Report: r, Rollbacks: rollBack(ctx, p, r), LikelyCause: likelyCause(ctx, p, r)}
}

// prepareHost returns the hook that runs before the first change on a host. The hook disables the Puppet agent.
// drover also publishes a Facter fact file on each host. If the plan updates that file, the hook marks it as
// "changing" until the run rewrites it.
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

// readKeys reads the cluster's private keys into found.State.Access.Bundle, for a run that may issue certificates.
// Planning does not need them. They come from CAHolder, a master that has all CA keys. Nothing is read if there is
// no such master yet, or if the command neither configures nor removes hosts.
func readKeys(ctx context.Context, hosts *fleet.Fleet, found assess.Result) error {
	b := found.State.Access.Bundle
	if found.State.CAHolder == "" || b.HasKeys() || !found.Selection.Changes() {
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
	if !maps.EqualFunc(read.Rotations(), b.Rotations(), func(x, y trust.Progress) bool { return x.Number == y.Number && x.Stage == y.Stage }) {
		return fmt.Errorf("the keys on %s are in another stage of their rotation than when it was probed: run this again", found.State.CAHolder)
	}
	*b = *read
	return nil
}
