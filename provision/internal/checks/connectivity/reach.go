package connectivity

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
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/machine/listener"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Host opens TCP connections that originate on a remote host, through its sshd's TCP forwarding.
type Host interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Listen makes the named host listen on the addresses until stop is called, so that a port can be tested before
// its service is installed.
type Listen func(ctx context.Context, name string, at []netip.AddrPort) (stop func(context.Context) error, err error)

const (
	// connectLimit is how long one connection may take: a lost SYN is sent again after
	// a second.
	connectLimit = 3 * time.Second
	// totalLimit is the time limit for all connections together.
	totalLimit = 20 * time.Second
	// maxConcurrent limits concurrent connections and commands.
	maxConcurrent = 128
)

// Test checks that the network allows each link: a TCP connection that a host needs to make to another host or
// a BIG-IP. Ports that are not open yet get a temporary listener until Test returns. Failed connections are
// part of the result. An error means that a listener could not be stopped; it then exits by itself.
func Test(ctx context.Context, hosts map[string]Host, listen Listen, links []preflight.Link) (preflight.Reach, error) {
	l := tester{hosts: hosts, start: listen, reach: preflight.Reach{CannotConnect: map[string]string{}, CannotListen: map[string]string{}, NoForwarding: map[string]bool{}}}
	listeners := l.listen(ctx, links)
	attempts := l.try(ctx, links)
	err := l.stopListeners(ctx, listeners)
	for _, a := range attempts {
		// Drop attempts that prove nothing: the source could not run tests, or the port needed a temporary listener
		// (NotListening) and that listener failed.
		if l.reach.CannotConnect[a.From] == "" && (a.Listener != preflight.NotListening || l.reach.CannotListen[a.To] == "") {
			l.reach.Attempts = append(l.reach.Attempts, a)
		}
	}
	return l.reach, err
}

// tester holds the state of one call of Test. mu guards reach, the result.
type tester struct {
	hosts map[string]Host
	start Listen
	mu    sync.Mutex
	reach preflight.Reach
}

// recordError records the first reason why a host could not be tested.
func (l *tester) recordError(reasons map[string]string, name string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if reasons[name] == "" {
		reasons[name] = err.Error()
	}
}

// tempListener is a temporary listener on a host.
type tempListener struct {
	host string
	stop func(context.Context) error
}

// listen starts temporary listeners on the destination ports that are not open.
func (l *tester) listen(ctx context.Context, links []preflight.Link) []tempListener {
	ports := map[string][]netip.AddrPort{}
	known := map[netip.AddrPort]bool{}
	for _, k := range links {
		if k.Listener == preflight.NotListening && !known[k.At] {
			known[k.At] = true
			ports[k.To] = append(ports[k.To], k.At)
		}
	}
	var listeners []tempListener
	var g errgroup.Group
	g.SetLimit(maxConcurrent)
	for name, at := range ports {
		g.Go(func() error {
			stop, err := l.start(ctx, name, at)
			if err != nil {
				l.recordError(l.reach.CannotListen, name, err)
			}
			var refused *host.ExitError // the script ran and failed, so there is nothing to stop
			if stop == nil || errors.As(err, &refused) {
				return nil
			}
			l.mu.Lock() // after any other error it may be running, and must be stopped too
			defer l.mu.Unlock()
			listeners = append(listeners, tempListener{name, stop})
			return nil
		})
	}
	_ = g.Wait() // errors are in CannotListen
	return listeners
}

// stopListeners stops the listeners. If one exited early, the results for its host are discarded.
func (l *tester) stopListeners(ctx context.Context, listeners []tempListener) error {
	errs := make([]error, len(listeners))
	var g errgroup.Group
	g.SetLimit(maxConcurrent)
	for i, e := range listeners {
		g.Go(func() error {
			err := e.stop(ctx)
			if err != nil {
				l.recordError(l.reach.CannotListen, e.host, err)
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

// try tests the links concurrently.
func (l *tester) try(ctx context.Context, links []preflight.Link) []preflight.Attempt {
	ctx, cancel := wait.WithTimeoutCause(ctx, totalLimit, "trying all ports took more than")
	defer cancel()
	out := make([]preflight.Attempt, len(links))
	var g errgroup.Group
	g.SetLimit(maxConcurrent)
	for i, k := range links {
		g.Go(func() error {
			outcome, err := try(ctx, l.hosts[k.From].DialContext, k.At)
			var tunnelErr *host.TunnelError
			switch {
			case errors.As(err, &tunnelErr) && tunnelErr.Forbidden:
				l.recordError(l.reach.CannotConnect, k.From, tunnelErr)
				l.mu.Lock()
				l.reach.NoForwarding[k.From] = true
				l.mu.Unlock()
			case err != nil:
				l.recordError(l.reach.CannotConnect, k.From, err)
			}
			out[i] = preflight.Attempt{Link: k, Outcome: outcome}
			return nil
		})
	}
	_ = g.Wait() // errors are in CannotConnect
	// With PermitOpen, sshd may forbid only some destinations. Keep a host in NoForwarding only if forwarding
	// to the API server's port on its own address fails too.
	for name := range l.reach.NoForwarding {
		i := slices.IndexFunc(links, func(k preflight.Link) bool { return k.To == name })
		var tunnelErr *host.TunnelError
		if i < 0 {
			delete(l.reach.NoForwarding, name)
		} else if _, err := try(ctx, l.hosts[name].DialContext, netip.AddrPortFrom(links[i].At.Addr(), manifests.APIServerPort)); !errors.As(err, &tunnelErr) {
			delete(l.reach.NoForwarding, name)
		}
	}
	return out
}

// try connects from a host to an address. An error means that the test could not be run.
func try(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) (preflight.Outcome, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	limited, cancel := wait.WithTimeout(ctx, connectLimit)
	defer cancel()
	conn, err := dial(limited, "tcp", at.String())
	var tunnelErr *host.TunnelError
	switch {
	case err == nil:
		conn.Close()
		return preflight.Connected, nil
	case errors.As(err, &tunnelErr) && tunnelErr.Forbidden:
		return "", err
	case errors.As(err, &tunnelErr):
		return outcome(tunnelErr.Message), nil
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case limited.Err() != nil:
		return preflight.TimedOut, nil
	}
	return "", err
}

// ErrNoAnswer is in the error of Answers if the test was run, and failed.
var ErrNoAnswer = errors.New("does not answer")

// Answers returns nil if a machine responds at the address, even by refusing the connection.
func Answers(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) error {
	outcome, err := try(ctx, dial, at)
	switch {
	case err != nil:
		return err
	case outcome == preflight.Connected, outcome == preflight.Refused:
		return nil
	}
	return fmt.Errorf("%s %w: %s", at.Addr(), ErrNoAnswer, outcome)
}

// Silent reports whether a connection to the address times out. An error means that the test could not be run.
func Silent(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), at netip.AddrPort) (bool, error) {
	outcome, err := try(ctx, dial, at)
	return outcome == preflight.TimedOut, err
}

// Ask connects from a host to an address. An error means that the test could not be run.
func Ask(ctx context.Context, h Host, at netip.AddrPort) (preflight.Outcome, error) {
	return try(ctx, h.DialContext, at)
}

// outcome classifies the strerror text that sshd returns.
func outcome(message string) preflight.Outcome {
	for words, o := range map[string]preflight.Outcome{
		"connection refused": preflight.Refused, "timed out": preflight.TimedOut,
		"no route to host": preflight.NoRoute, "network is unreachable": preflight.NoRoute,
	} {
		if strings.Contains(strings.ToLower(message), words) {
			return o
		}
	}
	return preflight.Outcome(message)
}
