package lock

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/host"
)

//go:embed lock.sh
var script string

// DefaultTTL is how long a claim is good when nobody says otherwise: longer than masters
// that come up, with a busy disk, let anybody wait.
const DefaultTTL = 2 * time.Minute

// callLimit bounds one call of one master.
const callLimit = 10 * time.Second

// Conn is a way to a master. RunUnfenced runs a command beside all others: it does not
// wait until there is a place for one more.
type Conn interface {
	Name() string
	RunUnfenced(ctx context.Context, c host.Cmd) (host.Result, error)
}

// Quorum says who decides: more than half of the masters that the inventory
// declares, and more than half of those that are masters now. Two inventories of one
// cluster need not declare the same.
type Quorum struct{ Declared, Actual []string }

// Majority reports whether those who agree are enough.
func (e Quorum) Majority(agree func(master string) bool) bool {
	for _, all := range [][]string{e.Declared, e.Actual} {
		n := 0
		for _, name := range all {
			if agree(name) {
				n++
			}
		}
		if len(all) > 0 && 2*n <= len(all) {
			return false
		}
	}
	return true
}

// Fleet is where the lock is.
type Fleet struct {
	Masters []Conn // that were reached, in an order that is everybody's
	Quorum
	TTL time.Duration // 0 is Lease
	Dir string        // "" is Dir
	// Unreachable are errors of masters that were not reached.
	Unreachable []error

	clock  clock
	atOnce int // how many masters are asked at the same time; 0: all
}

// clock is how time passes; a test has it pass by hand.
type clock struct {
	now   func() time.Time
	pause func(context.Context, time.Duration) error
}

func (f Fleet) filled() Fleet {
	if f.TTL == 0 {
		f.TTL = DefaultTTL
	}
	if f.Dir == "" {
		f.Dir = Dir
	}
	if f.clock.now == nil {
		f.clock = clock{time.Now, pause}
	}
	if f.atOnce == 0 {
		f.atOnce = -1
	}
	return f
}

// call is one call of the script.
type call struct {
	verb  string
	epoch uint64
	over  []string // runs whose claims count for nothing; "" is one that was lost
	claim Claim
}

func (f Fleet) command(c call) host.Cmd {
	over := make([]string, len(c.over))
	for i, run := range c.over {
		over[i] = cmp.Or(run, "?")
	}
	return host.Cmd{Limit: callLimit, Argv: []string{
		"sh", "-c", script, "drover-lock", c.verb, f.Dir, strconv.FormatUint(c.epoch, 10), c.claim.Run,
		strconv.Itoa(int(f.TTL / time.Second)), strings.Join(over, ","), c.claim.text(), "/proc",
	}}
}

func (f Fleet) ask(ctx context.Context, m Conn, c call) (answer, error) {
	res, err := m.RunUnfenced(ctx, f.command(c))
	if err != nil {
		return answer{}, err
	}
	if res.Exit != 0 {
		return answer{}, &host.ExitError{Host: m.Name(), Cmd: "drover-lock " + c.verb, Exit: res.Exit, Stderr: string(res.Stderr)}
	}
	a, err := read(string(res.Stdout))
	if err != nil {
		return answer{}, fmt.Errorf("%s: the fleet's lock: %w", m.Name(), err)
	}
	return a, nil
}

// reply is what came of a call.
type reply struct {
	conn Conn
	answer
	err error
}

// askAll asks masters at once.
func (f Fleet) askAll(ctx context.Context, masters []Conn, c call) []reply {
	out := make([]reply, len(masters))
	var g errgroup.Group
	g.SetLimit(f.atOnce)
	for i, m := range masters {
		g.Go(func() error {
			a, err := f.ask(ctx, m, c)
			out[i] = reply{m, a, err}
			return nil
		})
	}
	_ = g.Wait() // each has its own
	return out
}

// State is the lock as the masters have it.
type State struct {
	// Held is whether somebody's claim is good on more than half of the masters.
	Held  bool
	Entry Entry // of the highest epoch that counts; zero when there never was any
	// Runs are those that have a good claim on any master; "" is one that was lost.
	Runs []string
	// Masters are what each says of the claim of the highest epoch that it has.
	Masters map[string]Entry
	// Failed are masters that were reached and did not answer, and why.
	Failed map[string]error
}

// Observation is what a request for the lock has to know of it: the highest epoch that was.
func (s State) Observation() Observation {
	seen := Observation{Epoch: s.Entry.Epoch}
	for _, e := range s.Masters {
		seen.Epoch = max(seen.Epoch, e.Epoch)
	}
	return seen
}

// Show looks at the lock and changes nothing.
func (f Fleet) Show(ctx context.Context) State {
	f = f.filled()
	return f.state(f.askAll(ctx, f.Masters, call{verb: "show"}))
}

func (f Fleet) state(replies []reply) State {
	s := State{Masters: map[string]Entry{}, Failed: map[string]error{}}
	runs := map[string][]string{} // whose claim is good, where
	for _, r := range replies {
		if r.err != nil {
			s.Failed[r.conn.Name()] = r.err
			continue
		}
		top := highest(r.entries)
		s.Masters[r.conn.Name()] = top
		for _, e := range r.entries {
			if !e.Free() {
				runs[e.Run] = append(runs[e.Run], r.conn.Name())
			}
		}
		if top.Epoch >= s.Entry.Epoch {
			s.Entry = top
		}
	}
	s.Runs = slices.Sorted(maps.Keys(runs))
	for run, where := range runs {
		if f.Majority(func(m string) bool { return slices.Contains(where, m) }) {
			s.Held, s.Entry = true, f.longest(replies, run)
		}
	}
	return s
}

// longest is a run's claim with the longest lease that any master gives it.
func (f Fleet) longest(replies []reply, run string) (top Entry) {
	for _, r := range replies {
		for _, e := range r.entries {
			if e.Run == run && e.Left >= top.Left {
				top = e
			}
		}
	}
	return top
}

// Observation is what claims an earlier look came upon.
type Observation struct {
	Epoch uint64 // the highest
	Held  bool   // it had not been given back
}

// Observe makes it of the texts of a look's files, of all masters.
func Observe(texts ...map[string]string) (s Observation) {
	for _, files := range texts {
		for name, text := range files {
			if !strings.HasPrefix(name, Dir+"/") {
				continue
			}
			e, ok := Parse(name, text)
			switch {
			case !ok:
			case e.Epoch > s.Epoch:
				s = Observation{e.Epoch, !e.Released}
			case e.Epoch == s.Epoch:
				s.Held = s.Held && !e.Released // given back on one is given back
			}
		}
	}
	return s
}
