package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Test says what to test.
type Test struct {
	// Cluster names the objects of the test. A run first removes those that an earlier one of that cluster has left.
	Cluster string
	// Device and Units are the BIG-IP and the ways to its units. Without Units, load balancing is not tested.
	Device lbconfig.Device
	Units  []icontrol.Config
	// Shell returns the BIG-IP's shell, and Peering is the cluster's with it. With a nil Shell, BGP is not tested.
	Shell   func() (host.Writer, error)
	Peering bgp.Peering
	// Save allows a save and a sync, which carry the pending changes of others along. BGP allows changes of BGP.
	Save, BGP bool
	// OnlyRead leaves out all steps that write.
	OnlyRead bool
	// Done, if not nil, gets each result as it comes.
	Done func(Result)
}

// Outcome is how a step has gone.
type Outcome string

// The outcomes.
const (
	OK       Outcome = "ok"
	Warning  Outcome = "warning" // drover still works
	Deviates Outcome = "deviates"
	Denied   Outcome = "denied"
	Skipped  Outcome = "skipped"
)

// Result is that of one step.
type Result struct {
	Step    string
	Outcome Outcome
	Text    string // what was seen; may be empty
	Took    time.Duration
	Err     error // set for Deviates and Denied
}

// Report is the result of a test.
type Report struct {
	Results []Result
	// Record is the requests and answers as JSON, without secrets, names, addresses and the objects of others.
	Record []byte
}

// Failed returns the results that drover cannot work with.
func (r Report) Failed() (failed []Result) {
	for _, one := range r.Results {
		if one.Err != nil {
			failed = append(failed, one)
		}
	}
	return failed
}

const (
	stepLimit = time.Minute
	waitLimit = 10 * time.Second // for a monitor or a sync
)

// warning and skipped are the errors by which a step has those outcomes.
type (
	warning string
	skipped string
)

func (w warning) Error() string { return string(w) }
func (s skipped) Error() string { return string(s) }

func warn(format string, args ...any) error { return warning(fmt.Sprintf(format, args...)) }

// run is a test under way.
type run struct {
	Test
	clients  []*icontrol.Client
	unit     *icontrol.Client // the active one
	balancer *ltm.Balancer
	recorder recorder
	has      map[need]bool
	said     string // by the step that runs

	service ltm.Service // as it is wanted now
	state   ltm.State   // as it was last read
}

func (r *run) say(format string, args ...any) { r.said = fmt.Sprintf(format, args...) }

func (r *run) id() string { return "selftest-" + r.Cluster }

// Run takes all steps, also after one has failed. When ctx ends, it only removes what it has made. Its error means that
// the settings of a unit are malformed.
func (t Test) Run(ctx context.Context) (Report, error) {
	r := &run{Test: t, has: map[need]bool{api: len(t.Units) > 0, shell: t.Shell != nil, saveFlag: t.Save, bgpFlag: t.BGP}}
	r.recorder = recorder{prefix: ltm.Prefix(r.id()), seen: map[string]bool{}}
	for _, config := range t.Units {
		config.Trace = r.recorder.add
		client, err := icontrol.New(config)
		if err != nil {
			return Report{}, fmt.Errorf("%s: %w", t.Device.Name, err)
		}
		defer client.Close(context.WithoutCancel(ctx))
		r.clients = append(r.clients, client)
	}
	r.balancer = ltm.New(r.clients, t.Device.Partition, r.id(), ltm.Options{Hold: time.Nanosecond, DrainTimeout: time.Nanosecond})
	var report Report
	for _, s := range steps() {
		if s.writes && t.OnlyRead || ctx.Err() != nil && !s.cleans {
			continue
		}
		result := r.take(ctx, s)
		if report.Results = append(report.Results, result); t.Done != nil {
			t.Done(result)
		}
	}
	report.Record = r.recorder.text(t, report.Results)
	return report, nil
}

// take runs a step, if it has what it needs.
func (r *run) take(ctx context.Context, s step) Result {
	result := Result{Step: s.name, Outcome: OK}
	for _, n := range s.needs {
		if !r.has[n] {
			result.Outcome, result.Text = Skipped, string(n)
			return result
		}
	}
	if s.cleans {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := wait.WithTimeout(ctx, stepLimit)
	defer cancel()
	r.said, r.recorder.step = "", s.name
	began := time.Now()
	err := s.run(r, ctx)
	result.Text, result.Took = r.said, time.Since(began)
	switch {
	case err == nil:
	case errors.As(err, new(warning)):
		result.Outcome = Warning
	case errors.As(err, new(skipped)):
		result.Outcome = Skipped
	case errors.Is(err, icontrol.ErrDenied), errors.Is(err, icontrol.ErrLogin):
		result.Outcome, result.Err = Denied, err
	default:
		result.Outcome, result.Err = Deviates, err
	}
	if err != nil {
		result.Text = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if s.gives != "" {
		r.has[s.gives] = result.Outcome == OK || result.Outcome == Warning
	}
	return result
}
