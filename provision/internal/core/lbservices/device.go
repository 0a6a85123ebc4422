package lbservices

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// Limits of time.
const (
	dialLimit   = 5 * time.Second // for one master to connect to a BIG-IP
	readLimit   = time.Minute
	removeLimit = 30 * time.Minute // for thousands of objects, one at a time
)

// Held is what a BIG-IP has.
type Held struct {
	Services []ltm.State  // of the cluster
	Taken    []netip.Addr // addresses that others use
	Unused   int          // nodes of the cluster that no pool uses
}

// AddressesLeft returns how many addresses in the ranges of the device neither the cluster nor others use.
func (h Held) AddressesLeft(d lbconfig.Device) int {
	used := slices.Clone(h.Taken)
	for _, s := range h.Services {
		used = append(used, s.Address)
	}
	used = slices.DeleteFunc(used, func(a netip.Addr) bool { return !d.Contains(a) })
	slices.SortFunc(used, netip.Addr.Compare)
	left := -len(slices.Compact(used))
	for _, r := range d.Ranges {
		left += inventory.AddressRange(r).Size()
	}
	return left
}

// ReadAll calls Read for all devices at once. The results are in their order.
func ReadAll(ctx context.Context, masters cluster.Masters, devices []lbconfig.Device, uid string) ([]Held, []error) {
	held, errs := make([]Held, len(devices)), make([]error, len(devices))
	var asked sync.WaitGroup
	for i, d := range devices {
		asked.Go(func() { held[i], errs[i] = Read(ctx, masters, d, uid) })
	}
	asked.Wait()
	return held, errs
}

// Read asks a device what it has for the cluster with this UID. It changes nothing. Its error names the device and a
// fix.
func Read(ctx context.Context, masters cluster.Masters, d lbconfig.Device, uid string) (held Held, err error) {
	ctx, cancel := wait.WithTimeout(ctx, readLimit)
	defer cancel()
	err = with(ctx, masters, d, uid, func(b *ltm.Balancer) error {
		err := b.Load(ctx)
		held = Held{b.Services(), b.Taken(), b.UnusedNodes()}
		return err
	})
	return held, err
}

// with calls do with a balancer for a device, and logs out afterwards.
func with(ctx context.Context, masters cluster.Masters, d lbconfig.Device, uid string, do func(*ltm.Balancer) error) error {
	if d.Login().Password == "" { // attempts would lock the user out
		return diag.FixInline.Wrap(fmt.Errorf("%s: its password is not known", d.Name), "put its services block back into the inventory")
	}
	var units []*icontrol.Client
	for _, config := range Units(ctx, masters, d) {
		client, err := icontrol.New(config)
		if err != nil {
			return fmt.Errorf("%s: %w", d.Name, err)
		}
		defer client.Close(ctx)
		units = append(units, client)
	}
	if err := do(ltm.New(units, d.Partition, uid, ltm.Options{})); err != nil {
		return diag.FixInline.Wrap(fmt.Errorf("%s: %w", d.Name, err), FixOf(err, d))
	}
	return nil
}

// Units says how the units of a device are reached from the masters.
func Units(ctx context.Context, masters cluster.Masters, d lbconfig.Device) (all []icontrol.Config) {
	for _, u := range d.Units {
		all = append(all, icontrol.Config{URL: u.URL, User: u.User, Password: u.Password, CA: u.CA, Dial: through(masters), Factor: wait.FactorOf(ctx)})
	}
	return all
}

// through returns a dialer that connects from the first master that can.
func through(masters cluster.Masters) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		err := errors.New("no master is connected")
		for _, m := range masters {
			try, cancel := wait.WithTimeout(ctx, dialLimit)
			conn, why := m.Dial(try, network, address)
			cancel()
			if why == nil {
				return conn, nil
			}
			err = fmt.Errorf("from %s: %w", m.Name, why)
		}
		return nil, err
	}
}

// FixOf says what to do about an error of a device.
func FixOf(err error, d lbconfig.Device) string {
	switch {
	case icontrol.Says(err, "Password expired"):
		return "log in as that user once, in the browser or over SSH, and set the password: that of a new user has expired"
	case errors.Is(err, icontrol.ErrLogin):
		return "correct user and password in its services block"
	case errors.Is(err, icontrol.ErrUntrusted):
		return "put its certificate, or the CA that has issued one for its URL, into ca of its services block"
	case errors.Is(err, icontrol.ErrDenied), errors.Is(err, icontrol.ErrAbsent):
		return fmt.Sprintf("have the partition %s made, and give the user %s the role Manager in it", d.Partition, d.Units[0].User)
	case errors.Is(err, icontrol.ErrUnavailable), errors.Is(err, context.DeadlineExceeded):
		return "let the masters reach the urls of its services block, or wait until it has started"
	case errors.Is(err, icontrol.ErrRefused), errors.Is(err, icontrol.ErrExists), errors.Is(err, icontrol.ErrInUse):
		return "correct that on the BIG-IP"
	}
	return "remove the cause that the error names"
}

// Removal is the step that empties a device. It is always performed, because a device does not show whether it is saved:
// an earlier run may have ended after its last deletion.
type Removal struct{ resource.Step }

// VerifiedByApply marks that the step reads the device again itself.
func (Removal) VerifiedByApply() {}

// Removed returns the step that removes all objects of the cluster with this UID from a device. The steps in needs
// must stop the controllers, which would make them again, also after the plan was made.
func Removed(d lbconfig.Device, uid string, needs []plan.ID) Removal {
	return Removal{resource.Step{
		ID: plan.NewID(plan.ClusterHost, "services", d.Name), Needs: needs, Want: plan.State{"services": "no virtual servers"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			held, err := Read(ctx, seen.Cluster.Masters, d, uid)
			if err != nil {
				return nil, fmt.Errorf("%w; or remove its services block, and the cluster's objects stay on it", err)
			}
			switch {
			case len(held.Services) > 0:
				return plan.State{"services": "the virtual servers of " + listing.Count(len(held.Services), "Service")}, nil
			case held.Unused > 0: // a run was cut off
				return plan.State{"services": listing.Count(held.Unused, "unused node")}, nil
			}
			return plan.State{"services": "none, but that may not be saved"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			ctx, cancel := wait.WithTimeout(ctx, removeLimit)
			defer cancel()
			return with(ctx, w.Cluster.Masters, d, uid, func(b *ltm.Balancer) error {
				err := b.RemoveAll(ctx)
				// All is deleted, and the user may never be allowed to save. A device that was only busy gets another run.
				if errors.Is(err, ltm.ErrNotSaved) && !errors.Is(err, icontrol.ErrUnavailable) {
					w.AddNote(fmt.Sprintf("%s: %v", d.Name, err))
					return nil
				}
				return err
			})
		},
	}}
}
