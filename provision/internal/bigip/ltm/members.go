package ltm

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/listing"
)

// phase is what a member waits for.
type phase int

const (
	settled  phase = iota
	starting       // to be found up
	serving        // to be disabled, which Options.Hold may put off
	leaving        // to be no longer listed
	draining       // for its last connection to end
)

type timerKey struct {
	pool string
	addr netip.AddrPort
}

type timer struct {
	phase phase
	since time.Time
}

// timers says since when each member that is not settled has been in its phase.
type timers map[timerKey]timer

func (port wantedPort) phase(pool object, m member) phase {
	want, listed := port.listed[m.addr]
	switch stays := listed && !want.Draining; {
	case stays && !pool.up(m):
		return starting
	case stays || m.foreign:
		return settled
	case !m.closed():
		return serving
	case listed:
		return leaving
	}
	return draining
}

// track returns the timers for what the device has now. A timer begins anew with each phase, so a
// draining member that others have enabled gets its whole time again.
func (s situation) track() timers {
	tracked := timers{}
	for _, port := range s.want.ports {
		if !s.have.owns(port.pool.ref) {
			continue
		}
		pool := s.have[port.pool.ref]
		for _, m := range pool.members {
			key, phase := timerKey{port.pool.ref.name, m.addr}, port.phase(pool, m)
			if phase == settled {
				continue
			}
			if tracked[key] = s.timers[key]; tracked[key].phase != phase {
				tracked[key] = timer{phase, s.now}
			}
		}
	}
	return tracked
}

// again returns when to look at the members next: soon at first, seldom at one that stays down.
func (t timers) again(now time.Time) time.Duration {
	var soonest time.Duration
	for _, timer := range t {
		limit := 30 * time.Second
		if timer.phase == serving || timer.phase == draining {
			limit = time.Second
		}
		if d := min(max(now.Sub(timer.since)/4, 250*time.Millisecond), limit); soonest == 0 || d < soonest {
			soonest = d
		}
	}
	return soonest
}

// members plans the members of a pool that is the cluster's. The timers must be those of track.
func (p *steps) members(s situation, port wantedPort) {
	pool, name := s.have[port.pool.ref], s.describe(port.pool.ref)
	present := map[netip.AddrPort]bool{}
	up, down := 0, 0 // of the members that stay
	for _, m := range pool.members {
		present[m.addr] = true
		switch want, listed := port.listed[m.addr]; {
		case !listed || want.Draining || m.closed():
		case pool.up(m):
			up++
		case m.state == "down":
			down++
		}
	}
	for _, addr := range port.staying {
		if !present[addr] {
			p.join = append(p.join, write{text: fmt.Sprintf("add member %s to %s", addr, name), method: http.MethodPost, ref: port.pool.ref, member: addr})
		}
	}
	var held, foreign []string
	for _, m := range pool.members {
		step := func(verb, method string, body map[string]any) write {
			return write{text: fmt.Sprintf("%s member %s of %s", verb, m.addr, name), method: method, ref: port.pool.ref,
				member: m.addr, path: m.fullPath, body: body, drain: verb != "enable"}
		}
		want, listed := port.listed[m.addr]
		timer := s.timers[timerKey{port.pool.ref.name, m.addr}]
		waited := s.now.Sub(timer.since)
		awaited := listed && len(port.staying) > 0 && waited < s.options.Hold || len(port.staying) > down && waited < s.options.Hold/10
		switch {
		case m.foreign:
			foreign = append(foreign, m.fullPath)
		case listed && !want.Draining:
			if m.offline() {
				p.join = append(p.join, step("enable", http.MethodPatch, map[string]any{"session": "user-enabled", "state": "user-up"}))
			} else if m.disabled {
				p.join = append(p.join, step("enable", http.MethodPatch, map[string]any{"session": "user-enabled"}))
			}
		case timer.phase == serving && up == 0 && awaited && m.state != "down" && !slices.Contains(port.unfit, m.addr):
			if listed {
				held = append(held, m.addr.String())
			}
		case port.sticky && !m.offline():
			// A member that is only disabled still gets new connections from the clients that persist to it.
			p.disable = append(p.disable, step("force offline", http.MethodPatch, map[string]any{"session": "user-disabled", "state": "user-down"}))
		case timer.phase == serving:
			p.disable = append(p.disable, step("disable", http.MethodPatch, map[string]any{"session": "user-disabled"}))
		case listed:
		case m.connections != 0 && waited < s.options.DrainTimeout && port.virtual["ipProtocol"] == "tcp": // a flow of UDP never ends by itself
		case !m.offline():
			p.remove = append(p.remove, step("force offline", http.MethodPatch, map[string]any{"session": "user-disabled", "state": "user-down"}))
		default:
			p.remove = append(p.remove, step("delete", http.MethodDelete, nil))
		}
	}
	if len(held) > 0 {
		p.warnings = append(p.warnings, fmt.Sprintf("%s keeps %s for up to %s, because no other member is up", name, listing.Short(held, 3), s.options.Hold))
	}
	if len(foreign) > 0 {
		p.warnings = append(p.warnings, fmt.Sprintf("%s has members that others have added, which drover neither drains nor deletes: %s", name, listing.Short(foreign, 3)))
	}
}
