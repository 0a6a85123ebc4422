package puppet

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

var (
	//go:embed hold.sh
	holdScript host.Code
	//go:embed release.sh
	releaseScript host.Code
)

// Hold keeps a host's Puppet agent disabled while drover changes the host.
type Hold struct {
	Run    Run    // the drover run, which is named in the agent's disable message
	Caller Caller // drover's ancestor processes, to detect that the agent started drover
	// Wait is how long to wait for a running agent to finish. For is the delay after which a timer on the host
	// re-enables the agent, in case drover is killed.
	Wait, For time.Duration
	// Waiting receives progress messages during the wait. Say receives notices for the user.
	Waiting, Say func(string)
}

// pollInterval is the interval of the checks whether an agent has finished.
const pollInterval = 2 * time.Second

// Take disables a host's agent and waits until it is not running. Pass the returned Agent to Release, even
// after an error. It is the zero value if Take disabled nothing, because the agent was already disabled
// outside drover or is an ancestor of this process.
func (o Hold) Take(ctx context.Context, w host.Writer, a Agent) (Agent, error) {
	l, err := Query(ctx, w, a, false)
	if err != nil {
		return Agent{}, err
	}
	a = l.Agent
	if o.Caller.Is(l.State) {
		o.Say("Puppet's agent on " + w.Name() + " started this run, so drover neither waits for it nor disables it")
		return Agent{}, nil
	}
	// RunOf returns "" for a disable message that drover did not write.
	if l.Disabled && RunOf(l.Reason) == "" {
		o.Say(fmt.Sprintf("Puppet's agent on %s was disabled by others, and stays disabled: %q", w.Name(), l.Reason))
		return Agent{}, o.waitUntilIdle(ctx, w, a, l.State)
	}
	if l, err = o.disable(ctx, w, a); err != nil {
		return a, err
	}
	if RunOf(l.Reason) != o.Run.ID { // it was disabled by others in the meantime
		o.Say(fmt.Sprintf("Puppet's agent on %s was disabled by others, and stays disabled: %q", w.Name(), l.Reason))
	}
	if l.WithoutTimer {
		o.Say(fmt.Sprintf("Puppet's agent on %s was disabled without a timer: if this run is killed, only the next run of drover enables it again", w.Name()))
	}
	return a, o.waitUntilIdle(ctx, w, a, l.State)
}

// disable disables the agent, unless it is disabled already.
func (o Hold) disable(ctx context.Context, w host.Writer, a Agent) (Status, error) {
	script := host.Header("puppet hold", [][2]string{
		{"marker", marker}, {"lock", a.RunLock}, {"disabled", a.Lock},
		{"run", o.Run.ID}, {"since", o.Run.Since.UTC().Format(time.RFC3339)}, {"message", o.Run.Reason()},
		{"note", NotePath}, {"unit", UnitPrefix}, {"seconds", strconv.Itoa(int(o.For.Seconds()))}, {"release", string(releaseScript)},
	}...) + stateScript + holdScript
	res, err := w.Run(ctx, host.Script{Text: host.Whole(script), Limit: queryLimit}.Cmd())
	if err != nil {
		return Status{}, fmt.Errorf("disabling Puppet's agent: %w", err)
	}
	l, err := a.parse(res)
	if err == nil && !l.Disabled {
		err = errors.New("the agent is not disabled")
	}
	if err != nil {
		return l, fmt.Errorf("%s: disabling Puppet's agent: %w", w.Name(), err)
	}
	return l, nil
}

// BusyError is returned for an agent that did not finish in time.
type BusyError struct {
	Host string
	Err  error
}

func (e *BusyError) Error() string {
	return diag.FixBelow.Join(fmt.Sprintf("%s: Puppet's agent is running, so nothing was changed: %v", e.Host, e.Err),
		"check what delays it (`puppet agent` on the host, its log), or let drover wait longer: puppet { wait = \"30m\" }")
}

func (e *BusyError) Unwrap() error { return e.Err }

// waitUntilIdle waits until the agent is not running.
func (o Hold) waitUntilIdle(ctx context.Context, h host.Reader, a Agent, now State) error {
	if !now.Running() {
		return nil
	}
	running := errors.New("is running")
	err := wait.For(ctx, wait.Condition{
		What: "Puppet's agent on " + h.Name() + " to end its run", Limit: o.Wait, Given: true, Every: pollInterval,
		Check: func(ctx context.Context) error {
			l, err := Query(ctx, h, a, false)
			if err != nil {
				return err
			}
			if l.Running() && !o.Caller.Is(l.State) {
				return fmt.Errorf("the Puppet agent on %s %w (pid %d)", h.Name(), running, l.PID)
			}
			return nil
		},
	}, o.Waiting)
	var late *wait.TimeoutError
	if errors.As(err, &late) && (errors.Is(late.Last, running) || errors.Is(late.Last, context.DeadlineExceeded)) { // else it could not be asked
		return &BusyError{Host: h.Name(), Err: err}
	}
	return err
}

// UnfencedRunner runs a command without fencing (the check that no newer drover run has taken over the cluster
// lock) and without waiting for other commands. That is safe for Release, which only removes what its own run
// created.
type UnfencedRunner interface {
	Name() string
	RunUnfenced(ctx context.Context, c host.Cmd) (host.Result, error)
}

// Release enables an agent that the given run has disabled. Agents that were disabled by others
// stay disabled.
func Release(ctx context.Context, c UnfencedRunner, a Agent, run string) error {
	res, err := c.RunUnfenced(ctx, host.Shell("drover-puppet-release", releaseScript, a.Lock, run, NotePath))
	if err == nil && res.Exit != 0 {
		err = fmt.Errorf("%s: enabling Puppet's agent: %w", c.Name(), res.Err())
	}
	return err
}
