package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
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
	if err != nil {
		d.unreachable(err)
		notices = append(notices, d.failure(err, served))
	}
	about := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
	if svc != nil {
		about = svc.ObjectMeta
	}
	d.s.report.state(refer("Service", about), d.Name, notices...)
	if !served {
		d.s.report.state(refer("Service", about), "")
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

// failure returns the warning about an error.
func (d *device) failure(err error, served bool) notice {
	why := lasting(err)
	if !served {
		return warning("NotRemoved", "%s may still have the Service, which is tried again: %.800s", d.Name, why)
	}
	return warning("NotInStep", "%s does not follow the Service, which is tried again: %.800s", d.Name, why)
}

// serve returns what holds for the Service on this device now.
func (d *device) serve(ctx context.Context, svc *corev1.Service) (notices []notice, err error) {
	key, about := keyOf(svc), refer("Service", svc.ObjectMeta)
	if d.outcome(svc).gone { // its type has changed back
		d.conclude(svc, outcome{})
	}
	has, _ := d.state(key)
	from := d.s.cachedBackends(key)
	want, general := translate(svc, from)
	if empties(want, has) { // not on the word of a cache
		if from, err = d.s.liveBackends(ctx, key); err != nil {
			return nil, err
		}
		want, general = translate(svc, from)
	}
	undrained := want
	want = from.drainNodes(undrained, has)
	d.s.report.state(about, "", general...)
	if len(want.Ports) == 0 {
		d.conclude(svc, outcome{unplaced: true})
		return nil, d.balancer.Remove(ctx, key.Namespace, key.Name)
	}
	if wish := firstIn(d.Device, asked(svc)); !has.Address.IsValid() || wish.IsValid() && wish != has.Address {
		// Others may have taken the address since the last reading.
		if err := d.recent(ctx, svc); err != nil {
			return nil, err
		}
		has, _ = d.state(key)
	}
	want.Address, err = d.book.claim(d.s.config, d.s.services, svc, has.Address)
	if !want.Address.IsValid() { // the next reading brings the Service back
		d.conclude(svc, outcome{unplaced: true})
		return []notice{warning("NoAddress", "the Service gets no address of %s: %v", d.Name, err)}, nil
	}
	if err != nil {
		notices = append(notices, warning("AddressKept", "the Service keeps %s on %s: %v", want.Address, d.Name, err))
	}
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
	if !reflect.DeepEqual(from.drainNodes(undrained, result.State).Ports, want.Ports) { // a member elsewhere has come or gone
		d.queue.AddAfter(key, d.s.timing.retry/20)
	}
	d.announce(ctx, about, result.Changes)
	if d.unreachable(err) { // the result is only what was last known
		return notices, err
	}
	o := outcome{unplaced: !result.Address.IsValid(), arrived: from.arrivals(svc, want, result.State)}
	if result.Exists {
		o.address = want.Address
	}
	if result.Exists && err == nil {
		d.book.release(key, want.Address)
	}
	d.conclude(svc, o)
	return append(notices, d.findings(want, result)...), err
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
	return d.read(ctx, stretch(d.s.timing.recent, h.took))
}

// announce records what was written. Changes of members are routine, and only logged.
func (d *device) announce(ctx context.Context, about *corev1.ObjectReference, changes []ltm.Change) {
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
	if len(d.Units) > 1 { // the standby unit is to have the virtual servers before the status names them
		if err := d.balancer.Save(ctx); err != nil && ctx.Err() == nil {
			d.s.report.event(about, warning("NotSaved", "on %s: %.800s", d.Name, err))
		}
	}
}

// findings says why clients may not get through, though all was written.
func (d *device) findings(want ltm.Service, result ltm.Result) (notices []notice) {
	for _, text := range result.Warnings {
		notices = append(notices, warning("MembersKept", "on %s: %s", d.Name, text))
	}
	for _, p := range want.Ports {
		var down []string
		for _, m := range membersOf(result.State, p.Protocol, p.Port) {
			if m.Down && slices.Contains(p.Members, ltm.Member{Addr: m.Addr}) {
				down = append(down, m.Addr.String())
			}
		}
		if len(down) > 0 {
			notices = append(notices, warning("MembersDown", "%s sends no clients of port %d to %s: its monitor gets no answer. "+
				"Check the BIG-IP's routes (`drover bgp status`), NetworkPolicies and the targetPort", d.Name, p.Port, listing.Short(down, 3)))
		}
	}
	return notices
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
		if err := d.balancer.Remove(ctx, key.Namespace, key.Name); err != nil {
			return err
		}
		d.s.Log.Info("a Service is removed", "service", key.String(), "bigip", d.Name)
	}
	d.mu.Lock()
	delete(d.states, key)
	delete(d.outcomes, key)
	d.book.release(key, netip.Addr{})
	d.mu.Unlock()
	if hasFinalizer(svc) {
		d.conclude(svc, outcome{gone: true})
	}
	return nil
}
