package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// manualBigIP adds steps that wait for each host's BGP session with a BIG-IP that the operator configures by
// hand. drover does not log in to such a BIG-IP, so it reads the session state from BIRD, Calico's BGP daemon,
// on the hosts. No other change depends on these steps, so a late configuration delays nothing else.
func (b *builder) manualBigIP(f5 inventory.BigIP) {
	for _, h := range b.hosts(b.Cluster.Hosts()) {
		if f5.Near(h.Address) {
			b.add(b.session(h, f5, []plan.ID{resource.GateID(gateWorkloads)}))
		}
	}
}

func sessionID(h inventory.Host, f5 inventory.BigIP) plan.ID {
	return plan.NewID(h.Name, "bgp", f5.Name)
}

// session returns the step that waits for one host's BGP session with a manually configured BIG-IP. Its time
// limit starts when Calico runs on the host.
func (b *builder) session(h inventory.Host, f5 inventory.BigIP, needs []plan.ID) resource.Step {
	what := "session with " + f5.Name
	return resource.Step{
		ID: sessionID(h, f5), Needs: needs, OnlyWaits: true, Condition: true, Reads: probe.Scope{BIRD: true},
		Want: plan.State{what: string(bgp.Established)},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			text := seen.Hosts[h.Name].BIRD
			if text == "" { // BIRD is not running, as on a new host
				return nil, nil
			}
			state, err := sessionState(text, f5.PeerAddress)
			if err != nil {
				state = "unknown: " + err.Error()
			}
			return plan.State{what: state}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			shell, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			var silent time.Time // when the BIG-IP was first seen not to answer
			told := false
			err = wait.For(ctx, wait.Condition{
				What:  fmt.Sprintf("%s to see its session with %s", h.Name, f5.Name),
				Limit: f5.Wait.Duration(), Given: true, Every: 3 * time.Second,
				Check: func(ctx context.Context) error {
					state, err := established(ctx, shell, f5)
					switch {
					case !strings.HasPrefix(state, string(bgp.Connect)):
						silent = time.Time{}
						return err
					case silent.IsZero():
						silent = time.Now()
					}
					if time.Since(silent) < unansweredFor {
						return err
					}
					if !told { // report this once, bypassing the throttle
						told = true
						w.Waiting(unanswered(h.Name, f5, b.signed(f5)))
					}
					return errors.New(unanswered(h.Name, f5, b.signed(f5)))
				},
			}, throttle(30*time.Second, w.Waiting))
			if late := (*wait.TimeoutError)(nil); errors.As(err, &late) && f5.Manage == inventory.ManageManual {
				p := bgp.New(b.Cluster, f5)
				return fmt.Errorf("%w; %s is configured manually: enter there what `drover bgp render %s` prints, for this host \"neighbor %s peer-group %s\", then apply again",
					err, f5.Name, f5.Name, h.Address, p.Group())
			}
			return err
		},
	}
}

// established returns the state of a host's session with a BIG-IP. The error is nil if BIRD on the host
// has established it.
func established(ctx context.Context, h host.Reader, f5 inventory.BigIP) (state string, err error) {
	text, err := probe.BIRD(ctx, h)
	if err != nil {
		return "", err
	}
	state, err = sessionState(text, f5.PeerAddress)
	if err == nil && state != string(bgp.Established) {
		err = fmt.Errorf("the session with %s is %s", f5.Name, state)
	}
	return state, err
}

// sessionState returns the state of a session as BIRD reports it, with the reason if it is down.
func sessionState(text string, peer netip.Addr) (string, error) {
	sessions, err := bgp.ParseBIRD(text)
	if err != nil {
		return "", err
	}
	for _, s := range sessions {
		switch {
		case s.Peer != peer:
		case s.Reason == "" || s.Up():
			return string(s.State), nil
		default:
			return fmt.Sprintf("%s (%s)", s.State, s.Reason), nil
		}
	}
	return "none", nil
}

// throttle limits how often tell is called. BGP retries every few seconds and passes through all of
// its states each time.
func throttle(every time.Duration, tell func(string)) func(string) {
	var last time.Time
	return func(text string) {
		if now := time.Now(); last.IsZero() || now.Sub(last) >= every {
			last = now
			tell(text)
		}
	}
}

// ByHand reports, for each manually configured BIG-IP, which hosts have a BGP session with it, and the commands
// that the operator must enter there for the others. It uses the session steps of the plan p and, if the plan was
// applied, their outcomes in run.
func ByHand(c *inventory.Cluster, p plan.Plan, run []report.Outcome) []plan.ByHand {
	if !slices.ContainsFunc(c.BigIPs, func(f5 inventory.BigIP) bool { return f5.Manage == inventory.ManageManual }) {
		return nil
	}
	up := map[plan.ID]bool{}
	for _, change := range p.Changes {
		up[change.ID] = change.Action == plan.NoOp // nothing to wait for: the session was established
	}
	for _, o := range run {
		up[o.Change.ID] = o.Kind == report.Done
	}
	var out []plan.ByHand
	for _, f5 := range c.BigIPs {
		if f5.Manage != inventory.ManageManual {
			continue
		}
		one := plan.ByHand{BigIP: f5.Name, Up: []string{}, Missing: []string{}, WaitSeconds: int64(f5.Wait)}
		for _, h := range c.Hosts() {
			// Unreachable hosts have no session step, and go into neither list.
			switch yes, asked := up[sessionID(h, f5)]; {
			case yes:
				one.Up = append(one.Up, h.Name)
			case asked:
				one.Missing = append(one.Missing, h.Name)
			}
		}
		one.Enter = append([]string{}, bgp.ByHand(bgp.New(c, f5), one.Up, one.Missing)...)
		out = append(out, one)
	}
	return out
}
