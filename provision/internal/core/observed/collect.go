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
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// Source holds the inventory and the SSH connections through which a cluster's state is read.
type Source struct {
	Cluster *inventory.Cluster
	Fleet   *fleet.Fleet
	Now     func() time.Time
	// Permit is called before each write to the API or etcd, and may reject it.
	Permit func(context.Context) (context.Context, context.CancelFunc, error)
}

// Request selects the data to collect.
type Request struct {
	Selection
	// Reads returns what to read on a host, besides what every run needs. It may be nil.
	Reads func(name string) probe.Scope
	// Keys holds the CAs and keys for a new cluster. If a cluster exists, Collect overwrites it with that
	// cluster's.
	Keys *trust.Bundle
	// Inspect tolerates hosts whose membership file names another cluster or host: they are left out when the cluster
	// is identified.
	Inspect bool
	// Health also looks for faults that no plan depends on: API.Kubelets, API.Balancing, Etcd.Full, the snapshots of etcd
	// in the probes of masters, and Service in those of BIG-IPs.
	Health bool
	// Units also asks each unit whether it works, and reads more of each host's vitals.
	Units bool
}

// collector holds the working data of one call of Collect, and the State that it fills in.
type collector struct {
	Source
	want Request
	*State

	reader    *Reader
	prober    probe.Prober
	firstKeys *trust.Bundle // credentials from the first master; nil if it could not provide them
	unitFails chan struct{} // closed once a unit is known not to work; nil if the units are not asked
}

// Collect connects to the hosts, reads their state with one script each (the probe), and then queries the
// API and etcd. The Reader reads more on demand. Failures are recorded in the State; the only error returned
// is an *InterruptedError.
func (s Source) Collect(ctx context.Context, want Request) (*State, *Reader, error) {
	c := &collector{Source: s, want: want, State: &State{
		Probes: map[string]probe.Snapshot{}, Unreachable: map[string]error{},
	}}
	c.probeAll(ctx)
	if ctx.Err() != nil { // do not report canceled probes as unreachable hosts
		return nil, nil, c.interrupted(ctx)
	}
	c.copiesUnderOtherNames(ctx)
	s.afterProbes(ctx, c)
	if c.copiesUnderSameNames(ctx) { // they have counted as members so far
		c.State.Access.Close()
		s.afterProbes(ctx, c)
	}
	if ctx.Err() != nil { // the cancellation may have left the state incomplete
		return nil, nil, c.interrupted(ctx)
	}
	return c.State, c.reader, nil
}

// afterProbes collects all of the state but the probes: it identifies the cluster from them, and asks it.
func (s Source) afterProbes(ctx context.Context, c *collector) {
	c.Cluster, c.State = s.Cluster, &State{
		Probes: c.Probes, Unreachable: c.Unreachable, Machines: map[string]Lookup{}, Etcd: Etcd{Disputed: errUnconfirmed},
	}
	c.leaveOutLost()
	c.Masters = c.recordedMasters()
	c.identify(ctx)
	c.leaveOutFull()
	c.State.Access = c.access()
	c.reader = &Reader{source: s, state: c.State, direct: c.State.Access}
	if c.Phase == identity.Existing {
		recordServices, recordUnits := c.askServices(ctx), c.askUnits(ctx)
		c.askCluster(ctx)
		recordServices()
		recordUnits()
	} else {
		c.API.NodesErr = cmp.Or(c.Err, c.KeysErr, cluster.ErrNoCluster)
	}
	c.useGivenKeys()
}

// identify decides whether the cluster exists (Phase) and which master has its CAs (CAHolder). On empty masters, the
// cluster is that of the given keys, if there are any.
func (c *collector) identify(ctx context.Context) {
	c.Result, c.Err = identity.Of(c.Cluster, c.own())
	if keys := c.want.GivenKeys; keys != nil && c.Phase != identity.Existing {
		c.Result, c.Err = identity.Result{Phase: identity.Beginning}, identity.Restorable(c.Cluster, c.Probes, keys.UID())
		*c.want.Keys, c.UID = *keys, keys.UID()
		return
	}
	if c.Err == nil {
		if c.KeysErr = c.readKeys(ctx); c.KeysErr != nil {
			c.Result = identity.Result{}
		}
	}
}

// useGivenKeys makes the given keys those of the run, if the masters have others. Theirs were needed until now, to ask
// whether etcd has a quorum.
func (c *collector) useGivenKeys() {
	keys := c.want.GivenKeys
	if keys == nil || !slices.ContainsFunc(trust.Files(), func(f pki.File) bool { return keys.Digest(f.Path) != c.want.Keys.Digest(f.Path) }) {
		return
	}
	c.State.Access.Close()
	*c.want.Keys = *keys
	c.State.Access = c.access()
}

// own returns the probe results from which the cluster is identified: all of them or, with Request.Inspect, all but
// those of hosts that belong elsewhere.
func (c *collector) own() map[string]probe.Snapshot {
	if !c.want.Inspect {
		return c.Probes
	}
	own := maps.Clone(c.Probes)
	for _, p := range identity.Foreign(c.Cluster, c.Probes) {
		delete(own, p.Host)
	}
	return own
}

// Access returns an unopened cluster client that tunnels through those of the masters that are connected.
func (s Source) Access(keys *trust.Bundle, masters []inventory.Host) *cluster.Client {
	a := &cluster.Client{Port: uint16(s.Cluster.API.Port), Bundle: keys, Now: s.Now, Permit: s.Permit} //nolint:gosec // a validated port
	a.Factor = wait.Factor(s.Cluster.TimeoutFactor)
	for _, m := range masters {
		if s.Fleet.Connected(m.Name) {
			a.Masters = append(a.Masters, cluster.Master{Name: m.Name, Address: m.Address, Dial: s.Fleet.Reader(m.Name).DialContext})
		}
	}
	return a
}

// access returns a client that uses all masters but copies. Those that are being removed or are full come last,
// because they may stop answering during the run.
func (c *collector) access() *cluster.Client {
	leaves := func(h inventory.Host) int {
		if c.want.Leaves(h.Name) || c.LeftOut(h.Name) != nil {
			return 1
		}
		return 0
	}
	masters := slices.DeleteFunc(slices.Clone(c.Cluster.KubeMasters), func(h inventory.Host) bool { return c.Copy(h.Name) != nil })
	slices.SortStableFunc(masters, func(a, b inventory.Host) int { return cmp.Compare(leaves(a), leaves(b)) })
	a := c.Source.Access(c.want.Keys, masters)
	for i, m := range a.Masters {
		a.Masters[i].LeftOut = c.LeftOut(m.Name) != nil
	}
	return a
}

// readKeys replaces the request's keys with those of the existing cluster, if there is one.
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

// LookKeys obtains credentials for the cluster from a master. It reads no private keys if the master can
// sign a client certificate itself. Otherwise it falls back to reading them, and the result read gives the
// reason, for a warning.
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
	if err != nil || errors.Is(why, trust.ErrUnsealed) { // older drover versions wrote no checksum file; apply adds it
		why = nil
	}
	return keys, why, err
}

// InterruptedError means that Collect was canceled.
type InterruptedError struct {
	Cause error
	Hosts []string // hosts that had not answered, in inventory order
}

// mostSilent is the maximum number of hosts named in the error message.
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

// Probe reads the state of a host, or of a BIG-IP through its routing shell (imish).
func (s Source) Probe(ctx context.Context, name string, scope probe.Scope) (probe.Snapshot, error) {
	if _, bigIP := s.Cluster.BigIP(name); bigIP {
		return probe.RoutingShell(ctx, s.Fleet.Reader(name))
	}
	return probe.Probe(ctx, s.Fleet.Reader(name), scope)
}

// Script returns the shell script that Probe runs on a host, or "" for a BIG-IP.
func (s Source) Script(name string, scope probe.Scope) host.Code {
	if _, bigIP := s.Cluster.BigIP(name); bigIP {
		return ""
	}
	return scope.Script()
}
