package traffic

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// connectLimit is how long a member may leave a SYN unanswered: a BIG-IP sends it again three times, 3 s apart.
const connectLimit = 12 * time.Second

// flow is one connection of a client, with the member that was chosen for it.
type flow struct {
	port        port
	virtual     *virtual
	member      *member
	persistence *persistence // nil if the virtual server has none
	http        bool
	idleTimeout time.Duration
	idle        *time.Timer // ends the flow; nil if it may be silent forever
	ended       context.Context
	end         context.CancelFunc
}

// connect chooses a member for a new connection and connects to it. It returns nil if the client cannot be served.
// Otherwise the caller has to call release.
func (p *Plane) connect(ctx context.Context, at port, client netip.Addr) (*flow, net.Conn) {
	var tried []*member
	for {
		p.mu.Lock()
		f := p.admit(ctx, at, client, tried)
		if f == nil {
			p.mu.Unlock()
			return nil, nil
		}
		network, from, to := p.home, netip.Addr{}, f.member.Address
		if f.virtual.KeepSource { // answers to the client's address come back to where the client is
			network, from = at.front, client
		}
		p.mu.Unlock()

		limited, cancel := context.WithTimeout(f.ended, connectLimit)
		server, err := network.dial(limited, at.protocol, from, to)
		cancel()
		if err == nil {
			return f, server
		}
		p.release(f)
		tried = append(tried, f.member)
	}
}

// admit returns a new flow to a member that is not among tried, or nil. The caller holds p.mu.
func (p *Plane) admit(ctx context.Context, at port, client netip.Addr, tried []*member) *flow {
	i := slices.IndexFunc(p.serving[at.destination], func(v *virtual) bool { return !v.Disabled && v.Source.Contains(client) })
	if i < 0 || p.ports[at] == nil {
		return nil
	}
	v := p.serving[at.destination][i]
	pl := p.pools[v.Pool]
	if pl == nil || len(tried) > pl.ReselectTries {
		return nil
	}
	m := v.persisted(client, pl)
	if m == nil || slices.Contains(tried, m) {
		if m = pl.choose(tried); m == nil {
			return nil
		}
	}
	f := &flow{port: at, virtual: v, member: m, http: v.HTTP, idleTimeout: v.IdleTimeout}
	f.ended, f.end = context.WithCancel(ctx)
	if v.IdleTimeout > 0 {
		f.idle = time.AfterFunc(v.IdleTimeout, f.end)
	}
	if v.Persistence > 0 {
		if f.persistence = v.persists[client]; f.persistence == nil || f.persistence.member != m {
			f.persistence = &persistence{member: m}
		}
		f.persistence.used, v.persists[client] = time.Now(), f.persistence
	}
	v.counters.open()
	if len(tried) > 0 {
		v.counters.Total-- // the client has made one connection, however many members are tried
	}
	m.counters.open()
	p.flows[f] = true
	return f
}

// persisted returns the member of pl that a client stays with, or nil.
func (v *virtual) persisted(client netip.Addr, pl *pool) *member {
	r := v.persists[client]
	if r == nil || time.Since(r.used) >= v.Persistence || pl.byName[r.member.Name] != r.member {
		return nil
	}
	if r.member.State != Up && r.member.State != Draining {
		return nil
	}
	return r.member
}

// choose returns the next member that is up and not among tried, or nil.
func (pl *pool) choose(tried []*member) *member {
	for n := range pl.members {
		i := (pl.next + n) % len(pl.members)
		if m := pl.members[i]; m.State == Up && !slices.Contains(tried, m) {
			pl.next = i + 1
			return m
		}
	}
	return nil
}

func (c *Counters) open() {
	c.Current++
	c.Total++
	c.Max = max(c.Max, c.Current)
}

// carried notes bytes from (in) and to (out) the client.
func (p *Plane) carried(f *flow, in, out int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range [...]*Counters{&f.virtual.counters, &f.member.counters} {
		c.BytesIn += int64(in)
		c.BytesOut += int64(out)
	}
	if f.idle != nil {
		f.idle.Reset(f.idleTimeout)
	}
	if f.persistence != nil {
		f.persistence.used = time.Now()
	}
}

// release ends a flow and forgets it.
func (p *Plane) release(f *flow) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f.end()
	if f.idle != nil {
		f.idle.Stop()
	}
	f.virtual.counters.Current--
	f.member.counters.Current--
	delete(p.flows, f)
}
