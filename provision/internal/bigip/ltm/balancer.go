package ltm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Balancer keeps one partition in step. All its methods are safe for concurrent use.
//
// Call Sync when a Service changes and after Result.Again. Every few seconds call Load and then Sync
// for every Service, which puts back what others have changed. Call Save about once a second.
type Balancer struct {
	units   []*icontrol.Client
	owner   owner
	options Options
	loading wait.Mutex
	saving  wait.Mutex

	mu       sync.Mutex
	unit     *icontrol.Client // the active one, which all below was read from; nil before the first Load
	services map[Key]*entry
	others   others
	unshared bool         // the partition is in no device group, so a sync leaves it out
	leftover []netip.Addr // the cluster's nodes that no pool uses
	clock    uint64       // counts what Sync has found out, so that Load does not replace it with something older
	backlog  backlog
}

// entry is what is known of one Service. The balancer's mutex guards it.
type entry struct {
	turn       wait.Mutex
	users      int // calls that hold the turn or wait for it
	have       objects
	doubted    map[ref]bool // to be read before anything is decided: a write has failed
	loaded     bool         // have comes from Load, and no Sync has used it yet
	updated    uint64       // the balancer's clock when Sync last set have
	timers     timers
	meter      meter
	unfinished *run     // the last run, if its turn was over. The next for the same Service does not try again what has failed.
	inStep     [32]byte // digest of the Service that the last Sync has left nothing to write for
}

// New returns a balancer without contacting a device. units is one BIG-IP, or all of one sync group.
// The partition must exist and have the default route domain 0. clusterID must never change.
func New(units []*icontrol.Client, partition, clusterID string, options Options) *Balancer {
	options.DrainTimeout = cmp.Or(options.DrainTimeout, 30*time.Second)
	options.Hold = cmp.Or(options.Hold, 20*time.Second)
	if options.Now == nil {
		options.Now = time.Now
	}
	return &Balancer{
		units: units, owner: newOwner(partition, clusterID), options: options,
		loading: wait.NewMutex(), saving: wait.NewMutex(), services: map[Key]*entry{},
	}
}

// Services returns, by namespace and name, what the device has of this cluster as of the last Load
// and the calls of Sync since. It makes no request, and is empty before the first Load.
func (b *Balancer) Services() []State {
	b.mu.Lock()
	defer b.mu.Unlock()
	var states []State
	for key, e := range b.services {
		if len(e.have.ours()) > 0 {
			states = append(states, b.owner.state(key, e.have))
		}
	}
	slices.SortFunc(states, func(a, b State) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return states
}

// Taken returns, in order, the addresses that the last Load has found in use by others: of their
// virtual servers and nodes, and the device's own. Do not give one to a Service. It makes no request.
func (b *Balancer) Taken() []netip.Addr {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.SortedFunc(maps.Keys(b.others.taken), netip.Addr.Compare)
}

// UnusedNodes returns how many of the cluster's nodes the last Load has found in no pool. Save deletes them.
func (b *Balancer) UnusedNodes() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.leftover)
}

// active returns the unit that carries the traffic.
func (b *Balancer) active(ctx context.Context) (*icontrol.Client, error) {
	if len(b.units) == 0 {
		return nil, errors.New("no unit of the BIG-IP is named")
	}
	first := max(slices.Index(b.units, b.current()), 0)
	var failures []error
	for _, unit := range slices.Concat(b.units[first:], b.units[:first]) {
		err := b.requireActive(ctx, unit)
		if err == nil {
			return unit, nil
		}
		failures = append(failures, err)
	}
	return nil, errors.Join(failures...)
}

func (b *Balancer) requireActive(ctx context.Context, unit *icontrol.Client) error {
	active, err := unit.Active(ctx)
	if len(b.units) == 1 && errors.Is(err, icontrol.ErrDenied) { // there is no other to write to
		return nil
	}
	if err == nil && !active {
		return fmt.Errorf("%s: %w: it is not the active unit; name all units of its sync group", unit.Host(), icontrol.ErrUnavailable)
	}
	return err
}

func (b *Balancer) current() *icontrol.Client {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unit
}

// entry needs the mutex.
func (b *Balancer) entry(key Key) *entry {
	if b.services[key] == nil {
		b.services[key] = &entry{turn: wait.NewMutex()}
	}
	return b.services[key]
}

func (o owner) state(key Key, have objects) State {
	state := State{Namespace: key.Namespace, Name: key.Name}
	for _, r := range have.ours() {
		if r.kind != kindPool && r.kind != kindVirtual {
			continue
		}
		_, protocol, number, _ := o.parse(r.name)
		i := slices.IndexFunc(state.Ports, func(p PortState) bool { return p.Protocol == protocol && p.Port == number })
		if i < 0 {
			i, state.Ports = len(state.Ports), append(state.Ports, PortState{Protocol: protocol, Port: number, Monitor: Monitor{Kind: MonitorNone}})
		}
		port, found := &state.Ports[i], have[r]
		if r.kind == kindVirtual {
			port.Virtuals = append(port.Virtuals, o.fullPath(r.name))
			state.Address = cmp.Or(state.Address, destinationAddress(found.settings["destination"]))
			if source := found.source(); source.IsValid() {
				if state.Sources = append(state.Sources, source); found.settings["sourceAddressTranslation"] == "none" {
					state.KeepSource = append(state.KeepSource, source)
				}
			}
			continue
		}
		port.Pool = o.fullPath(r.name)
		port.Monitor = monitorNamed(strings.TrimPrefix(found.settings["monitor"], port.Pool+"_"))
		for _, m := range found.members {
			port.Members = append(port.Members, MemberState{
				Addr: m.addr, Up: found.up(m), Down: m.state == "down", Draining: m.closed(), Foreign: m.foreign, Connections: m.connections,
			})
		}
		slices.SortFunc(port.Members, func(a, b MemberState) int { return a.Addr.Compare(b.Addr) })
	}
	slices.SortFunc(state.Ports, func(a, b PortState) int {
		return cmp.Or(cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.Port, b.Port))
	})
	state.Sources, state.KeepSource = distinct(state.Sources), distinct(state.KeepSource)
	return state
}
