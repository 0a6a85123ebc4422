package bigip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/traffic"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// unit is one BIG-IP. Its methods need mu held, except watch and ServeHTTP.
type unit struct {
	lab, name string
	address   netip.Addr
	ctx       context.Context // ends when the unit is discarded
	cancel    context.CancelFunc
	device    *bigiptest.Device
	network   *traffic.Network
	plane     *traffic.Plane
	prober    *traffic.Prober
	byPath    atomic.Bool   // see ByPath
	delay     atomic.Int64  // of a write, in nanoseconds
	writers   chan struct{} // one for each write that is being delayed
	written   atomic.Bool   // the plane may be behind a write

	mu       *sync.Mutex
	group    []*unit // itself, or both units of its pair
	boot     *boot   // nil while the router is off
	problems error   // what the last carry could not do
}

// boot is what lasts from power on to power off.
type boot struct {
	identity  uint64 // of the router's network namespace
	api       *http.Server
	addresses map[netip.Addr]bool // the virtual addresses that the router has; nil before the first
}

func newUnit(ctx context.Context, lab string, router topology.Machine, mu *sync.Mutex) *unit {
	u := &unit{lab: lab, name: router.Name, address: router.Address(), mu: mu, writers: make(chan struct{}, 2)}
	u.ctx, u.cancel = context.WithCancel(ctx)
	u.group = []*unit{u}
	// Unverified: that a real device lets a Manager save and sync.
	u.device = bigiptest.New(bigiptest.Options{Hostname: u.name, ManagersSave: true, Stats: u.stats})
	u.device.AddUser("admin", AdminPassword, bigiptest.Administrator, "")
	u.network = &traffic.Network{Control: network.Sockets(network.Namespace(lab, u.name))}
	u.plane, u.prober = traffic.New(u.network), traffic.NewProber(u.network, u.device.SetHealth)
	return u
}

// isGroup reports whether names are those of the unit and, in a pair, its peer.
func (u *unit) isGroup(names []string) bool {
	return len(names) == len(u.group) && !slices.ContainsFunc(u.group, func(g *unit) bool { return !slices.Contains(names, g.name) })
}

// follow switches the unit off and on with its router.
func (u *unit) follow() error {
	identity := network.Identity(u.lab, u.name)
	if u.boot != nil && u.boot.identity != identity {
		u.switchOff()
	}
	if u.boot != nil || identity == 0 {
		return nil
	}
	cert, err := certificate(u.name, u.address)
	if err != nil {
		return fmt.Errorf("%s: its certificate: %w", u.name, err)
	}
	l, err := u.network.Listen(u.ctx, netip.AddrPortFrom(u.address, 443))
	if err != nil {
		return fmt.Errorf("%s: its management API: %w", u.name, err)
	}
	u.boot = &boot{identity: identity, api: &http.Server{Handler: u, ReadHeaderTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0)}}
	u.device.SetPhase(bigiptest.Running)
	u.carry()
	go u.boot.api.Serve(tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{cert}})) //nolint:errcheck // ends with switchOff
	return nil
}

// switchOff loses what is not saved. The other unit of a pair takes over.
func (u *unit) switchOff() {
	if u.boot == nil {
		return
	}
	u.boot.api.Close()
	u.device.SetPhase(bigiptest.Off)
	u.device.Reboot()
	u.boot = nil
	u.carry()
}

// watch keeps the traffic in step with the configuration.
func (u *unit) watch() {
	for {
		select {
		case <-u.ctx.Done():
			return
		case <-u.device.Changed():
		}
		u.mu.Lock()
		start := time.Now()
		u.carry()
		u.mu.Unlock()
		time.Sleep(time.Since(start)) // a large configuration that changes all the time leaves half of a processor
	}
}

// ServeHTTP serves the management API. Counters are read only after earlier writes have reached the traffic, so a
// disabled member without connections gets no new one.
func (u *unit) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		if u.byPath.Load() {
			body, _ := io.ReadAll(r.Body) // the device refuses a part of one
			r.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(body), `{"fullPath":`, `{"name":`)))
		}
		u.writers <- struct{}{}
		time.Sleep(time.Duration(u.delay.Load()))
		<-u.writers
		defer u.written.Store(true)
	} else if strings.HasSuffix(r.URL.Path, "/stats") {
		u.mu.Lock()
		if u.written.Load() {
			u.carry()
		}
		u.mu.Unlock()
	}
	u.device.ServeHTTP(w, r)
}

func (u *unit) stats(poolOrVirtual, member string) bigiptest.Stats {
	c := u.plane.VirtualCounters(poolOrVirtual)
	if member != "" {
		c = u.plane.MemberCounters(poolOrVirtual, member)
	}
	return bigiptest.Stats{Connections: c.Current, TotalConnections: c.Total, Requests: c.Requests, BytesIn: c.BytesIn, BytesOut: c.BytesOut}
}

// carry brings the traffic of the unit's group in step with its configuration. The virtual addresses of a pair
// float: the active unit serves the clients behind both routers. Both units probe.
func (u *unit) carry() {
	var active *unit
	var carried traffic.Config
	var fronts []*traffic.Network
	for _, g := range u.group {
		g.written.Store(false)
		var c bigiptest.Config
		if g.boot != nil {
			c, fronts = g.device.Config(), append(fronts, g.network)
		}
		g.prober.Apply(g.ctx, watchesOf(c))
		if c.Active {
			active = g
			carried, g.problems = trafficOf(c)
		} else { // first, because it may have the ports that the other unit needs
			g.problems = g.plane.Apply(g.ctx, traffic.Config{})
		}
	}
	if active == nil {
		return
	}
	for _, g := range u.group {
		if g.boot != nil {
			active.problems = errors.Join(active.problems, g.setAddresses(carried.Virtuals))
		}
	}
	active.problems = errors.Join(active.problems, active.plane.Apply(active.ctx, carried, fronts...))
}

// setAddresses gives the router the addresses of these virtual servers, and takes others away.
func (u *unit) setAddresses(virtuals []traffic.Virtual) error {
	namespace, wanted := network.Namespace(u.lab, u.name), map[netip.Addr]bool{}
	var add, remove []netip.Addr
	for _, v := range virtuals {
		if a := v.Destination.Addr(); a.Is4() && !a.IsUnspecified() && a != u.address {
			if wanted[a] = true; !u.boot.addresses[a] {
				add = append(add, a)
			}
		}
	}
	for a := range u.boot.addresses {
		if !wanted[a] {
			remove = append(remove, a)
		}
	}
	if len(add)+len(remove) == 0 {
		return nil
	}
	if u.boot.addresses == nil {
		if err := network.PrepareVirtualServers(u.ctx, namespace); err != nil {
			return fmt.Errorf("%s: %w", u.name, err)
		}
	}
	if err := network.SetVirtualAddresses(u.ctx, namespace, add, remove); err != nil {
		u.boot.addresses = nil // unknown: the next call begins anew
		return fmt.Errorf("%s: virtual addresses: %w", u.name, err)
	}
	u.boot.addresses = wanted
	return nil
}
