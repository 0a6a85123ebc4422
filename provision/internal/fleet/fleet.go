package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/listener"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan/report"
)

// Options configures the connections. The zero value is usable.
type Options struct {
	SSH ssh.Options
	// SudoPassword returns the sudo password for hosts that have none in the inventory. It may be nil.
	SudoPassword func(context.Context) (string, error)
	// Parallel is how many hosts are connected to and probed at once; 0 means 512.
	Parallel int
	// ReadOnly promises that the run changes nothing, as with plan and check. Writer then fails, and
	// connections may be closed early: see Suspend.
	ReadOnly bool
	Now      func() time.Time
	// Sink receives an event for each host that is connected to and probed. It may be nil.
	Sink report.Sink
	// Command receives every command that a host has run, from many goroutines. It may be
	// nil.
	Command func(report.Command)
	// Warn receives warnings, from any goroutine. It may be nil.
	Warn func(string)
}

// Fleet holds the SSH connections of one drover run to its hosts and BIG-IPs. It is safe for concurrent use.
type Fleet struct {
	cluster  *inventory.Cluster
	opts     Options
	hostKeys *hostKeys // nil unless host keys come from PuppetDB

	mu        sync.Mutex
	conns     map[string]*connection
	agents    map[string]puppet.Agent // what probes have found out about Puppet agents, by host
	suspended map[string]*suspended   // hosts that are not in conns, but reconnect on use
	closed    ssh.Stats               // the traffic of suspended connections
}

// connection is an SSH connection with the inventory entry that it was made for.
type connection struct {
	*ssh.Conn
	host   *inventory.Host
	claims bool // the connection is used to hold the fleet lock, and must stay open
}

// New returns a fleet without connections. The caller must close it.
func New(c *inventory.Cluster, o Options) *Fleet {
	if o.Parallel == 0 {
		o.Parallel = 512
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.SSH.Factor = wait.Factor(c.TimeoutFactor)
	// All connections share these caches.
	o.SSH.Files, o.SSH.Jumps, o.SSH.Keys = &ssh.Files{}, &ssh.Jumps{}, &ssh.Keys{}
	if c.SSH.ConfigFile != "" {
		o.SSH.ConfigFiles = []string{c.SSH.ConfigFile}
	}
	if o.Command != nil {
		o.SSH.Trace = func(t ssh.Trace) {
			o.Command(report.Command{
				Host: t.Host, Text: t.Cmd, Start: t.Start, Took: t.Took, Exit: t.Exit, Err: t.Err, Sent: t.Sent, Received: t.Received,
			})
		}
	}
	return &Fleet{
		cluster: c, opts: o, hostKeys: newHostKeys(c, o), agents: map[string]puppet.Agent{},
		conns: map[string]*connection{}, suspended: map[string]*suspended{},
	}
}

// Close ends the connections.
func (f *Fleet) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all sync.WaitGroup
	for _, c := range f.conns {
		all.Go(func() { c.Close() })
	}
	all.Wait()
	clear(f.conns)
	clear(f.suspended)
	f.opts.SSH.Jumps.Close()
}

// Reader probes a host and opens tunnels through it. It cannot change the host.
type Reader interface {
	host.Reader
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Reader returns the reader of a host. Without a connection, each of its methods fails.
func (f *Fleet) Reader(name string) Reader {
	f.mu.Lock()
	s := f.suspended[name]
	f.mu.Unlock()
	if s != nil {
		return s
	}
	c, err := f.conn(name)
	if err != nil {
		return unreached{name, err}
	}
	return c
}

// SecretsReader is like Reader, for commands that print secrets. It fails if sudo on the host logs the input or
// output of commands, unless the inventory waives that check.
func (f *Fleet) SecretsReader(ctx context.Context, name string) (Reader, error) {
	r := f.Reader(name)
	_, waived := f.cluster.Preflight.Waiver("sudo-logs", name)
	if h, _ := f.cluster.Host(name); waived || h.SSH.Become != inventory.BecomeSudo {
		return r, nil
	}
	return r, hostfacts.Unlogged(ctx, r, "would have to send secrets")
}

// Connected reports whether there is a connection to a host.
func (f *Fleet) Connected(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.conns[name] != nil || f.suspended[name] != nil
}

// Names are the hosts to which there is a connection, sorted.
func (f *Fleet) Names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	names := slices.AppendSeq(slices.Collect(maps.Keys(f.conns)), maps.Keys(f.suspended))
	slices.Sort(names)
	return names
}

func (f *Fleet) conn(name string) (*ssh.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.conns[name]; c != nil {
		return c.Conn, nil
	}
	return nil, fmt.Errorf("%s: there is no connection to it", name)
}

// unreached stands in for a host to which there is no connection. Its commands and dials fail with err.
type unreached struct {
	name string
	err  error
}

func (u unreached) Name() string { return u.name }
func (u unreached) Probe(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, u.err
}
func (u unreached) RunUnfenced(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, u.err
}
func (u unreached) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, u.err
}

// ErrNotLocked is returned when a writer is requested without a lease on the fleet lock, which lets only one
// drover run at a time change a cluster.
var ErrNotLocked = errors.New("nothing is changed without the fleet's lock, and this run has not taken it")

// Writer returns a fenced writer for a host. Its commands carry the lease's epoch as a fencing token, so the host
// rejects them once a later holder of the lock has changed that host.
func (f *Fleet) Writer(name string, lease *lock.Lease) (host.Writer, error) {
	return f.writer(name, lease)
}

func (f *Fleet) writer(name string, lease *lock.Lease) (*ssh.Writer, error) {
	if lease == nil || f.opts.ReadOnly {
		return nil, ErrNotLocked
	}
	c, err := f.conn(name)
	if err != nil {
		return nil, err
	}
	fence := ssh.Fence{Epoch: lease.Epoch, Dir: lock.EpochDir, Check: lease.Check, Superseded: func(err error) { lease.MarkLost(err.Error()) }}
	if _, bigIP := f.cluster.BigIP(name); bigIP { // a BIG-IP does not store the fencing token
		fence.Epoch = 0
	}
	return c.Writer(fence), nil
}

// FenceEarlierRuns makes all connected hosts reject earlier holders of the lock. It returns the errors by host.
func (f *Fleet) FenceEarlierRuns(lease *lock.Lease) map[string]error {
	failed := map[string]error{}
	for _, name := range f.Names() {
		w, err := f.writer(name, lease)
		if err == nil {
			err = w.FenceEarlierRuns(lease.Context())
		}
		if err != nil {
			failed[name] = err
		}
	}
	return failed
}

// Claims returns the connection for managing claims, the files on a master that represent the fleet lock. Its
// commands are not fenced, so they also work while the lock is not held.
func (f *Fleet) Claims(name string) lock.Conn {
	c, err := f.conn(name)
	if err != nil {
		return unreached{name, err}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if have := f.conns[name]; have != nil {
		have.claims = true
	}
	return c
}

// Listen opens ports on a host for a connectivity test, for at most a minute or until stop is called. It is the
// only change to a host that needs no lease.
func (f *Fleet) Listen(ctx context.Context, name string, at []netip.AddrPort) (stop func(context.Context) error, err error) {
	if s, ok := f.Reader(name).(*suspended); ok {
		if _, err := s.resume(ctx); err != nil {
			return nil, err
		}
	}
	c, err := f.conn(name)
	if err != nil {
		return nil, err
	}
	return listener.Start(ctx, c.Writer(ssh.Fence{}), at)
}

// Reached returns the address, port and host key of a host's connection.
func (f *Fleet) Reached(name string) ssh.Reached {
	c, err := f.conn(name)
	if err != nil {
		return ssh.Reached{}
	}
	return c.Reached()
}

// Stats returns the total traffic of all connections.
func (f *Fleet) Stats() (sum ssh.Stats) {
	f.mu.Lock()
	defer f.mu.Unlock()
	sum = f.closed
	for _, c := range f.conns {
		sum = add(sum, c.Stats())
	}
	return sum
}
