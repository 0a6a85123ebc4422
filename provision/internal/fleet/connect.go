package fleet

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan/report"
)

const (
	// maxBurst is how many SSH connections may start at once. A firewall or bastion may treat more as an attack.
	maxBurst = 16
	// spread is the maximum random delay before each connection when there are more than maxBurst hosts.
	spread = 50 * time.Millisecond
	// retryDelay is the pause before the second attempt to reach a host. It outlasts brief packet loss or an
	// overloaded sshd.
	retryDelay = 3 * time.Second
)

// Connect connects to one host. It reuses an existing connection unless the host's address has changed.
func (f *Fleet) Connect(ctx context.Context, h inventory.Host) (Reader, error) {
	c, err := f.connect(ctx, h, nil)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// connect implements Connect. watch, if not nil, is called as the SSH connection makes progress.
func (f *Fleet) connect(ctx context.Context, h inventory.Host, watch func(ssh.Phase)) (*ssh.Conn, error) {
	f.mu.Lock()
	have := f.conns[h.Name]
	f.mu.Unlock()
	if have != nil && have.host.Address == h.Address {
		return have.Conn, nil
	}
	f.Disconnect(h.Name)
	t := f.target(h)
	t.Watch = watch
	c, err := ssh.Dial(ctx, t, f.opts.SSH)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conns[h.Name] = &connection{Conn: c, host: &h}
	delete(f.suspended, h.Name)
	return c, nil
}

// target returns a host's SSH settings.
func (f *Fleet) target(h inventory.Host) ssh.Target {
	how := h.SSH
	t := ssh.Target{
		Name: h.Name, Address: cmp.Or(how.Address, h.Address.String()),
		User: how.User, Port: how.Port, Become: ssh.Become(how.Become), Jump: how.Jump,
		IdentityFile: how.IdentityFile, KnownHosts: how.KnownHosts, HostKey: how.HostKey,
		Attested: f.hostKeys.attested(h), // host keys from PuppetDB, if the inventory asks for them
	}
	if _, bigIP := f.cluster.BigIP(h.Name); bigIP { // never send the hosts' sudo password to a BIG-IP
		return t
	}
	if t.SudoPassword = f.opts.SudoPassword; how.BecomePassword.IsSet() {
		t.SudoPassword = func(context.Context) (string, error) { return how.BecomePassword.Reveal(), nil }
	}
	return t
}

// ConnectAll connects to hosts in parallel and returns the errors by host name. If ask is not nil, it is called
// to probe each connected host.
func (f *Fleet) ConnectAll(ctx context.Context, hosts []inventory.Host, ask func(context.Context, Reader) error) map[string]error {
	f.prefetchHostKeys(ctx, hosts)
	timeouts := f.newTimeouts() // gives up on silent workers once all other hosts have answered
	defer timeouts.end()
	slots := make(chan struct{}, f.opts.Parallel)
	var inProgress *window
	if f.opts.ReadOnly {
		inProgress = newWindow() // saves memory by starting fewer hosts while the local CPUs are busy
	}
	connect := func(h inventory.Host) error {
		if len(hosts) > maxBurst {
			_ = wait.Sleep(ctx, rand.N(spread))
		}
		ctx, v := timeouts.begin(ctx, h.Name)
		defer v.end()
		c, err := f.connect(ctx, h, v.answered)
		if err != nil || ask == nil {
			return err
		}
		v.asked(c)
		return ask(ctx, c)
	}
	var mu sync.Mutex
	failed := map[string]error{}
	var all sync.WaitGroup
	for _, h := range hosts {
		slots <- struct{}{}
		leave := inProgress.enter()
		all.Go(func() {
			defer func() { <-slots }()
			defer leave()
			if err := report.Visit(f.opts.Sink, f.opts.Now, h.Name, "look", func() error { return connect(h) }); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed[h.Name] = err
			}
		})
	}
	all.Wait()
	return failed
}

// Each calls do for each name in parallel. The returned errors have the same indexes as the names.
func (f *Fleet) Each(names []string, do func(i int, name string) error) []error {
	errs := make([]error, len(names))
	var g errgroup.Group
	g.SetLimit(f.opts.Parallel)
	for i, name := range names {
		g.Go(func() error {
			errs[i] = do(i, name)
			return nil
		})
	}
	_ = g.Wait()
	return errs
}

// BeforeRetry waits before unreachable hosts are tried again. It closes their possibly broken connections, except
// those that hold the cluster-wide lock (c.claims).
func (f *Fleet) BeforeRetry(ctx context.Context, names ...string) {
	for _, name := range names {
		f.mu.Lock()
		c := f.conns[name]
		claims := c != nil && c.claims
		f.mu.Unlock()
		if !claims {
			f.Disconnect(name)
		}
	}
	_ = wait.Sleep(ctx, retryDelay)
}

// Disconnect ends the connection to a host, if there is one.
func (f *Fleet) Disconnect(name string) {
	f.mu.Lock()
	c := f.conns[name]
	delete(f.conns, name)
	f.mu.Unlock()
	if c != nil {
		c.Close()
	}
}
