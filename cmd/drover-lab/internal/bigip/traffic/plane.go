package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Plane is the data plane of one BIG-IP. It is safe for concurrent use.
type Plane struct {
	home *Network // where connections with the BIG-IP's own address start

	mu       sync.Mutex
	ports    map[port]io.Closer
	serving  map[destination][]*virtual // the longest source prefix first
	virtuals map[string]*virtual
	pools    map[string]*pool
	flows    map[*flow]bool
}

type destination struct {
	protocol string
	address  netip.AddrPort
}

// port is a destination in one of the networks that clients come from.
type port struct {
	front *Network
	destination
}

type virtual struct {
	Virtual
	counters Counters
	persists map[netip.Addr]*persistence
}

// persistence ties a client's address to a member.
type persistence struct {
	member *member
	used   time.Time
}

type pool struct {
	Pool
	members []*member
	byName  map[string]*member
	next    int // index of the member whose turn it is
}

type member struct {
	Member
	pool     *pool
	counters Counters
}

// New returns a plane that carries nothing yet.
func New(home *Network) *Plane {
	return &Plane{home: home, ports: map[port]io.Closer{}, flows: map[*flow]bool{}}
}

// Apply makes the plane carry c for the clients in fronts, each of which has to have the virtual addresses. It resets
// the connections of the virtual servers, members and fronts that are gone; so an empty Config stops the plane.
// The error names the virtual servers that cannot listen. All others work.
func (p *Plane) Apply(ctx context.Context, c Config, fronts ...*Network) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setPools(c.Pools)
	p.setVirtuals(c.Virtuals)
	err := p.setPorts(ctx, fronts)
	for f := range p.flows {
		if p.ports[f.port] == nil || p.virtuals[f.virtual.Name] != f.virtual || !p.keeps(f.member) {
			f.end()
		}
	}
	return err
}

// keeps reports whether the open connections of m go on.
func (p *Plane) keeps(m *member) bool {
	return p.pools[m.pool.Name] == m.pool && m.pool.byName[m.Name] == m && (m.State != Down || !m.pool.ResetWhenDown)
}

func (p *Plane) setPools(wanted []Pool) {
	pools := make(map[string]*pool, len(wanted))
	for _, w := range wanted {
		pl := p.pools[w.Name]
		if pl == nil {
			pl = &pool{}
		}
		had := pl.byName
		pl.Pool, pl.members, pl.byName = w, nil, make(map[string]*member, len(w.Members))
		for _, wm := range w.Members {
			m := had[wm.Name]
			if m == nil {
				m = &member{pool: pl}
			}
			m.Member = wm
			pl.members, pl.byName[wm.Name] = append(pl.members, m), m
		}
		pools[w.Name] = pl
	}
	p.pools = pools
}

func (p *Plane) setVirtuals(wanted []Virtual) {
	had := p.virtuals
	p.virtuals, p.serving = make(map[string]*virtual, len(wanted)), map[destination][]*virtual{}
	for _, w := range wanted {
		v := had[w.Name]
		if v == nil {
			v = &virtual{persists: map[netip.Addr]*persistence{}}
		}
		v.Virtual, p.virtuals[w.Name] = w, v
		d := destination{w.Protocol, w.Destination}
		p.serving[d] = append(p.serving[d], v)
	}
	for _, same := range p.serving {
		slices.SortFunc(same, func(a, b *virtual) int { return b.Source.Bits() - a.Source.Bits() })
	}
}

func (p *Plane) setPorts(ctx context.Context, fronts []*Network) error {
	for at, open := range p.ports {
		if p.serving[at.destination] == nil || !slices.Contains(fronts, at.front) {
			open.Close()
			delete(p.ports, at)
		}
	}
	var errs []error
	for d, virtuals := range p.serving {
		for _, front := range fronts {
			if at := (port{front, d}); p.ports[at] == nil {
				open, err := p.open(ctx, at)
				if err != nil {
					errs = append(errs, fmt.Errorf("virtual server %s: %w", virtuals[0].Name, err))
					continue
				}
				p.ports[at] = open
			}
		}
	}
	return errors.Join(errs...)
}

// open serves a port until the result is closed.
func (p *Plane) open(ctx context.Context, at port) (io.Closer, error) {
	switch {
	case at.address.Port() == 0 || !at.address.Addr().Is4() || at.address.Addr().IsUnspecified():
		return nil, fmt.Errorf("the lab carries only one IPv4 address and port, not %s", at.address)
	case at.protocol == "tcp":
		l, err := at.front.Listen(ctx, at.address)
		if err == nil {
			go p.acceptTCP(ctx, at, l)
		}
		return l, err
	case at.protocol == "udp":
		l, err := at.front.listenUDP(ctx, at.address)
		if err == nil {
			go p.receiveUDP(ctx, at, l)
		}
		return l, err
	}
	return nil, fmt.Errorf("the lab carries only tcp and udp, not %s", at.protocol)
}

// VirtualCounters returns the counters of a virtual server; zero if there is none of that name.
func (p *Plane) VirtualCounters(name string) Counters {
	p.mu.Lock()
	defer p.mu.Unlock()
	if v := p.virtuals[name]; v != nil {
		return v.counters
	}
	return Counters{}
}

// MemberCounters returns the counters of a pool's member; zero if there is none of that name.
func (p *Plane) MemberCounters(pool, name string) Counters {
	p.mu.Lock()
	defer p.mu.Unlock()
	if pl := p.pools[pool]; pl != nil && pl.byName[name] != nil {
		return pl.byName[name].counters
	}
	return Counters{}
}
