package fleet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan/report"
)

// PuppetAgents disables the Puppet agent of each host while drover changes that host, so that the two do not work
// on it at the same time.
type PuppetAgents struct {
	fleet *Fleet
	lease *lock.Lease // this run's hold on the cluster-wide lock
	hold  puppet.Hold // how agents are disabled: in the name of which run, and for how long
	sink  report.Sink

	mu       sync.Mutex
	disabled map[string]puppet.Agent // by host
}

// PuppetAgents returns the controller of the hosts' Puppet agents for the run that holds the lease.
func (f *Fleet) PuppetAgents(lease *lock.Lease, sink report.Sink) *PuppetAgents {
	run := lease.Claim
	return &PuppetAgents{fleet: f, lease: lease, sink: sink, disabled: map[string]puppet.Agent{}, hold: puppet.Hold{
		Run:    puppet.Run{ID: run.Run, Owner: run.Owner, What: run.Reason, Since: f.opts.Now()},
		Caller: puppet.Self("/proc"),
		Wait:   f.cluster.Puppet.Wait.Duration(), For: f.cluster.Puppet.Hold.Duration(),
	}}
}

// Disable disables a host's agent and waits for a Puppet run in progress to end; waiting receives progress
// messages. It does nothing if the host has no agent or no connection, or if the inventory turns this off.
func (p *PuppetAgents) Disable(ctx context.Context, name string, waiting func(string)) error {
	f := p.fleet
	a := f.agent(name)
	if a.Program == "" || !f.Connected(name) || !f.cluster.Puppet.Disable {
		return nil
	}
	w, err := f.Writer(name, p.lease)
	if err != nil {
		return err
	}
	hold := p.hold
	hold.Waiting, hold.Say = waiting, func(text string) { p.emit(report.Note, text) }
	a, err = hold.Take(ctx, w, a)
	if a.Lock != "" { // this run has disabled the agent, even if err is set
		p.mu.Lock()
		p.disabled[name] = a
		p.mu.Unlock()
	}
	if err != nil {
		return fmt.Errorf("%w (puppet { disable = false } makes drover ignore the agents)", err)
	}
	return nil
}

// enableLimit is the timeout for enabling an agent.
const enableLimit = 20 * time.Second

// Enable re-enables a host's agent if this run disabled it. Unlike other writes, it works even after the run has
// lost the cluster-wide lock. That is safe because the agent's own lock file names the run that disabled it.
func (p *PuppetAgents) Enable(ctx context.Context, name string) {
	p.mu.Lock()
	a, disabled := p.disabled[name]
	delete(p.disabled, name)
	p.mu.Unlock()
	if !disabled {
		return
	}
	ctx, cancel := wait.WithTimeout(ctx, enableLimit)
	defer cancel()
	// Claims returns a connection whose commands do not require the cluster-wide lock.
	if err := puppet.Release(ctx, p.fleet.Claims(name), a, p.hold.Run.ID); err != nil {
		p.emit(report.Warning, fmt.Sprintf("Puppet's agent on %s may stay disabled: %v; "+
			"it is enabled by the next run of drover, or by the host itself %s after it was disabled", name, err, p.hold.For))
	}
}

func (p *PuppetAgents) emit(kind report.Kind, text string) {
	p.sink.Event(report.Event{Time: p.fleet.opts.Now(), Kind: kind, Text: text})
}

// agent returns what is known about a host's agent.
func (f *Fleet) agent(name string) puppet.Agent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.agents[name]
}

// KnowAgent records the Puppet agent that was found on a host. If the new record holds nothing but the Program
// that is already cached, the cached record is kept, because it may have more details.
func (f *Fleet) KnowAgent(name string, a puppet.Agent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if a != (puppet.Agent{Program: f.agents[name].Program}) {
		f.agents[name] = a
	}
}
