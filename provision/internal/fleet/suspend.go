package fleet

import (
	"context"
	"net"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
)

// Suspend closes the SSH connection to a host that will probably not be needed again: an idle connection takes
// about 70 KB. The host still counts as connected, and its Reader reconnects on first use.
//
// Suspend does nothing if the connection is used for the cluster-wide lock (c.claims), or if the run may make
// changes: a host must be changed over the same connection that its state was read from.
func (f *Fleet) Suspend(name string) {
	f.mu.Lock()
	c := f.conns[name]
	if c == nil || c.claims || !f.opts.ReadOnly {
		f.mu.Unlock()
		return
	}
	delete(f.conns, name)
	f.suspended[name] = &suspended{fleet: f, host: c.host}
	f.closed = add(f.closed, c.Stats())
	f.mu.Unlock()
	c.Close()
}

// suspended is the Reader of a host whose connection was closed by Suspend.
type suspended struct {
	fleet *Fleet
	host  *inventory.Host
	mu    sync.Mutex // concurrent commands share one new connection
}

func (s *suspended) resume(ctx context.Context) (*ssh.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fleet.connect(ctx, *s.host, nil)
}

func (s *suspended) Name() string { return s.host.Name }

func (s *suspended) Probe(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	c, err := s.resume(ctx)
	if err != nil {
		return host.Result{}, err
	}
	return c.Probe(ctx, cmd)
}

func (s *suspended) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := s.resume(ctx)
	if err != nil {
		return nil, err
	}
	return c.DialContext(ctx, network, addr)
}

func add(a, b ssh.Stats) ssh.Stats {
	return ssh.Stats{Sent: a.Sent + b.Sent, Received: a.Received + b.Received, Execs: a.Execs + b.Execs}
}
