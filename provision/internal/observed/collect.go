package observed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/reset"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/listing"
)

// Source is what a cluster is observed by.
type Source struct {
	Cluster *inventory.Cluster
	Fleet   *fleet.Fleet
	Now     func() time.Time
	// Permit is asked before anything is written to the API or to etcd.
	Permit func(context.Context) (context.Context, context.CancelFunc, error)
}

// Request is what is to be observed.
type Request struct {
	Scope
	// Wanted is what the hosts are to have: it says where to look. It is worked out while they
	// are connected to. nil is nothing.
	Wanted func() resource.Set
	// Keys are those of a cluster that begins. They become those of the one that there is.
	Keys *trust.Bundle
	// Resets are what drover may have made on the hosts that are reset.
	Resets []reset.Host
	// Inspect observes a cluster also by those of the hosts that are not of another one.
	Inspect bool
	// Widens reports whether the caller will observe again with more hosts. Pods are then not listed yet. It may be nil.
	Widens func(*State) bool
}

// errNotAsked is what is known of something that a request does not ask for.
var errNotAsked = errors.New("it was not asked for")

// collector collects one state.
type collector struct {
	Source
	want Request
	*State

	wanted    chan struct{} // closed when resources are there
	resources resource.Set
	prober    facts.Prober
	probed    chan struct{} // closed when the first master was
	firstKeys *trust.Bundle // by which the first master lets drover look at its cluster; nil when it holds no whole bundle
	ahead     *prefetch     // nil: nothing was asked ahead
}

// Collect connects to the hosts, probes each once, and then asks their cluster. Why something
// could not be observed is part of the state; the only error is an *InterruptedError.
func (s Source) Collect(ctx context.Context, want Request) (*State, error) {
	c := &collector{Source: s, want: want, wanted: make(chan struct{}), probed: make(chan struct{}), State: &State{
		Probes: map[string]facts.Snapshot{}, Unreachable: map[string]error{}, Machines: map[string]Machine{}, Made: map[string]Made{},
		API:  API{NodesErr: errNotAsked, LoadErr: errNotAsked, WorkloadsErr: errNotAsked, Serving: errNotAsked},
		Etcd: Etcd{Disputed: errNotAsked}, Runs: Runs{Err: errNotAsked},
	}}
	c.probeAll(ctx)
	defer func() { c.ahead.end() }()
	c.lookForTraces(ctx)
	if ctx.Err() != nil { // what was not seen then is not unreachable
		return nil, c.interrupted(ctx)
	}
	c.Masters = c.noted()
	if c.Result, c.Err = identity.Of(s.Cluster, c.own()); c.Err == nil {
		if c.KeysErr = c.readKeys(ctx); c.KeysErr != nil {
			c.Result = identity.Result{}
		}
	}
	c.State.Access = c.access()
	if c.Phase == identity.Existing {
		c.askCluster(ctx)
	}
	if ctx.Err() != nil { // it may be why something was not told
		return nil, c.interrupted(ctx)
	}
	return c.State, nil
}

// own are the probes that tell which cluster the hosts are.
func (c *collector) own() map[string]facts.Snapshot {
	if !c.want.Inspect {
		return c.Probes
	}
	own := maps.Clone(c.Probes)
	for _, p := range identity.Foreign(c.Cluster, c.Probes) {
		delete(own, p.Host)
	}
	return own
}

// Access is the way to the cluster by those of these masters that were reached, not yet open.
func (s Source) Access(keys *trust.Bundle, masters []inventory.Host) *cluster.Client {
	a := &cluster.Client{Port: uint16(s.Cluster.API.Port), Bundle: keys, Now: s.Now, Permit: s.Permit} //nolint:gosec // a validated port
	for _, m := range masters {
		if s.Fleet.Connected(m.Name) {
			a.Masters = append(a.Masters, cluster.Master{Name: m.Name, Address: m.Address, Dial: s.Fleet.Reader(m.Name).DialContext})
		}
	}
	return a
}

// access is the way by all masters. Those that leave come last: they stop answering on the way.
func (c *collector) access() *cluster.Client {
	leaves := func(h inventory.Host) int {
		if slices.Contains(c.want.Leaving, h.Name) {
			return 1
		}
		return 0
	}
	masters := slices.Clone(c.Cluster.KubeMasters)
	slices.SortStableFunc(masters, func(a, b inventory.Host) int { return cmp.Compare(leaves(a), leaves(b)) })
	return c.Source.Access(c.want.Keys, masters)
}

// readKeys replaces the keys of a cluster that begins by those of the one that there is.
func (c *collector) readKeys(ctx context.Context) error {
	if c.CAHolder == "" {
		return nil
	}
	keys := c.firstKeys
	if keys == nil || c.CAHolder != c.Cluster.KubeMasters[0].Name {
		var err error
		if keys, c.KeysRead, err = c.LookKeys(ctx, c.CAHolder); err != nil {
			return err
		}
	}
	*c.want.Keys = *keys
	c.UID = keys.UID()
	return nil
}

// LookKeys gets from a master what it takes to look at its cluster: no private key, where the
// master can sign by itself. read is why the private keys had to be read; nil when they were not.
func (s Source) LookKeys(ctx context.Context, master string) (keys *trust.Bundle, read, err error) {
	keys, why := trust.ReadPublic(ctx, s.Fleet.Reader(master), s.Now())
	if why == nil || ctx.Err() != nil {
		return keys, nil, why
	}
	secrets, err := s.Fleet.SecretsReader(ctx, master)
	if err != nil {
		return nil, nil, errors.Join(why, err)
	}
	keys, err = trust.Read(ctx, secrets)
	if err != nil || errors.Is(why, trust.ErrUnsealed) { // of before there were seals: apply mends that
		why = nil
	}
	return keys, why, err
}

// InterruptedError says that an observation was ended before all hosts had answered.
type InterruptedError struct {
	Cause error
	Hosts []string // that had not, in the inventory's order
}

// mostSilent is how many hosts are named that had not answered.
const mostSilent = 10

func (e *InterruptedError) Error() string {
	if len(e.Hosts) == 0 {
		return e.Cause.Error()
	}
	return fmt.Sprintf("%v while these had not answered: %s", e.Cause, listing.Short(e.Hosts, mostSilent))
}

func (e *InterruptedError) Unwrap() error { return e.Cause }

func (c *collector) interrupted(ctx context.Context) error {
	e := &InterruptedError{Cause: context.Cause(ctx)}
	for _, h := range c.want.Hosts {
		if _, answered := c.Probes[h.Name]; !answered {
			e.Hosts = append(e.Hosts, h.Name)
		}
	}
	return e
}

// Probe looks at a host, or at what a BIG-IP's routing shell shows.
func (s Source) Probe(ctx context.Context, name string, scope facts.Scope) (facts.Snapshot, error) {
	if _, bigIP := s.Cluster.BigIP(name); bigIP {
		return facts.RoutingShell(ctx, s.Fleet.Reader(name))
	}
	return facts.Probe(ctx, s.Fleet.Reader(name), scope)
}

// Script is the script by which Probe looks at a host; "" of a BIG-IP.
func (s Source) Script(name string, scope facts.Scope) string {
	if _, bigIP := s.Cluster.BigIP(name); bigIP {
		return ""
	}
	return scope.Script()
}
