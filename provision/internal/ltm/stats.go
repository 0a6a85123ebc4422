package ltm

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/internal/icontrol"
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
	if err := unit.Get(ctx, kindVirtual.collection()+"/stats", &stats); err != nil {
		return nil, err
	}
	rows := stats.Rows()
	b.mu.Lock()
	defer b.mu.Unlock()
	traffic := map[Key]Traffic{}
	for _, row := range rows {
		name, _ := strings.CutPrefix(row["tmName"].Description, b.owner.fullPath(""))
		key, _, _, _ := b.owner.parse(name)
		if e := b.services[key]; e == nil || !e.have.owns(ref{kindVirtual, name}) || row["clientside.totConns"].Value == nil {
			continue
		}
		number := func(name string) uint64 {
			if row[name].Value == nil {
				return 0
			}
			return *row[name].Value
		}
		sum := traffic[key]
		sum.Open += number("clientside.curConns")
		sum.Connections += number("clientside.totConns")
		sum.Requests += number("totRequests")
		sum.BytesIn += number("clientside.bitsIn") / 8
		sum.BytesOut += number("clientside.bitsOut") / 8
		traffic[key] = sum
	}
	return traffic, nil
}
