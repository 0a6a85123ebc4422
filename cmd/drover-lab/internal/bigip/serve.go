package bigip

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// followEvery is how often the process looks which routers are on.
const followEvery = 500 * time.Millisecond

// process is the state of the background process.
type process struct {
	dir state.Dir

	mu    sync.Mutex // guards the units, and all in them that changes
	units []*unit
}

// Serve is the main function of the background process. It serves until ctx is canceled, and has no BIG-IPs until it
// gets the command Prepare.
func Serve(ctx context.Context, dir state.Dir) error {
	l, err := listenControl(dir)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	p := &process{dir: dir}
	go func() {
		for tick := time.Tick(followEvery); ctx.Err() == nil; <-tick {
			_, _ = p.do(ctx, Command{Verb: Follow}) // it cannot fail
		}
	}()
	for {
		conn, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		go answer(conn, func(c Command) (Reply, error) { return p.do(ctx, c) })
	}
}

func (p *process) do(ctx context.Context, c Command) (Reply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.Verb == Prepare {
		return Reply{}, p.prepare(ctx, c.Accounts)
	}
	for _, u := range p.units {
		_ = u.follow() // a router that is starting has no address yet; the next call tries again
	}
	if c.Verb == Follow {
		return Reply{}, nil
	}
	u := p.unit(c.Unit)
	if u == nil {
		return Reply{}, fmt.Errorf("%s has no management API yet: `drover-lab up` starts it", c.Unit)
	}
	return u.do(c)
}

func (p *process) unit(name string) *unit {
	if i := slices.IndexFunc(p.units, func(u *unit) bool { return u.name == name }); i >= 0 {
		return p.units[i]
	}
	return nil
}

// prepare adds the routers and the accounts that are missing. A unit that is to join or leave a pair begins anew,
// without its configuration.
func (p *process) prepare(ctx context.Context, accounts []Account) error {
	lab, err := p.dir.Load()
	if err != nil {
		return err
	}
	for _, a := range accounts {
		for _, name := range a.Units {
			if u := p.unit(name); u != nil && !u.isGroup(a.Units) {
				p.discard(u.group)
			}
		}
	}
	var added []*unit
	for _, m := range lab.Machines {
		if m.Role == topology.Router && p.unit(m.Name) == nil {
			added = append(added, newUnit(ctx, lab.Name, m, &p.mu))
		}
	}
	p.units = append(p.units, added...)
	for _, a := range accounts {
		first, last := p.unit(a.Units[0]), p.unit(a.Units[len(a.Units)-1])
		if !first.isGroup(a.Units) {
			bigiptest.Pair(first.device, last.device, bigiptest.PairOptions{})
			first.group = []*unit{first, last}
			last.group = first.group
		}
		first.device.AddPartition(a.Partition)
		for _, u := range first.group {
			u.device.AddUser(a.User, a.Password, bigiptest.Manager, a.Partition)
		}
	}
	for _, u := range added {
		go u.watch()
	}
	var errs []error
	for _, u := range p.units {
		errs = append(errs, u.follow())
	}
	return errors.Join(errs...)
}

// discard switches units off for good.
func (p *process) discard(group []*unit) {
	for _, u := range group {
		u.switchOff()
		u.cancel()
	}
	p.units = slices.DeleteFunc(p.units, func(u *unit) bool { return slices.Contains(group, u) })
}

// do carries out a command that names the unit.
func (u *unit) do(c Command) (r Reply, err error) {
	if u.boot == nil && c.Verb != Show && c.Verb != Writes {
		return r, fmt.Errorf("%[1]s is off: `drover-lab power on %[1]s` starts it", u.name)
	}
	switch c.Verb {
	case Show:
		u.carry()
		r.Status = u.status()
	case Config:
		r.Text = u.device.Dump()
	case Writes:
		var lines strings.Builder
		for _, w := range u.device.Writes() {
			fmt.Fprintln(&lines, strings.TrimSpace(fmt.Sprint(w.Time.UTC().Format("15:04:05.000 "), w.User, " ", w, " ", w.Body)))
		}
		r.Text = lines.String()
	case API:
		u.device.SetPhase(c.Phase)
	case Restart:
		u.device.Restart(c.Duration / time.Duration(len(bigiptest.RestartPhases())))
	case Slow:
		u.delay.Store(int64(c.Duration))
	case ByPath, ByName:
		u.byPath.Store(c.Verb == ByPath)
	case ExpireTokens:
		u.device.ExpireTokens()
	case Failover:
		return r, u.failover()
	default:
		return r, fmt.Errorf("the lab was started by a drover-lab that does not know %q: take it down first", c.Verb)
	}
	return r, nil
}

func (u *unit) failover() error {
	if len(u.group) == 1 {
		return fmt.Errorf("%s is not in a pair: name two BIG-IPs in the urls of a services block, and run `drover-lab up`", u.name)
	}
	for _, peer := range u.group {
		if peer.boot == nil {
			return fmt.Errorf("%[1]s is off and cannot take over: `drover-lab power on %[1]s` starts it", peer.name)
		}
	}
	u.device.Failover()
	u.carry()
	return nil
}
