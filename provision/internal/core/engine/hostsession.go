package engine

import (
	"context"
	"sync/atomic"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// hostSession tracks the changes of one host, so that the hook Engine.Enter is called once before the first change,
// and Engine.Leave once after the last. drover uses them to disable and re-enable the Puppet agent.
type hostSession struct {
	remaining atomic.Int32  // changes that have not ended
	entered   atomic.Bool   // Enter has been called
	entering  chan struct{} // closed once err holds the result of Enter
	err       error
}

// countChange adds a change to its host's session. Changes that only wait for a condition are left out, because
// they would delay Leave.
func (r *run) countChange(id plan.ID) {
	if id.Host() == plan.ClusterHost || r.onlyWaits(id) {
		return
	}
	v := r.sessions[id.Host()]
	if v == nil {
		v = &hostSession{entering: make(chan struct{})}
		r.sessions[id.Host()] = v
	}
	v.remaining.Add(1)
}

// session returns the hostSession that a change belongs to, or nil.
func (r *run) session(id plan.ID) *hostSession {
	if r.onlyWaits(id) {
		return nil
	}
	return r.sessions[id.Host()]
}

// enterHost calls Enter for the first change of a host; the host's other changes wait for the result. Stopping
// the run cancels Enter immediately, because nothing has been changed on the host yet.
func (r *run) enterHost(c plan.Change) error {
	v := r.session(c.ID)
	if v == nil || r.Enter == nil {
		return nil
	}
	if v.entered.CompareAndSwap(false, true) {
		v.err = r.Enter(r.ctx, c.ID.Host(), func(text string) {
			r.emit(report.Event{Kind: report.Waiting, ID: c.ID, Action: c.Action, Text: text})
		})
		close(v.entering)
	}
	<-v.entering
	return v.err
}

// leaveHost calls Leave after the last change of a host, also when the run was stopped.
func (r *run) leaveHost(id plan.ID) {
	v := r.session(id)
	if v != nil && v.remaining.Add(-1) == 0 && v.entered.Load() && r.Leave != nil {
		r.Leave(context.WithoutCancel(r.ctx), id.Host())
	}
}
