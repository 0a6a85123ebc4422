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
	"github.com/droverctl/drover/provision/internal/wait"
)

//go:embed lock.sh
var script host.Code

// DefaultTTL is the default lifetime of a claim, the file on a master by which a drover run requests the
// lock. It exceeds the delays of a master whose disk is busy during bootstrap.
const DefaultTTL = 2 * time.Minute

// callLimit is the timeout of one call to a master.
const callLimit = 10 * time.Second

// Conn is an SSH connection to a master. RunUnfenced runs a command without checking that this run holds the lock. It
// must not wait for a free SSH session, so that other commands cannot delay a renewal.
type Conn interface {
	Name() string
	RunUnfenced(ctx context.Context, c host.Cmd) (host.Result, error)
}

// Quorum defines the majority that the lock needs: more than half of the masters that the inventory declares, and more than half
// of the actual masters. Both are needed because two inventories of one cluster may declare different masters.
type Quorum struct{ Declared, Actual []string }

// Majority reports whether the masters that agree form a quorum.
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

// Fleet is a client of the distributed lock that lets only one drover run at a time change a cluster. The
// run with claims on a majority of the masters holds the lock. Each claim has an epoch, a number that
// increases with every new holder.
type Fleet struct {
	Masters []Conn // the reachable masters, in the same order for every run
	Quorum
	TTL time.Duration // defaults to DefaultTTL
	Dir string        // directory of the claim files on a master; defaults to the constant Dir
	// Unreachable holds the connection errors of the masters that are missing from Masters.
	Unreachable []error

	clock       clock
	parallelism int // how many masters are asked at the same time; 0: all
}

// clock lets tests control time.
type clock struct {
	now   func() time.Time
	pause func(context.Context, time.Duration) error
}

func (f Fleet) withDefaults() Fleet {
	if f.TTL == 0 {
		f.TTL = DefaultTTL
	}
	if f.Dir == "" {
		f.Dir = Dir
	}
	if f.clock.now == nil {
		f.clock = clock{time.Now, wait.Sleep}
	}
	if f.parallelism == 0 {
		f.parallelism = -1
	}
	return f
}

// call holds the arguments of one invocation of lock.sh.
type call struct {
	verb     string // "show", "take", "renew", "withdraw" or "release"
	epoch    uint64
	override []string // runs whose claims are ignored; "" stands for an unreadable claim
	claim    Claim
}

func (f Fleet) command(c call) host.Cmd {
	override := make([]string, len(c.override))
	for i, run := range c.override {
		override[i] = cmp.Or(run, "?")
	}
	return host.Shell("drover-lock", script, c.verb, f.Dir, strconv.FormatUint(c.epoch, 10), c.claim.Run,
		strconv.Itoa(int(f.TTL/time.Second)), strings.Join(override, ","), c.claim.text(), "/proc").Within(callLimit)
}

// ask runs lock.sh on one master.
func (f Fleet) ask(ctx context.Context, m Conn, c call) (answer, error) {
	res, err := m.RunUnfenced(ctx, f.command(c))
	if err != nil {
		return answer{}, err
	}
	if res.Exit != 0 {
		return answer{}, &host.ExitError{Host: m.Name(), Cmd: "drover-lock " + c.verb, Exit: res.Exit, Stderr: string(res.Stderr)}
	}
	a, err := parseAnswer(string(res.Stdout))
	if err != nil {
		return answer{}, fmt.Errorf("%s: the fleet's lock: %w", m.Name(), err)
	}
	return a, nil
}

// reply is a master's answer to a call, or the error.
type reply struct {
	conn Conn
	answer
	err error
}

// askAll sends a call to the masters concurrently.
func (f Fleet) askAll(ctx context.Context, masters []Conn, c call) []reply {
	out := make([]reply, len(masters))
	var g errgroup.Group
	g.SetLimit(f.parallelism)
	for i, m := range masters {
		g.Go(func() error {
			a, err := f.ask(ctx, m, c)
			out[i] = reply{m, a, err}
			return nil
		})
	}
	_ = g.Wait() // errors are in the replies
	return out
}

// State is the state of the lock on the masters.
type State struct {
	// Held reports whether one run has valid claims on a majority of the masters.
	Held  bool
	Entry Entry // the holder's claim, or else the one with the highest epoch; zero if there is none
	// Runs lists the runs with a valid claim on any master; "" stands for an unreadable claim.
	Runs []string
	// Masters maps each master to its claim with the highest epoch.
	Masters map[string]Entry
	// Failed holds the errors of connected masters that did not answer.
	Failed map[string]error
}

// Observation returns the highest epoch, for use in a Request.
func (s State) Observation() Observation {
	seen := Observation{Epoch: s.Entry.Epoch}
	for _, e := range s.Masters {
		seen.Epoch = max(seen.Epoch, e.Epoch)
	}
	return seen
}

// Show reads the state of the lock without changing it.
func (f Fleet) Show(ctx context.Context) State {
	f = f.withDefaults()
	return f.state(f.askAll(ctx, f.Masters, call{verb: "show"}))
}

func (f Fleet) state(replies []reply) State {
	s := State{Masters: map[string]Entry{}, Failed: map[string]error{}}
	runs := map[string][]string{} // run → masters with a valid claim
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

// longest returns the run's claim with the most time left.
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

// Observation is the state of the lock when drover read the hosts to make a plan. Comparing it with the epoch acquired
// later shows whether another run may have changed the cluster in between.
type Observation struct {
	Epoch uint64 // the highest epoch of a claim
	Held  bool   // that claim had not been released
	// HostEpoch is the highest epoch that a host stores. It is above Epoch if the masters have forgotten claims.
	HostEpoch uint64
}

// next returns the lowest epoch that neither a master nor a host has seen.
func (o Observation) next() uint64 { return max(o.Epoch, o.HostEpoch) + 1 }

// isLatest reports whether no other run has held the lock since the observation. replies are those to the claim that got
// it. They list the claims that it has replaced: a run that read other hosts may have had one of the epochs in between.
func (o Observation) isLatest(epoch uint64, replies []reply) bool {
	between := func(e Entry) bool { return o.Epoch < e.Epoch && e.Epoch < epoch }
	return !o.Held && epoch == o.next() && !slices.ContainsFunc(replies, func(r reply) bool { return slices.ContainsFunc(r.entries, between) })
}

// Observe derives an Observation from the files that were read from each master, given as path → content.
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
				s = Observation{Epoch: e.Epoch, Held: !e.Released}
			case e.Epoch == s.Epoch:
				s.Held = s.Held && !e.Released // a release on one master is enough
			}
		}
	}
	return s
}
