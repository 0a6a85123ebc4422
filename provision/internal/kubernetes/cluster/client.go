package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/wait"
)

// ErrNoCluster is returned for requests that are made before the cluster exists. See Client.Open.
var ErrNoCluster = errors.New("there is no cluster yet")

// Master is a connected master.
type Master struct {
	Name    string
	Address netip.Addr
	LeftOut bool // the run does not repair it, so its etcd is not waited for
	// Dial opens a network connection from the master.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Client reaches a cluster's API servers and etcd through the SSH connections to its masters. It is safe for
// concurrent use.
type Client struct {
	Masters Masters       // the connected masters
	Port    uint16        // of the API servers
	Bundle  *trust.Bundle // the cluster's CAs, from which drover gets its client certificates
	Now     func() time.Time
	Factor  wait.Factor // stretches the time limits of connections
	// Permit is called before each write, and may refuse the write or set its deadline. nil permits all writes.
	Permit func(context.Context) (context.Context, context.CancelFunc, error)

	mu       sync.Mutex
	exists   bool              // set by Open
	clients  map[string]client // by master
	replaced []*kube.Client    // replaced clients, which may still be in use

	affinity affinity  // the master to try first
	requests coalescer // merges identical concurrent reads
	// snapshot is the cache of a Client that was returned by Snapshot, and nil otherwise. Such a Client uses the
	// connections and state of the original one, which root returns.
	snapshot *snapshot
}

// Open marks that the cluster exists or is being created. Before that, all requests return
// ErrNoCluster.
func (a *Client) Open() {
	a = a.root()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.exists = true
}

// Exists reports whether Open was called.
func (a *Client) Exists() bool {
	a = a.root()
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.exists
}

// Load reads the pods of the cluster and the nodes that they can run on.
func (a *Client) Load(ctx context.Context) (kube.Load, error) {
	api, err := a.API(ctx)
	if err != nil {
		return kube.Load{}, err
	}
	return api.Load(ctx)
}

// readyLimit is the time limit for a readiness check of one API server.
const readyLimit = 5 * time.Second

// API returns a client of a ready API server. The one that answered last is tried first.
func (a *Client) API(ctx context.Context) (*kube.Client, error) {
	if !a.Exists() {
		return nil, ErrNoCluster
	}
	return cached(a, "api", func() (*kube.Client, error) { return a.root().ready(ctx) })
}

// ready returns a client of the first API server that is ready.
func (a *Client) ready(ctx context.Context) (*kube.Client, error) {
	var errs []error
	for _, m := range a.affinity.preferred(a.Masters) {
		c, err := a.APIOf(ctx, m.Name)
		if err == nil {
			err = a.Ready(ctx, m.Name)
		}
		if err == nil {
			a.affinity.prefer(m.Name)
			return c, nil
		}
		errs = append(errs, err)
	}
	if len(errs) == 0 {
		return nil, errors.New("no master is connected")
	}
	return nil, fmt.Errorf("no API server answers: %w", errors.Join(errs...))
}

// Ready returns nil if the API server of one master is ready.
func (a *Client) Ready(ctx context.Context, master string) error {
	c, err := a.APIOf(ctx, master)
	if err != nil {
		return err
	}
	ctx, cancel := wait.WithTimeout(ctx, readyLimit)
	defer cancel()
	if err := c.Ready(ctx); err != nil {
		return fmt.Errorf("kube-apiserver on %s: %w", master, err)
	}
	return nil
}

// CanStopAPIServer returns nil if the API server of a master may be stopped: the API server of one of the other
// masters is ready, or there are no other masters. If none is ready, not even the one on master, the error wraps
// ErrOutOfService: stopping it would then lose nothing.
func (a *Client) CanStopAPIServer(ctx context.Context, master string, others []string) error {
	if len(others) == 0 {
		return nil
	}
	errs := make([]error, len(others))
	for i, name := range others {
		if errs[i] = a.Ready(ctx, name); errs[i] == nil {
			return nil
		}
	}
	switch err := a.Ready(ctx, master); {
	case host.Lost(err): // SSH failed, but the API server may still be serving other clients
		return fmt.Errorf("cannot tell whether it is needed: %w", err)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrOutOfService, err)
	}
	return fmt.Errorf("it is the only API server that is ready: %w", errors.Join(errs...))
}

// APIOf returns a client of the API server of one master, ready or not.
func (a *Client) APIOf(_ context.Context, master string) (*kube.Client, error) {
	a = a.root()
	if !a.Exists() {
		return nil, ErrNoCluster
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.Now()
	if c := a.clients[master]; c.Client != nil && now.Before(c.until) {
		return c.Client, nil
	}
	m, err := a.Masters.named(master)
	if err != nil {
		return nil, err
	}
	cert, key, err := a.Bundle.Access(pki.ClusterCA, now)
	if err != nil {
		return nil, fmt.Errorf("create drover's client certificate for the API: %w", err)
	}
	c, err := kube.Connect(kube.Config{
		Server: "https://" + netip.AddrPortFrom(m.Address, a.Port).String(),
		CA:     a.Bundle.Trusted(pki.ClusterCA), ClientCert: cert, ClientKey: key,
		Dial: m.Dial, Permit: a.Permit, Factor: a.Factor,
	})
	if err != nil {
		return nil, err
	}
	if a.clients == nil {
		a.clients = map[string]client{}
	}
	if old := a.clients[master].Client; old != nil {
		a.replaced = append(a.replaced, old) // it may still be in use
	}
	a.clients[master] = client{c, now.Add(pki.APIValidity / 2)}
	return c, nil
}

// client is a client of an API server. It is replaced after half the validity of its certificate,
// because a run that drains nodes can take longer than that validity.
type client struct {
	*kube.Client
	until time.Time
}

// Close closes all clients.
func (a *Client) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.clients {
		c.Close()
	}
	for _, c := range a.replaced {
		c.Close()
	}
	a.clients, a.replaced = nil, nil
}

// Masters are the masters through which a client reaches the cluster.
type Masters []Master

func (ms Masters) named(name string) (Master, error) {
	for _, m := range ms {
		if m.Name == name {
			return m, nil
		}
	}
	return Master{}, fmt.Errorf("master %s is not connected", name)
}

// Answering returns the master whose API server was ready last, or else the first. The client must have masters.
func (a *Client) Answering() Master { return a.root().affinity.preferred(a.Masters)[0] }

// PassOverLostEtcd has the second master tried first if the etcd of the first is not healthy. An API server that has
// just lost its etcd says for a moment that it is ready, and requests to it then hang.
func (a *Client) PassOverLostEtcd(ctx context.Context) {
	if len(a.Masters) > 1 && a.EtcdHealthyOn(ctx, a.Masters[0].Name) != nil {
		a.root().affinity.prefer(a.Masters[1].Name)
	}
}

// affinity remembers the master that answered last, so that it is tried first.
type affinity struct {
	mu   sync.Mutex
	last string
}

func (a *affinity) preferred(masters Masters) []Master {
	a.mu.Lock()
	defer a.mu.Unlock()
	var first, rest []Master
	for _, m := range masters {
		if m.Name == a.last {
			first = append(first, m)
		} else {
			rest = append(rest, m)
		}
	}
	return append(first, rest...)
}

func (a *affinity) prefer(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = name
}
