package reach

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/listener"
	"github.com/droverctl/drover/provision/internal/preflight"
)

// Host connects to an address as from the host itself.
type Host interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Listen has a host listen on addresses of its own, as listener.Start does.
type Listen func(ctx context.Context, name string, at []netip.AddrPort) (stop func(context.Context) error, err error)

const (
	// connectLimit is how long one connection may take: a lost SYN is sent again after
	// a second.
	connectLimit = 3 * time.Second
	// lookLimit is how long all of them may take.
	lookLimit = 20 * time.Second
	// atOnce is how many connections are tried, or hosts asked, at the same time.
	atOnce = 128
)

// Look tries all links. It has hosts listen where nobody does, and when it returns
// none of them listens any more; the error is that of one that still may, for a
// while.
func Look(ctx context.Context, hosts map[string]Host, listen Listen, links []preflight.Link) (preflight.Reach, error) {
	l := look{hosts: hosts, start: listen, reach: preflight.Reach{CannotConnect: map[string]string{}, CannotListen: map[string]string{}, NoForwarding: map[string]bool{}}}
	ears := l.listen(ctx, links)
	attempts := l.try(ctx, links)
	err := l.end(ctx, ears)
	for _, a := range attempts {
		if l.reach.CannotConnect[a.From] == "" && (a.Listener != preflight.NotListening || l.reach.CannotListen[a.To] == "") {
			l.reach.Attempts = append(l.reach.Attempts, a)
		}
	}
	return l.reach, err
}

type look struct {
	hosts map[string]Host
	start Listen
	mu    sync.Mutex
	reach preflight.Reach
}

// blind notes why a host could not be looked at, the first reason.
func (l *look) blind(whose map[string]string, name string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if whose[name] == "" {
		whose[name] = err.Error()
	}
}

// ear is a host that listens until it is stopped.
type ear struct {
	host string
	stop func(context.Context) error
}

// listen has hosts listen on the ports of links where nobody does.
func (l *look) listen(ctx context.Context, links []preflight.Link) []ear {
	ports := map[string][]netip.AddrPort{}
	known := map[netip.AddrPort]bool{}
	for _, k := range links {
		if k.Listener == preflight.NotListening && !known[k.At] {
			known[k.At] = true
			ports[k.To] = append(ports[k.To], k.At)
		}
	}
	var ears []ear
	var g errgroup.Group
	g.SetLimit(atOnce)
	for name, at := range ports {
		g.Go(func() error {
			stop, err := l.start(ctx, name, at)
			if err != nil {
				l.blind(l.reach.CannotListen, name, err)
			}
			var refused *host.ExitError
			if stop == nil || errors.As(err, &refused) {
				return nil
			}
			l.mu.Lock() // where it is not known whether it listens, it is ended as well
			defer l.mu.Unlock()
			ears = append(ears, ear{name, stop})
			return nil
		})
	}
	_ = g.Wait() // who could not is deaf
	return ears
}

// end ends the listeners. One that had ended before proves nothing.
func (l *look) end(ctx context.Context, ears []ear) error {
	errs := make([]error, len(ears))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, e := range ears {
		g.Go(func() error {
			err := e.stop(ctx)
			if err != nil {
				l.blind(l.reach.CannotListen, e.host, err)
			}
			if !errors.Is(err, listener.ErrEnded) {
				errs[i] = err
			}
			return nil
		})
	}
	_ = g.Wait()
	return errors.Join(errs...)
}

// try tries the links, all at once as far as that goes.
func (l *look) try(ctx context.Context, links []preflight.Link) []preflight.Attempt {
	ctx, cancel := context.WithTimeoutCause(ctx, lookLimit, fmt.Errorf("trying all ports took more than %s", lookLimit))
	defer cancel()
	out := make([]preflight.Attempt, len(links))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, k := range links {
		g.Go(func() error {
			outcome, err := try(ctx, l.hosts[k.From].DialContext, k.At)
			var not *host.TunnelError
			switch {
			case errors.As(err, &not) && not.Forbidden:
				l.blind(l.reach.CannotConnect, k.From, not)
				l.mu.Lock()
				l.reach.NoForwarding[k.From] = true
				l.mu.Unlock()
			case err != nil:
				l.blind(l.reach.CannotConnect, k.From, err)
			}
			out[i] = preflight.Attempt{Link: k, Outcome: outcome}
			return nil
		})
	}
	_ = g.Wait() // who could not is mute
	// An sshd may permit some connections (PermitOpen): those count that drover needs.
	for name := range l.reach.NoForwarding {
		i := slices.IndexFunc(links, func(k preflight.Link) bool { return k.To == name })
		var not *host.TunnelError
		if i < 0 {
			delete(l.reach.NoForwarding, name)
		} else if _, err := try(ctx, l.hosts[name].DialContext, netip.AddrPortFrom(links[i].At.Addr(), manifests.APIServerPort)); !errors.As(err, &not) {
			delete(l.reach.NoForwarding, name)
		}
	}
	return out
}

// try has a host connect to an address; an error says that it could not be asked to.
func try(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) (preflight.Outcome, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	conn, err := dial(limited, "tcp", at.String())
	var not *host.TunnelError
	switch {
	case err == nil:
		conn.Close()
		return preflight.Connected, nil
	case errors.As(err, &not) && not.Forbidden:
		return "", err
	case errors.As(err, &not):
		return outcome(not.Said), nil
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case limited.Err() != nil:
		return preflight.TimedOut, nil
	}
	return "", err
}

// Answers is nil when whoever has an address answers a host, be it that nobody listens
// there.
func Answers(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) error {
	outcome, err := try(ctx, dial, at)
	switch {
	case err != nil:
		return err
	case outcome == preflight.Connected, outcome == preflight.Refused:
		return nil
	}
	return fmt.Errorf("%s does not answer: %s", at.Addr(), outcome)
}

// Silent reports whether a host gets no answer at all from an address; an error says that it
// could not be asked to connect.
func Silent(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) (bool, error) {
	outcome, err := try(ctx, dial, at)
	return outcome == preflight.TimedOut, err
}

// Ask has a host connect to an address; an error says that it could not be asked to.
func Ask(ctx context.Context, h Host, at netip.AddrPort) (preflight.Outcome, error) {
	return try(ctx, h.DialContext, at)
}

// outcome reads what sshd says: the words of the C library.
func outcome(said string) preflight.Outcome {
	for words, o := range map[string]preflight.Outcome{
		"connection refused": preflight.Refused, "timed out": preflight.TimedOut,
		"no route to host": preflight.NoRoute, "network is unreachable": preflight.NoRoute,
	} {
		if strings.Contains(strings.ToLower(said), words) {
			return o
		}
	}
	return preflight.Outcome(said)
}
