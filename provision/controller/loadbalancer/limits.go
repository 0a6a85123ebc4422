package loadbalancer

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// quota counts the virtual servers of one device: those that are there, or are about to be.
type quota struct {
	config lbconfig.Config
	device lbconfig.Device

	mu          sync.Mutex
	byService   map[ltm.Key]int
	byNamespace map[string]int
	total       int
}

// set needs the mutex.
func (q *quota) set(key ltm.Key, n int) {
	more := n - q.byService[key]
	q.byService[key], q.byNamespace[key.Namespace], q.total = n, q.byNamespace[key.Namespace]+more, q.total+more
	if n == 0 {
		delete(q.byService, key)
	}
	if q.byNamespace[key.Namespace] == 0 {
		delete(q.byNamespace, key.Namespace)
	}
}

// learn takes in a reading of the device.
func (q *quota) learn(states []ltm.State) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range states {
		if key := (ltm.Key{Namespace: s.Namespace, Name: s.Name}); q.byService[key] == 0 {
			q.set(key, s.Virtuals())
		}
	}
}

// note sets how many a Service has.
func (q *quota) note(key ltm.Key, n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.set(key, n)
}

// reserve returns how many of the wanted virtual servers a Service gets: all, or else none if it is new, and otherwise
// what it has or the limits leave. If they are above a limit, lacks is the line of the inventory that would allow them.
func (q *quota) reserve(key ltm.Key, wanted, has int) (granted int, lacks string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, more := q.config.Namespace(key.Namespace), wanted-q.byService[key]
	above := func(count, limit int) bool { return count > cmp.Or(limit, math.MaxInt) }
	switch {
	case above(wanted, n.MaxEachService):
		lacks = line(key.Namespace, "max_virtual_servers_per_service", wanted)
	case above(q.byNamespace[key.Namespace]+more, n.MaxVirtuals):
		lacks = line(key.Namespace, "max_virtual_servers", q.byNamespace[key.Namespace]+more)
	case above(q.total+more, q.device.MaxVirtuals):
		lacks = fmt.Sprintf("max_virtual_servers = %d in the services block of %s", q.total+more, q.device.Name)
	}
	if granted = wanted; lacks != "" {
		left := func(limit, used int) int { return cmp.Or(limit, math.MaxInt32) - used + q.byService[key] }
		room := min(cmp.Or(n.MaxEachService, wanted), left(n.MaxVirtuals, q.byNamespace[key.Namespace]), left(q.device.MaxVirtuals, q.total))
		if granted = min(wanted, max(has, room)); has == 0 {
			granted = 0
		}
	}
	q.set(key, granted)
	return granted, lacks
}

// cutDown returns want with at most so many virtual servers, those that the device has first. It lets no client in that
// want does not, and the members go on following the pods.
func cutDown(want ltm.Service, has ltm.State, most int) ltm.Service {
	newLast := func(a, b bool) int { return map[bool]int{true: 1}[b] - map[bool]int{true: 1}[a] }
	served := func(p ltm.Port) bool { return len(portOf(has, p.Protocol, p.Port).Virtuals) > 0 }
	want.Ports = slices.SortedStableFunc(slices.Values(want.Ports), func(a, b ltm.Port) int { return newLast(served(a), served(b)) })
	if i := slices.IndexFunc(want.Ports, func(p ltm.Port) bool { return !served(p) }); i > 0 {
		want.Ports = want.Ports[:i]
	}
	want.Ports = want.Ports[:min(len(want.Ports), most)]
	want.SourceRanges = slices.SortedStableFunc(slices.Values(want.SourceRanges), func(a, b netip.Prefix) int {
		return newLast(slices.Contains(has.Sources, a), slices.Contains(has.Sources, b))
	})
	want.SourceRanges = want.SourceRanges[:min(len(want.SourceRanges), most/len(want.Ports))]
	if want.Virtuals() > most {
		want.Near, want.KeepSource = nil, has.KeepSource
	}
	if want.Virtuals() > most {
		want.KeepSource = nil
	}
	return want
}
