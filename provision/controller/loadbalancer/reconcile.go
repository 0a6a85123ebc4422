package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/listing"
)

// reconcile brings one Service in step on the device.
func (d *device) reconcile(ctx context.Context, key ltm.Key) (done bool) {
	svc := d.s.service(key)
	served := serves(d.s.config, svc)
	var notices []notice
	var err error
	switch h := d.healthNow(); {
	case served && !hasFinalizer(svc): // the update that adds it brings the Service back
		return true
	case h.read.IsZero(): // so does the next reading
		if h.err != nil && hasFinalizer(svc) {
			d.s.report.state(refer("Service", svc.ObjectMeta), d.Name, d.failure(h.err, served))
		}
		return true
	case served:
		notices, err = d.serve(ctx, svc)
	default:
		err = d.remove(ctx, key, svc)
	}
	if ctx.Err() != nil || errors.Is(err, errStale) {
		return false
	}
	if errors.Is(err, errReading) {
		d.queue.AddAfter(key, d.s.timing.retry/20)
		return true
	}
	if errors.Is(err, ltm.ErrUnfinished) {
		d.queue.Add(key)
		return true
	}
	if err != nil {
		if !d.unreachable(err) && errors.Is(err, icontrol.ErrDenied) {
			d.s.Log.Error("a BIG-IP denies a write", "bigip", d.Name, "err", err)
		}
		notices = append(notices, d.failure(err, served))
	}
	about := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
	if svc != nil {
		about = svc.ObjectMeta
	}
	d.s.report.state(refer("Service", about), d.Name, notices...)
	if !served {
		d.s.report.state(refer("Service", about), "")
		d.s.awaiting.Delete(key)
	}
	return err == nil
}

// lasting words an error in one line. That of a device which is away is in the log: it differs from one attempt to the next.
func lasting(err error) string {
	if errors.Is(err, icontrol.ErrUnavailable) {
		return "its management API does not answer, or is restarting"
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// forTeams words an error for an Event in a team's namespace, without the management address and the user.
func (d *device) forTeams(err error) string {
	if errors.Is(err, icontrol.ErrLogin) || errors.Is(err, icontrol.ErrUntrusted) || errors.Is(err, icontrol.ErrDenied) {
		return "it does not let the controller do that; the cluster's operators see why in `drover status`"
	}
	why := lasting(err)
	for _, client := range d.clients {
		why = strings.ReplaceAll(why, client.Host(), d.Name)
	}
	return why
}

// failure returns the warning about an error.
func (d *device) failure(err error, served bool) notice {
	why := d.forTeams(err)
	if !served {
		return warning("NotRemoved", "%s may still have the Service, which is tried again: %.800s", d.Name, why)
	}
	return warning("NotInStep", "%s does not follow the Service, which is tried again: %.800s", d.Name, why)
}

// wanted returns what the device is to have for a Service, without the address and the monitors that it shares.
func (d *device) wanted(ctx context.Context, svc *corev1.Service, has ltm.State) (want ltm.Service, from backends, notices []notice, err error) {
	key := keyOf(svc)
	from, notices = d.s.vet(d.s.cachedBackends(key), key, has)
	want, general := translate(svc, from)
	if shrinks(want, has) { // not on the word of a cache
		if from, err = d.s.liveBackends(ctx, key); err != nil {
			return want, from, nil, err
		}
		from, notices = d.s.vet(from, key, has)
		want, general = translate(svc, from)
	}
	d.s.report.state(refer("Service", svc.ObjectMeta), "", general...)
	from.general = general
	return want, from, append(notices, d.keepSources(svc, &want, has)...), nil
}

// limit returns want within the limits of virtual servers. It has no ports if the Service gets none.
func (d *device) limit(svc *corev1.Service, want ltm.Service, has ltm.State) (ltm.Service, []notice) {
	whole, _ := strconv.Atoi(svc.Annotations[uncut])
	count := max(want.Virtuals(), whole)
	granted, lacks := d.quota.reserve(keyOf(svc), count, has.Virtuals())
	switch {
	case granted == 0 || want.Virtuals() == 0: // pools without virtual servers would escape the limits
		want.Ports = nil
	case granted < count:
		want = cutDown(want, has, granted)
	}
	d.quota.note(keyOf(svc), want.Virtuals())
	switch {
	case lacks == "":
		return want, nil
	case granted == count:
		return want, []notice{warning("AboveLimit", "it keeps its virtual servers on %s, which are above a limit. The inventory needs %s", d.Name, lacks).as(fromEarlier)}
	}
	n := warning("OverLimit", "it gets %d virtual servers on %s, and asks for %d: one for each port and source range. The inventory allows that with %s",
		want.Virtuals(), d.Name, count, lacks)
	if len(published(svc)) > 0 { // clients are missing it
		return want, []notice{n.as(trouble)}
	}
	return want, []notice{n.as(refused)}
}

// entitled returns what a Service may keep: what the device has or, if that has lost it in a reboot, had.
func (d *device) entitled(key ltm.Key, has ltm.State) ltm.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	if had := d.kept[key]; had.Virtuals() > has.Virtuals() {
		return had
	}
	return has
}

// remember notes what a Service has, if it keeps something that the inventory does not allow.
func (d *device) remember(key ltm.Key, has ltm.State, notices []notice) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if delete(d.kept, key); slices.ContainsFunc(notices, func(n notice) bool { return n.shown == fromEarlier }) {
		d.kept[key] = has
	}
}

// serve returns what holds for the Service on this device now.
func (d *device) serve(ctx context.Context, svc *corev1.Service) (notices []notice, err error) {
	key := keyOf(svc)
	if d.outcome(svc).gone { // its type has changed back
		d.conclude(svc, outcome{})
	}
	has, _ := d.state(key)
	had := d.entitled(key, has)
	want, from, notices, err := d.wanted(ctx, svc, had)
	if err != nil {
		return nil, err
	}
	want, limits := d.limit(svc, want, had)
	notices = append(notices, limits...)
	d.remember(key, had, notices)
	if len(want.Ports) == 0 {
		d.conclude(svc, outcome{unplaced: true, notices: slices.Concat(notices, from.general)})
		return notices, d.balancer.Remove(ctx, key.Namespace, key.Name)
	}
	if wish := firstIn(d.Device, asked(svc)); !has.Address.IsValid() || wish.IsValid() && wish != has.Address {
		// Others may have taken the address since the last reading.
		if err := d.recent(ctx, svc); err != nil {
			return nil, err
		}
		has, _ = d.state(key)
	}
	want.Address, err = d.book.claim(svc, has.Address)
	if !want.Address.IsValid() { // the next reading brings the Service back, or an address that is freed
		n := warning("NoAddress", "the Service gets no address of %s: %v", d.Name, err).as(trouble)
		if errors.As(err, new(refusal)) {
			n = n.as(refused)
		}
		d.quota.note(key, 0)
		d.conclude(svc, outcome{unplaced: true, notices: []notice{n}})
		return []notice{n}, nil
	}
	if len(published(svc)) == 0 && slices.ContainsFunc(d.s.devices, func(other *device) bool { return other != d && other.outcome(svc).refused() }) {
		return nil, d.withdraw(ctx, svc, want.Address)
	}
	if err != nil {
		notices = append(notices, warning("AddressKept", "the Service keeps %s on %s: %v", want.Address, d.Name, err))
	}
	if lacks := d.book.excess(key.Namespace); lacks != "" {
		notices = append(notices, warning("AboveLimit", "its namespace keeps its addresses on %s, which are above the limit. The inventory needs %s", d.Name, lacks).as(fromEarlier))
	}
	return d.write(ctx, svc, want, from, has, notices)
}

// withdraw takes back a Service that another device has refused. Its status has no address, so its team believes that no
// client reaches it.
func (d *device) withdraw(ctx context.Context, svc *corev1.Service, address netip.Addr) error {
	if err := d.balancer.Remove(ctx, svc.Namespace, svc.Name); err != nil {
		return err
	}
	d.mu.Lock()
	delete(d.states, keyOf(svc))
	d.mu.Unlock()
	d.book.release(keyOf(svc), address)
	d.quota.note(keyOf(svc), 0)
	d.conclude(svc, outcome{unplaced: true})
	return nil
}

// write brings the device to what is wanted, and concludes.
func (d *device) write(ctx context.Context, svc *corev1.Service, plain ltm.Service, from backends, has ltm.State, notices []notice) ([]notice, error) {
	key := keyOf(svc)
	given := func(has ltm.State) ltm.Service { // what depends on the members that are up
		if monitor, _ := monitorOf(svc); from.kind == lbconfig.Pods || svc.Spec.HealthCheckNodePort == 0 {
			return from.drainNodes(shareMonitors(plain, has, monitor), has)
		}
		return from.drainNodes(plain, has)
	}
	want := given(has)
	result, err := d.balancer.Sync(ctx, want)
	if result.Name == "" { // the device was not asked
		return notices, err
	}
	d.mu.Lock()
	d.states[key] = result.State
	d.health.writes += uint64(len(result.Changes))
	d.mu.Unlock()
	if result.Again > 0 {
		d.queue.AddAfter(key, result.Again)
	}
	settled := reflect.DeepEqual(given(result.State).Ports, want.Ports)
	if !settled {
		d.queue.AddAfter(key, d.s.timing.retry/20)
	}
	d.announce(ctx, refer("Service", svc.ObjectMeta), result.Changes, !errors.Is(err, ltm.ErrUnfinished))
	if errors.Is(err, ltm.ErrAddressTaken) && result.Address != want.Address {
		d.book.giveUp(key, want.Address)
		return notices, ltm.ErrUnfinished
	}
	if d.unreachable(err) { // the result is only what was last known
		return notices, err
	}
	if settled { // else a port that is down may be about to get a witness
		notices = append(notices, d.findings(want, result)...)
	}
	o := outcome{unplaced: !result.Address.IsValid(), arrived: from.arrivals(svc, want, result.State), notices: slices.Concat(notices, from.general)}
	if result.Exists {
		o.address = want.Address
	}
	if result.Exists && err == nil {
		err = d.free(ctx, key, want.Address, nil)
	}
	d.conclude(svc, o)
	return notices, err
}

// free lets the addresses of a Service rest, except one. In between it calls remove, unless that is nil: a leader that ends
// meanwhile leaves no address without an owner.
func (d *device) free(ctx context.Context, key ltm.Key, except netip.Addr, remove func() error) error {
	addresses := d.book.heldBy(key, except)
	if err := d.s.rests.begin(ctx, key, addresses); err != nil {
		return err
	}
	if remove != nil {
		if err := remove(); err != nil {
			return err
		}
	}
	d.book.release(key, addresses...)
	for _, other := range indexed[*corev1.Service](d.s.services, byNamespace, key.Namespace) {
		if len(addresses) > 0 && keyOf(other) != key && (d.outcome(other).unplaced || slices.Contains(addresses, firstIn(d.Device, asked(other)))) {
			d.queue.Add(keyOf(other))
		}
	}
	return nil
}

// recent makes sure that the last reading is recent, if the Service is about to get an address. One that waits for an
// address is not worth readings of its own.
func (d *device) recent(ctx context.Context, svc *corev1.Service) error {
	if d.outcome(svc).unplaced {
		return nil
	}
	h := d.healthNow()
	if h.err != nil {
		return h.err
	}
	maxAge := stretch(d.s.timing.recent, h.took)
	if time.Since(h.read.Add(h.took)) < maxAge {
		return nil
	}
	select {
	case d.readers <- struct{}{}:
		defer func() { <-d.readers }()
		return d.read(ctx, maxAge)
	default:
		return errReading
	}
}

// errReading says that enough workers wait for a reading. The others go on with the members of other Services.
var errReading = errors.New("the device is being read")

// announce records what was written. Changes of members are routine, and only logged.
func (d *device) announce(ctx context.Context, about *corev1.ObjectReference, changes []ltm.Change, complete bool) {
	var made, repaired []string
	for _, c := range changes {
		switch {
		case c.Repair:
			repaired = append(repaired, c.Text)
		case c.Member:
			d.s.Log.Info(c.Text, "bigip", d.Name)
		default:
			made = append(made, c.Text)
		}
	}
	if len(repaired) > 0 {
		d.s.report.event(about, warning("Repaired", "%s had lost or changed a part of the Service: %s", d.Name, listing.Short(repaired, 4)))
	}
	if len(made) == 0 {
		return
	}
	d.s.report.event(about, normal("Configured", "on %s: %s", d.Name, listing.Short(made, 4)))
	if len(d.Units) > 1 && complete { // the standby unit is to have the virtual servers before the status names them
		if err := d.balancer.Save(ctx); err != nil && ctx.Err() == nil {
			d.s.report.event(about, warning("NotSaved", "on %s: %.800s", d.Name, d.forTeams(err)))
		}
	}
}

// findings says why clients may not get through, though all was written.
func (d *device) findings(want ltm.Service, result ltm.Result) (notices []notice) {
	for _, text := range result.Warnings {
		notices = append(notices, warning("MembersKept", "on %s: %s", d.Name, text))
	}
	var dead, weak, down []string
	for _, p := range want.Ports {
		on, before := portOf(result.State, p.Protocol, p.Port), len(down)
		for _, m := range on.Members {
			if m.Down && slices.Contains(p.Members, ltm.Member{Addr: m.Addr}) {
				down = append(down, m.Addr.String())
			}
		}
		if len(down) > before && !slices.ContainsFunc(on.Members, ltm.MemberState.Serves) {
			dead = append(dead, nameOf(p))
		} else if len(down) > before {
			weak = append(weak, nameOf(p))
		}
	}
	if len(dead) > 0 {
		notices = append(notices, warning("NoMemberUp", "port %s has ready pods, but no member is up on %s: %s", strings.Join(listing.First(dead, 40), ", "), d.Name, d.likelyCause(want)).as(trouble))
	}
	if len(weak) > 0 {
		notices = append(notices, warning("MembersDown", "%s sends no clients of port %s to %s: its monitor gets no answer. "+
			"Check the BIG-IP's routes (`drover bgp status`), NetworkPolicies and the targetPort", d.Name, listing.Short(weak, 4), listing.Short(down, 3)))
	}
	return notices
}

// likelyCause says why no member of a port is up. If the device reaches pods of other Services, it is not the routes.
func (d *device) likelyCause(want ltm.Service) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	const pods = "the pods do not listen on the targetPort, or a NetworkPolicy keeps the BIG-IP out"
	for _, state := range d.states {
		if !slices.ContainsFunc(state.Ports, func(p ltm.PortState) bool {
			return p.Monitor.Kind != ltm.MonitorNone && slices.ContainsFunc(p.Members, ltm.MemberState.Serves)
		}) {
			continue
		}
		if slices.ContainsFunc(want.Ports, func(p ltm.Port) bool { return p.Monitor.Path != "" }) {
			return "its monitor's path gets no 2xx or 3xx, " + pods
		}
		return pods
	}
	return "it reaches no member of any Service, so it may lack routes (`drover bgp status`); or " + pods
}

// errStale says that the API still serves a Service that the cache lacks.
var errStale = errors.New("the cache of Services is behind")

// remove takes a Service off the device, after the API has confirmed that it is not served. svc may be nil.
func (d *device) remove(ctx context.Context, key ltm.Key, svc *corev1.Service) error {
	if _, there := d.state(key); there || hasFinalizer(svc) && !d.outcome(svc).gone {
		request, cancel := context.WithTimeout(ctx, requestLimit)
		defer cancel()
		live, err := d.s.API.CoreV1().Services(key.Namespace).Get(request, key.Name, metav1.GetOptions{})
		switch {
		case err == nil && serves(d.s.config, live):
			return errStale
		case err != nil && !apierrors.IsNotFound(err):
			return fmt.Errorf("the Service cannot be read: %w", err)
		}
		if err := d.free(ctx, key, netip.Addr{}, func() error { return d.balancer.Remove(ctx, key.Namespace, key.Name) }); err != nil {
			return err
		}
		d.s.Log.Info("a Service is removed", "service", key.String(), "bigip", d.Name)
	} else if err := d.free(ctx, key, netip.Addr{}, nil); err != nil {
		return err
	}
	d.quota.note(key, 0)
	d.mu.Lock()
	delete(d.states, key)
	delete(d.kept, key)
	delete(d.outcomes, key)
	d.mu.Unlock()
	if hasFinalizer(svc) {
		d.conclude(svc, outcome{gone: true})
	}
	return nil
}
