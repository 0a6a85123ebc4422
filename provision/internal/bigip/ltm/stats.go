package ltm

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

// count reads the connections of one pool that has closed members and is not counted yet, and reports whether there was one.
func (r *run) count(ctx context.Context) (bool, error) {
	for key, timer := range r.timers {
		ref := ref{kindPool, key.pool}
		if timer.phase != leaving && timer.phase != draining || r.counted[ref] {
			continue
		}
		if r.read[ref].IsZero() {
			r.doubted[ref] = true // reading it later would discard the numbers
			return true, nil
		}
		var stats icontrol.Stats
		// Without numbers a member waits for its deadline.
		if err := r.unit.Get(ctx, r.owner.path(ref)+"/members/stats", &stats); err != nil && !icontrol.Refusal(err) {
			return false, err
		}
		open := map[netip.AddrPort]int{}
		for _, row := range stats.Rows() {
			if port, connections := row["port"].Value, row["serverside.curConns"].Value; port != nil && connections != nil {
				open[netip.AddrPortFrom(address(row["addr"].Description), uint16(*port))] = int(*connections)
			}
		}
		pool := r.have[ref]
		pool.members = slices.Clone(pool.members)
		for i, m := range pool.members {
			pool.members[i].connections = -1
			if connections, ok := open[m.addr]; ok {
				pool.members[i].connections = connections
			}
		}
		r.have[ref], r.counted[ref] = pool, true
		return true, nil
	}
	return false, nil
}

// Stats returns the traffic of the cluster's Services from one request. A Service for which the
// device reports no numbers is left out. It fails before the first Load.
func (b *Balancer) Stats(ctx context.Context) (map[Key]Traffic, error) {
	unit := b.current()
	if unit == nil {
		return nil, fmt.Errorf("%w: it has not been read yet", icontrol.ErrUnavailable)
	}
	var stats icontrol.Stats
	if err := unit.Get(ctx, kindVirtual.collection()+"/stats?$select=tmName,totRequests,clientside.curConns,clientside.totConns,clientside.bitsIn,clientside.bitsOut", &stats); err != nil {
		return nil, err
	}
	rows := stats.Rows()
	b.mu.Lock()
	defer b.mu.Unlock()
	traffic := map[Key]Traffic{}
	for _, row := range rows {
		name, _ := strings.CutPrefix(row["tmName"].Description, b.owner.fullPath(""))
		key, _, _, _ := b.owner.parse(name)
		e, virtual := b.services[key], ref{kindVirtual, name}
		if e == nil || !e.have.owns(virtual) || row["clientside.totConns"].Value == nil {
			continue
		}
		number := func(name string) uint64 {
			if row[name].Value == nil {
				return 0
			}
			return *row[name].Value
		}
		e.meter.add(unit, virtual, Traffic{
			Connections: number("clientside.totConns"), Requests: number("totRequests"),
			BytesIn: number("clientside.bitsIn") / 8, BytesOut: number("clientside.bitsOut") / 8,
		})
		sum := e.meter.total
		sum.Open = traffic[key].Open + number("clientside.curConns")
		sum.HTTP = traffic[key].HTTP || row["totRequests"].Value != nil && slices.ContainsFunc(e.have[virtual].profiles, profile.isHTTP)
		traffic[key] = sum
	}
	return traffic, nil
}

// meter adds up by how much the counters of a Service's virtual servers grow. Their plain sum would fall when one of
// them is deleted, and jump with a failover. Prometheus would take either for a burst, and an autoscaler would act on it.
type meter struct {
	unit  *icontrol.Client // that last is from
	last  map[ref]Traffic
	total Traffic
}

// add takes the counters of a virtual server. The first of each unit are only what later ones are compared with.
func (m *meter) add(unit *icontrol.Client, virtual ref, now Traffic) {
	if m.unit != unit {
		m.unit, m.last = unit, map[ref]Traffic{}
	}
	before, known := m.last[virtual]
	if m.last[virtual] = now; !known {
		return
	}
	growth := func(before, now uint64) uint64 {
		if now < before { // the counter has begun anew
			return now
		}
		return now - before
	}
	m.total.Connections += growth(before.Connections, now.Connections)
	m.total.Requests += growth(before.Requests, now.Requests)
	m.total.BytesIn += growth(before.BytesIn, now.BytesIn)
	m.total.BytesOut += growth(before.BytesOut, now.BytesOut)
}
