package resource

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// StartedDir has a file per unit with the digest of the inputs that the unit was last started with.
// The file is written after the start: if a run dies between a change and the restart, the digest
// does not match, and the next run restarts the unit. Until the unit has passed its checks, the file
// begins with begunPrefix.
const StartedDir = "/var/lib/drover/started"

// Unit is a systemd service that must be enabled and running with its current inputs: the files and binaries
// that it reads at startup.
type Unit struct {
	Host     string
	Name     string        // "kubelet.service"
	Inputs   []plan.Item   // a change to one of them restarts the unit
	Needs    []plan.ID     // other resources that must be in place first
	Serial   string        // units with the same Serial are restarted one at a time
	Deadline time.Duration // limit for the start; 0 means one minute
	Ports    []uint16      // ports that it listens on, for diagnosing a failed start
	// Verb is the systemctl command after which a running unit uses its new inputs. Empty means
	// restart.
	Verb string
	// CheckDisruption, if not nil, is called before an existing unit is changed. It returns an error if the
	// cluster cannot tolerate an outage of this unit now.
	CheckDisruption func(ctx context.Context, w Env) error
	// Ready is called before a start and returns a check that is repeated after the start until it
	// succeeds. The check can thus compare the state before and after the start. nil means no
	// check.
	Ready func(ctx context.Context, w Env, a plan.Action) func(context.Context) error
	// Prepare is a script that prepares the host for a start with new inputs. It may stop the unit.
	// It must do nothing when nothing needs to be prepared.
	Prepare host.Code
	// SmokeTest is a script that runs once after each start. It fails with a message if the unit runs
	// but does not work.
	SmokeTest host.Code
	// FormerFiles are the unit's files for the previous versions of its programs, where those differ. They are written
	// if an upgrade is switched back.
	FormerFiles []host.File
	// Pullers are the hosts whose images Ready needs, as in Gate.
	Pullers []string
	// RampUp means that several hosts may be changed at once after the first one succeeded.
	RampUp bool
	// MinUptime is how long a restarted unit must run to count as started. It must be long enough for
	// a program to exit because of invalid settings.
	MinUptime time.Duration
	// Upgraded means that the unit may start with new versions of its programs. If it does not run with them,
	// it is switched back to the previous ones.
	Upgraded bool

	inputs unitInputs // replaces Inputs after WithDigest
}

// unitInputs is the compact form of Unit.Inputs.
type unitInputs struct {
	digest string
	ids    []plan.ID
}

// WithDigest returns the unit with its Inputs reduced to their digest and IDs, which saves time and memory.
func (u Unit) WithDigest() Unit {
	if u.inputs.digest != "" {
		return u
	}
	u.inputs.digest = DigestOf(u.Inputs...)
	for _, i := range u.Inputs {
		u.inputs.ids = append(u.inputs.ids, i.ID)
	}
	u.Inputs, u.inputs.ids = nil, slices.Clip(u.inputs.ids)
	return u
}

// UnitID returns the ID of a unit on a host.
func UnitID(hostname, name string) plan.ID { return plan.NewID(hostname, "unit", name) }

// Item returns the wanted state: active, enabled, and started with the current inputs.
func (u Unit) Item() plan.Item {
	u = u.WithDigest()
	return plan.Item{ID: UnitID(u.Host, u.Name), Needs: u.Needs, Triggers: u.inputs.ids, Serial: u.Serial, Want: plan.State{
		"active": "active", "enabled": "enabled", "inputs": u.inputs.digest,
	}}
}

// Scope returns what must be read from the host for Observe: the unit's state, its file in StartedDir and, in an
// upgrade, the links to the previous versions of its helpers.
func (u Unit) Scope() probe.Scope {
	return probe.Scope{Units: []string{u.Name}, Paths: append(u.helperLinks(), u.startedFile())}
}

func (u Unit) startedFile() string { return under(StartedDir, u.Name+".drover") }

// Observe returns whether the unit is active and enabled, and the digest of the inputs that it was
// started with.
func (u Unit) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(UnitID(u.Host, u.Name))
	if err != nil {
		return nil, err
	}
	have, ok := snap.Units[u.Name]
	if !ok {
		return nil, fmt.Errorf("%s: the state of %s was not read", u.Host, u.Name)
	}
	if have.Load == "not-found" {
		return nil, nil
	}
	active := have.Active
	if active == "reloading" { // the unit runs; this state can last a moment longer than `systemctl reload`
		active = "active"
	}
	s := plan.State{"active": active, "enabled": have.Enabled, "inputs": strings.TrimSpace(snap.Texts[u.startedFile()])}
	switch {
	case have.Reload:
		s["active"] = active + ", but its unit file has changed since"
	case have.Proxy && u.Verb == "": // a reload does not change the environment
		s["active"] = active + ", but with a proxy that is no longer configured"
	case u.unfinished(snap, s["inputs"]):
		s["active"] = active + ", but its upgrade is unfinished"
	case u.Flaw(snap) != "":
		s["active"] = active + ", but " + u.Flaw(snap)
	}
	if s["inputs"] == "" || strings.HasPrefix(s["inputs"], begunPrefix) {
		s["inputs"] = "unknown"
	}
	return s, nil
}

// CanDisrupt returns an error if the cluster cannot tolerate an outage of the unit now.
func (u Unit) CanDisrupt(ctx context.Context, w Env) error {
	if u.CheckDisruption == nil {
		return nil
	}
	if err := u.CheckDisruption(ctx, w); err != nil {
		return &DisruptionError{Host: u.Host, Name: u.Name, Err: err}
	}
	return nil
}

// OutOfService reports whether the unit was stopped or had failed. A unit that is starting may be in
// service by the time it is changed.
func (u Unit) OutOfService(before plan.State) bool {
	is, _, _ := strings.Cut(before["active"], ",")
	return is == "inactive" || is == "failed"
}

// RampsUp reports whether several hosts may be changed at once after the first one succeeded.
func (u Unit) RampsUp() bool { return u.RampUp }

// Down reports whether the unit was not active when it was observed. Unlike OutOfService, that includes a unit that
// systemd keeps restarting.
func (u Unit) Down(before plan.State) bool {
	is, _, _ := strings.Cut(before["active"], ",")
	return is != "active"
}

// Untried reports whether the unit is down and was never started with its wanted inputs.
func (u Unit) Untried(before plan.State) bool {
	return u.Down(before) && before["inputs"] != u.Item().Want["inputs"]
}

// NeverStarted reports whether the unit does not run because no run has started it yet: there is no
// record of a start, and it is not enabled. If its state is unknown, it may have run.
func (u Unit) NeverStarted(snap probe.Snapshot) bool {
	have, told := snap.Units[u.Name]
	_, recorded := snap.Files[u.startedFile()]
	return told && have.Active == "inactive" && have.Enabled != "enabled" && !recorded
}

// DisruptionError is returned for a unit that was not changed, because too few of its replicas on
// other hosts are healthy.
type DisruptionError struct {
	Host, Name string
	Err        error // the missing replicas or other reason, and what to do
}

func (e *DisruptionError) Error() string {
	return fmt.Sprintf("%s on %s was not changed: %v", e.Name, e.Host, e.Err)
}

func (e *DisruptionError) Unwrap() error { return e.Err }

// Apply starts or restarts the unit so that it reads its inputs. If the unit fails during an upgrade, its programs
// are switched back to their previous versions.
func (u Unit) Apply(ctx context.Context, w Env, c plan.Change) error {
	err := u.start(ctx, w, c)
	if err == nil {
		return u.awaitProxyRules(ctx, w, c)
	}
	if !u.mayGoBack(c.Action) || errors.As(err, new(*DisruptionError)) {
		return err
	}
	return u.switchBack(ctx, w, c, err)
}

func (u Unit) limit() time.Duration { return cmp.Or(u.Deadline, time.Minute) }

// start runs the start script, waits until the unit is ready, and records the start in StartedDir.
func (u Unit) start(ctx context.Context, w Env, c plan.Change) error {
	h, err := w.Host(u.Host)
	if err != nil {
		return err
	}
	limit := u.limit()
	// Prepare may stop the unit, so check that the cluster can spare it.
	if u.Prepare != "" && c.Action != plan.Create { // a new unit is not in service yet
		if err := u.CanDisrupt(ctx, w); err != nil {
			return err
		}
	}
	// If an earlier run already restarted the unit, the first pass only waits for it to become ready. If that
	// fails, a second pass restarts it.
	for keep := u.mayBeBegun(w, c); ; keep = false {
		var ready func(context.Context) error
		if u.Ready != nil {
			ready = u.Ready(ctx, w, c.Action)
		}
		if u.Ready != nil && ready == nil { // it cannot be checked whether an earlier start has succeeded
			keep = false
		}
		res, err := w.RunLast(ctx, h, u.startScript(c, keep), limit)
		printed := strings.TrimSpace(string(res.Stdout))
		if err != nil || printed == startRecorded {
			return err
		}
		w.DiscardProbe() // the host changes further, so the state read along with the script becomes outdated
		patience := limit
		if printed == startKept { // started by an earlier run: wait less, to leave time for a restart
			patience = limit / keptShare
		}
		err = u.waitUntilUp(ctx, w, h, c.Action, ready, patience)
		if err == nil {
			break
		}
		if printed != startKept || ctx.Err() != nil || host.Lost(err) {
			return err
		}
		if err := u.CanDisrupt(ctx, w); err != nil { // other replicas may have failed during the wait
			return err
		}
	}
	// The upgrade has worked. Delete the links to the previous versions before recording the start, so that a
	// recorded start never leaves any.
	if u.mayGoBack(c.Action) {
		if err := u.keep(ctx, w); err != nil {
			return err
		}
	}
	// Written last, so that only a successful start is recorded.
	return w.WriteLast(ctx, h, host.File{
		Path: u.startedFile(), Content: []byte(u.Item().Want["inputs"] + "\n"), FileMeta: host.FileMeta{Mode: 0o644},
	})
}

// keptShare divides the readiness timeout of a unit that an earlier run has already started.
const keptShare = 4

//go:embed start.sh
var startScript host.Code

// startScript returns the script that starts or restarts the unit. If keep is set, the script does not restart
// a unit that an earlier run started with the wanted inputs.
func (u Unit) startScript(c plan.Change, keep bool) host.Code {
	verb := cmp.Or(u.Verb, "restart")
	if strings.HasPrefix(c.Before["active"], "activating") { // a reload would join a start that waits for a former address
		verb = "restart"
	}
	begun := ""
	if u.notesBegun(c) {
		begun = begunPrefix
	}
	return host.Header("start", [][2]string{
		{"unit", u.Name}, {"verb", verb}, {"record", u.startedFile()}, {"inputs", u.Item().Want["inputs"]},
		{"checked_later", host.Flag(u.checkedLater(c.Action))}, {"begun", begun}, {"keep", host.Flag(keep)},
		{"prepare", string(u.Prepare)}, {"smoke_test", string(u.SmokeTest)},
	}...) + startScript
}

// startRecorded is the output of a start script that has already recorded the start.
const startRecorded = "noted"

// checkedLater reports whether the unit is checked after the start script.
func (u Unit) checkedLater(a plan.Action) bool { return u.Ready != nil || u.minUptime(a) > 0 }

// queryInterval is the interval between queries of systemd. They are commands on the host and cost more
// than the requests of a readiness check.
const queryInterval = time.Second

// minUptime returns how long the unit must run after a change. It is 0 for a new unit, to not delay
// dependents.
func (u Unit) minUptime(a plan.Action) time.Duration {
	switch {
	case a == plan.Create:
		return 0
	case u.mayGoBack(a):
		return max(u.MinUptime, upgradedUptime)
	}
	return u.MinUptime
}

// waitUntilUp waits until the unit is active and ready.
func (u Unit) waitUntilUp(ctx context.Context, w Env, h host.Reader, a plan.Action, ready func(context.Context) error, limit time.Duration) error {
	looked := time.Now() // the start script has just queried systemd
	if ready == nil {
		looked = time.Time{}
	}
	steady := u.minUptime(a) == 0 // true once the unit has run for its minimum uptime
	return wait.For(ctx, wait.Condition{
		What: u.Name + " on " + u.Host, Limit: limit, Every: 200 * time.Millisecond, Advanced: w.Pulling(u.Pullers...),
		Check: func(ctx context.Context) error {
			if ready == nil || time.Since(looked) >= queryInterval {
				if err := u.active(ctx, h); err != nil {
					if !steady { // a unit that keeps crashing may never be active when it is queried
						if _, why := u.uptime(ctx, h); why != nil {
							return why
						}
					}
					return err
				}
				looked = time.Now()
			}
			if ready != nil {
				if err := ready(ctx); err != nil {
					return err
				}
			}
			if !steady {
				if err := u.checkUptime(ctx, h, u.minUptime(a)); err != nil {
					return err
				}
				steady = true
			}
			return nil
		},
	}, w.Waiting)
}

// Evidence returns what the host logged about the unit.
func (u Unit) Evidence(ctx context.Context, w Env) string {
	h, err := w.Host(u.Host)
	if err != nil {
		return ""
	}
	text, cause := diagnostics.UnitAndCause(ctx, h, u.Name, u.Ports...)
	return knownCause(ctx, w, u.Host, cause) + text
}
