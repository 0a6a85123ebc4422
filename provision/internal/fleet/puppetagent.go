package fleet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/lock"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/report"
)

// PuppetAgents are the Puppet agents of the hosts that a run changes. Each is disabled while
// its host is changed.
type PuppetAgents struct {
	fleet *Fleet
	held  *lock.Lease
	hold  puppet.Hold
	sink  report.Sink

	mu       sync.Mutex
	disabled map[string]puppet.Agent // by host
}

// PuppetAgents are those that the run with the fleet's lock disables.
func (f *Fleet) PuppetAgents(held *lock.Lease, sink report.Sink) *PuppetAgents {
	run := held.Claim
	return &PuppetAgents{fleet: f, held: held, sink: sink, disabled: map[string]puppet.Agent{}, hold: puppet.Hold{
		Run:    puppet.Run{ID: run.Run, Owner: run.Owner, What: run.Reason, Since: f.opts.Now()},
		Caller: puppet.Self("/proc"),
		Wait:   f.cluster.Puppet.Wait.Duration(), For: f.cluster.Puppet.Hold.Duration(),
	}}
}

// Disable keeps a host's agent from running, when there is one. Where there is none, as a look
// at the host has told, it asks the host nothing.
func (p *PuppetAgents) Disable(ctx context.Context, name string, waiting func(string)) error {
	f := p.fleet
	a := f.agent(name)
	if a.Program == "" || !f.Connected(name) || !f.cluster.Puppet.Disable {
		return nil
	}
	w, err := f.Writer(name, p.held)
	if err != nil {
		return err
	}
	hold := p.hold
	hold.Waiting, hold.Say = waiting, func(text string) { p.tell(report.Note, text) }
	a, err = hold.Take(ctx, w, a)
	if a.Lock != "" {
		p.mu.Lock()
		p.disabled[name] = a
		p.mu.Unlock()
	}
	if err != nil {
		return fmt.Errorf("%w (puppet { disable = false } has drover look at no agent)", err)
	}
	return nil
}

// enableLimit bounds the way to a host whose agent is to be enabled.
const enableLimit = 20 * time.Second

// Enable enables a host's agent, if this run has disabled it. It is not under the fleet's
// lock, so that it works when that is lost as well: another run has a reason of its own.
func (p *PuppetAgents) Enable(ctx context.Context, name string) {
	p.mu.Lock()
	a, disabled := p.disabled[name]
	delete(p.disabled, name)
	p.mu.Unlock()
	if !disabled {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, enableLimit)
	defer cancel()
	if err := puppet.Release(ctx, p.fleet.Claims(name), a, p.hold.Run.ID); err != nil {
		p.tell(report.Warning, fmt.Sprintf("Puppet's agent on %s may stay disabled: %v; "+
			"it is enabled by the next run of drover, or by the host itself %s after it was disabled", name, err, p.hold.For))
	}
}

func (p *PuppetAgents) tell(kind report.Kind, text string) {
	p.sink.Event(report.Event{Time: p.fleet.opts.Now(), Kind: kind, Text: text})
}

// agent is what is known of a host's agent.
func (f *Fleet) agent(name string) puppet.Agent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.agents[name]
}

// KnowAgent notes what a look at a host has told of its agent. One that names only the program
// takes nothing back that was known of that.
func (f *Fleet) KnowAgent(name string, a puppet.Agent) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if a != (puppet.Agent{Program: f.agents[name].Program}) {
		f.agents[name] = a
	}
}
