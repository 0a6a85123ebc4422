package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
)

// device is the work for one BIG-IP, or one sync group.
type device struct {
	lbconfig.Device
	s        *session
	clients  []*icontrol.Client
	balancer *ltm.Balancer
	book     *book
	quota    *quota
	queue    queue
	doubt    chan struct{} // asks for a reading soon, after a request has failed
	readers  chan struct{} // has a value for each worker that waits for a reading
	reading  sync.Mutex    // held during one

	mu       sync.Mutex
	health   health
	states   map[ltm.Key]ltm.State // what the device has
	kept     map[ltm.Key]ltm.State // see remember
	outcomes map[ltm.Key]outcome
	traffic  map[ltm.Key]ltm.Traffic // nil if the last attempt to read it has failed
}

// health is how the readings of a device have gone.
type health struct {
	read   time.Time     // when the last one that succeeded began; zero before the first
	took   time.Duration // that one
	err    error         // of the last one
	writes uint64
}

// outcome is how a Service stands on a device.
type outcome struct {
	uid      types.UID          // of the Service
	address  netip.Addr         // valid if all its virtual servers exist
	unplaced bool               // the device sends it no client: it has no virtual server, and cannot get one
	gone     bool               // it is not served, and the device has nothing of it
	arrived  map[types.UID]bool // the pods at their gates that are up
	notices  []notice
}

const (
	// workers is how many Services are worked on at once. A device serves ten connections in all.
	workers = 4
	// closeLimit is how long a session that ends tries to give its tokens back.
	closeLimit = time.Second
)

func newDevice(s *session, c lbconfig.Device) (*device, error) {
	d := &device{
		Device: c, s: s, doubt: make(chan struct{}, 1), states: map[ltm.Key]ltm.State{}, outcomes: map[ltm.Key]outcome{},
		kept: map[ltm.Key]ltm.State{}, readers: make(chan struct{}, workers/2),
		book:  &book{config: s.config, device: c, rests: s.rests},
		quota: &quota{config: s.config, device: c, byService: map[ltm.Key]int{}, byNamespace: map[string]int{}},
	}
	for _, u := range c.Units {
		config := icontrol.Config{URL: u.URL, User: u.User, Password: u.Password, CA: u.CA, RetryPause: s.timing.retry / 20}
		config.Warn = func(err error) { s.Log.Error(err.Error(), "bigip", c.Name) }
		if u.Password == "" { // attempts would lock the user out
			config.Dial = func(context.Context, string, string) (net.Conn, error) {
				return nil, fmt.Errorf("this master lacks %s, which `drover apply` writes", lbconfig.LoginPath(c.Name))
			}
		}
		client, err := icontrol.New(config)
		if err != nil {
			return nil, fmt.Errorf("BIG-IP %s: %w", u.Name, err)
		}
		d.clients = append(d.clients, client)
	}
	d.balancer = ltm.New(d.clients, c.Partition, s.config.ClusterID, s.timing.ltm)
	return d, nil
}

// run works until ctx ends.
func (d *device) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { d.queue.work(ctx, workers, d.reconcile) })
	all.Go(func() { d.repeat(ctx, d.s.timing.save, "changes are not saved or synced", d.save) })
	all.Go(func() { d.repeat(ctx, d.s.timing.stats, "the traffic cannot be read", d.measure) })
	d.watch(ctx)
	all.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeLimit)
	defer cancel()
	for _, client := range d.clients {
		client.Close(ctx)
	}
}

// watch reads the device again and again, and has all Services compared with what it finds.
func (d *device) watch(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		err := d.read(ctx, 0)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !failing:
			d.s.Log.Error("a BIG-IP cannot be read. It keeps what it has, and is tried again", "bigip", d.Name, "err", err)
		case err == nil && failing:
			d.s.Log.Info("a BIG-IP answers again", "bigip", d.Name)
		}
		failing = err != nil
		d.recordUsable(err)
		d.s.enqueueAll(d)
		d.mu.Lock()
		took := d.health.took
		for key := range d.states { // also those whose Service has gone unseen
			d.queue.Add(key)
		}
		d.mu.Unlock()
		if wait.Sleep(ctx, stretch(d.s.timing.retry/4, took)) == nil && !failing {
			select {
			case <-ctx.Done():
			case <-d.doubt:
			case <-time.After(stretch(d.s.timing.reload, took)):
			}
		}
	}
}

// recordUsable records on the Secret whether the device could be read, for `drover status`.
func (d *device) recordUsable(err error) {
	n := normal("Usable", "%s can be read", d.Name)
	if err != nil {
		n = warning("Unusable", "%.800s", lasting(err))
	}
	d.record(d.Name, n)
}

// save saves and syncs. It records on the Secret whether the standby units of a group have the changes.
func (d *device) save(ctx context.Context) error {
	err := d.balancer.Save(ctx)
	switch {
	case len(d.Units) == 1 || errors.Is(err, icontrol.ErrUnavailable) || ctx.Err() != nil:
	case errors.Is(err, ltm.ErrNotSynced):
		d.record(d.Name+lbconfig.SyncSuffix, warning("NotSynced", "%.800s", lasting(err)))
	default:
		d.record(d.Name+lbconfig.SyncSuffix, normal("Synced", "nothing keeps %s from being synced", d.Name))
	}
	return err
}

// record says on the Secret what holds for a field path.
func (d *device) record(path string, n notice) { d.s.report.state(About(path), path, n) }

// About returns what Events about a BIG-IP refer to. `drover status` reports the newest if it is a warning.
func About(bigIP string) *corev1.ObjectReference {
	return &corev1.ObjectReference{APIVersion: "v1", Kind: "Secret", Namespace: "kube-system", Name: lbconfig.SecretName, FieldPath: bigIP}
}

// stretch lengthens an interval, up to six times, for a device whose last reading took long.
func stretch(interval, took time.Duration) time.Duration {
	return min(max(interval, 16*took), 6*interval)
}

// read reads all that the device has, unless the last reading has ended less than maxAge ago. Counted from its beginning,
// a reading that takes longer than maxAge would be repeated for each new Service.
func (d *device) read(ctx context.Context, maxAge time.Duration) error {
	d.reading.Lock()
	defer d.reading.Unlock()
	began := time.Now()
	if h := d.healthNow(); began.Sub(h.read.Add(h.took)) < maxAge {
		return nil
	}
	err := d.balancer.Load(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.health.err = err; err != nil {
		return err
	}
	states := d.balancer.Services()
	d.book.learn(states, d.balancer.Taken())
	d.quota.learn(states)
	clear(d.states)
	for _, state := range states {
		d.states[ltm.Key{Namespace: state.Namespace, Name: state.Name}] = state
	}
	d.health.read, d.health.took = began, time.Since(began)
	return nil
}

func (d *device) healthNow() health {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.health
}

// repeat calls do at intervals while the device can be read. It logs a failure that lasts now and then.
func (d *device) repeat(ctx context.Context, every time.Duration, failure string, do func(context.Context) error) {
	var logged time.Time
	for took := time.Duration(0); wait.Sleep(ctx, stretch(every, took)) == nil; {
		if h := d.healthNow(); h.read.IsZero() || h.err != nil {
			continue
		}
		began := time.Now()
		err := do(ctx)
		if took = time.Since(began); err != nil && ctx.Err() == nil && !d.unreachable(err) && time.Since(logged) >= remindAfter {
			logged = time.Now()
			d.s.Log.Error(failure, "bigip", d.Name, "err", err)
		}
	}
}

// unreachable reports whether an error concerns the whole device, and then has watch look at it.
func (d *device) unreachable(err error) bool {
	whole := icontrol.Unusable(err)
	if whole {
		signal(d.doubt)
	}
	return whole
}

func (d *device) measure(ctx context.Context) error {
	traffic, err := d.balancer.Stats(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.traffic = traffic
	return err
}

func (d *device) state(key ltm.Key) (ltm.State, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	state, there := d.states[key]
	return state, there
}

// outcome returns the zero value for a Service that has not been worked on yet.
func (d *device) outcome(svc *corev1.Service) outcome {
	d.mu.Lock()
	defer d.mu.Unlock()
	if o := d.outcomes[keyOf(svc)]; o.uid == svc.UID {
		return o
	}
	return outcome{}
}

// conclude notes an outcome, and wakes the queues that wait for it.
func (d *device) conclude(svc *corev1.Service, o outcome) {
	o.uid = svc.UID
	d.mu.Lock()
	before := d.outcomes[keyOf(svc)]
	d.outcomes[keyOf(svc)] = o
	d.mu.Unlock()
	if d.s.records.Add(keyOf(svc)); o.refused() != before.refused() { // see withdraw
		d.s.enqueue(keyOf(svc))
	}
	if len(o.arrived) > 0 || o.unplaced != before.unplaced {
		d.s.enqueueGates(svc.Namespace)
	}
}

// refused reports whether the Service is not on the device because of what it asks for.
func (o outcome) refused() bool {
	return o.unplaced && slices.ContainsFunc(o.notices, func(n notice) bool { return n.shown == refused })
}
