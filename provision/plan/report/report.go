package report

import (
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/plan"
)

// This file defines what a drover run reports: events while it runs, and the outcome of each change at its end.

// Kind is the type of an event.
type Kind string

// The events of a change.
const (
	Started Kind = "started"
	Waiting Kind = "waiting" // Text says for what, and its last state
	Done    Kind = "done"
	Failed  Kind = "failed"  // Err says why
	Skipped Kind = "skipped" // something it needs failed, or the run was stopped
	Left    Kind = "left"    // deferred: changing it now would interrupt service; Err says why
	Cut     Kind = "cut"     // in progress when the run was stopped; its result is unknown
)

// The events of an activity on a host. Text names the activity; "look" stands for reading the host's state.
const (
	HostStarted Kind = "host-started"
	HostDone    Kind = "host-done"
	HostFailed  Kind = "host-failed" // Err says why
)

// The events that belong to the run.
const (
	Stopping Kind = "stopping" // no more changes start; Text lists those in progress
	Note     Kind = "note"
	Warning  Kind = "warning"
	Error    Kind = "error"    // why the command failed
	Question Kind = "question" // what the operator is asked
)

// Event is something that happened during a run.
type Event struct {
	Time   time.Time
	Kind   Kind
	Host   string  // set if there is no ID
	ID     plan.ID // set for the events of a change
	Action plan.Action
	Text   string
	Err    error
	Took   time.Duration // set if the event ends a change or an activity
}

// On returns the host that an event is about, or "".
func (e Event) On() string {
	if e.ID != "" {
		return e.ID.Host()
	}
	return e.Host
}

// Sink receives events, from many goroutines at once.
type Sink interface{ Event(Event) }

// Command records a finished command on a host. It contains no secrets: of stdin, only the size is kept.
type Command struct {
	Host           string
	Text           string // the command, formatted as in error messages
	Start          time.Time
	Took           time.Duration
	Exit           int
	Err            error // why there is no exit code
	Sent, Received int64 // bytes of stdin, and of both outputs
}

// Outcome is how one change ended.
type Outcome struct {
	Change plan.Change
	Kind   Kind // Done, Failed, Skipped, Left or Cut
	Err    error
	Took   time.Duration
}

// Report is how a run ended: one outcome for each change that was pending, in
// the plan's order.
type Report struct {
	Outcomes []Outcome
	// ByHand has the state of the BGP sessions of manually configured BIG-IPs at the end of the run, with the
	// commands that the operator must still enter there.
	ByHand []plan.ByHand
	// Unreachable names hosts of the inventory. They were not changed, and their state is unknown.
	Unreachable []string
	// LeftOut says of each host that answered and was not changed why that is, with the fix.
	LeftOut []string
	Took    time.Duration
	// Stopped is why the run was stopped early, or nil if it ran to its end.
	Stopped error
}

// Failed returns the outcomes that are not Done.
func (r Report) Failed() []Outcome {
	var out []Outcome
	for _, o := range r.Outcomes {
		if o.Kind != Done {
			out = append(out, o)
		}
	}
	return out
}

// Visit runs an activity on a host and sends its start and end to the sink, which may be nil.
func Visit(sink Sink, now func() time.Time, host, what string, do func() error) error {
	if sink == nil {
		return do()
	}
	began := now()
	sink.Event(Event{Time: began, Kind: HostStarted, Host: host, Text: what})
	err := do()
	ended, kind := now(), HostDone
	if err != nil {
		kind = HostFailed
	}
	sink.Event(Event{Time: ended, Kind: kind, Host: host, Text: what, Err: err, Took: ended.Sub(began)})
	return err
}

// StoppedWait is the error of a wait that was still going on when the run was stopped.
type StoppedWait struct {
	What   string // completes "waiting for"
	Waited time.Duration
	Last   error // why the condition was not met
	Cause  error // why the run was stopped
}

func (e *StoppedWait) Error() string {
	return fmt.Sprintf("stopped waiting for %s after %s (%v): %v", e.What, e.Waited.Round(time.Second), e.Last, e.Cause)
}

func (e *StoppedWait) Unwrap() error { return e.Cause }
