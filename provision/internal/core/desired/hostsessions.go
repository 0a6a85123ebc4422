package desired

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// hostSessions has the BGP sessions that BIRD reports on each host, by the host's name.
type hostSessions map[string][]bgp.Session

// hostsAtOnce is how many hosts are asked for their sessions in parallel.
const hostsAtOnce = 64

// readSessions asks BIRD on the named hosts. With an error, it still returns the sessions of those that answered.
func readSessions(ctx context.Context, w resource.Env, names []string) (hostSessions, error) {
	all := hostSessions{}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(hostsAtOnce)
	for _, name := range names {
		g.Go(func() error {
			h, err := w.Host(name)
			if err != nil {
				return err
			}
			text, err := probe.BIRD(ctx, h)
			if err != nil {
				return err
			}
			sessions, err := bgp.ParseBIRD(text)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			all[name] = sessions
			return nil
		})
	}
	err := g.Wait()
	return all, err
}

// onlyWith returns the hosts that have an established session with peer, and none with other.
func (h hostSessions) onlyWith(peer, other netip.Addr) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h)), func(name string) bool { return !h.up(name, peer) || h.up(name, other) })
}

// peeredWith returns the hosts that have an established session with peer, or all if none has.
func (h hostSessions) peeredWith(peer netip.Addr) hostSessions {
	some := maps.Clone(h)
	maps.DeleteFunc(some, func(name string, _ []bgp.Session) bool { return !h.up(name, peer) })
	if len(some) == 0 {
		return h
	}
	return some
}

func (h hostSessions) up(name string, peer netip.Addr) bool {
	return slices.ContainsFunc(h[name], func(s bgp.Session) bool { return s.Peer == peer && s.Up() })
}

// settleTime is how long new sessions must last. When both ends connect at once, one of them closes its connection,
// which may be the one that the other end has just established (RFC 4271, section 6.8).
const settleTime = 3 * time.Second

// renewed waits until the selected sessions of all hosts in h are established anew, and still are after settleTime.
// given is the operator's limit, or 0 for sessionLimit.
func (h hostSessions) renewed(ctx context.Context, w resource.Env, what string, given time.Duration, selected func(bgp.Session) bool) error {
	pending := slices.Sorted(maps.Keys(h))
	var since time.Time // since when all have been new
	return wait.For(ctx, wait.Condition{
		What: what, Limit: cmp.Or(given, sessionLimit), Given: given > 0, Every: time.Second, Obstacle: w.NoWrites,
		Check: func(ctx context.Context) error {
			now, err := readSessions(ctx, w, pending)
			if err != nil {
				return err
			}
			if pending = slices.DeleteFunc(pending, func(name string) bool { return allNew(h[name], now[name], selected) }); len(pending) > 0 {
				since = time.Time{}
				return fmt.Errorf("not established yet on %s", listing.Short(pending, 3))
			}
			if since.IsZero() {
				since = time.Now()
			}
			if pending = slices.Sorted(maps.Keys(h)); time.Since(since) < settleTime {
				return errors.New("they have only just been established")
			}
			return nil
		},
	}, throttle(30*time.Second, w.Waiting))
}

// allNew reports whether a host has selected sessions, and all of them have been established since before was read.
// That a session is up proves nothing: Calico takes a moment to notice a new password, and the old session lasts
// until then. BIRD reports when a session last changed its state.
func allNew(before, now []bgp.Session, selected func(bgp.Session) bool) bool {
	stale := func(s bgp.Session) bool {
		return selected(s) && (!s.Up() || slices.ContainsFunc(before, func(old bgp.Session) bool { return old.Peer == s.Peer && old.Up() && sameMoment(old.Uptime, s.Uptime) }))
	}
	return slices.ContainsFunc(now, selected) && !slices.ContainsFunc(now, stale)
}

// sameMoment compares two times as BIRD prints them: a time of day or, for older sessions, a date. BIRD 1.6 computes
// the time anew for each answer, from two clocks that count whole seconds, so the same moment varies by a second.
func sameMoment(a, b string) bool {
	first, errA := time.Parse(time.TimeOnly, a)
	second, errB := time.Parse(time.TimeOnly, b)
	if errA != nil || errB != nil {
		return a == b
	}
	apart := first.Sub(second).Abs()
	return min(apart, 24*time.Hour-apart) <= time.Second
}
