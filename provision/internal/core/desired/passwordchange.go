package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// Passwords makes the steps that change the passwords of BGP sessions that exist.
type Passwords struct {
	Inputs
	// AllowOutage changes a BIG-IP's password even if another BIG-IP lacks sessions, or a host cannot tell of them.
	AllowOutage bool
}

// PasswordID returns the ID of the step that changes the password of a BIG-IP, or of the mesh (calico.MeshSecretName).
func PasswordID(of string) plan.ID { return plan.NewID(plan.ClusterHost, "bgp-password", of) }

// Configured returns an error if a BIG-IP's configuration, as in seen, lacks anything but the inventory's password.
func (p Passwords) Configured(f5 inventory.BigIP, seen probe.Snapshot) error {
	want := p.Kept.Peering(p.Cluster, f5)
	want.Auth, want.UID = bgp.Auth{}, p.Bundle.UID()
	lines, err := missingConfig(seen, want)
	if err == nil && len(lines) > 0 {
		err = fmt.Errorf("the BGP configuration of %s differs from the inventory in more than the password: run `drover apply` first", f5.Name)
	}
	return err
}

// OfBigIP returns the step that gives the sessions with a BIG-IP the inventory's password, or none, and waits until
// they are back. It changes the BIG-IP first and the cluster last, because only the cluster's password can always be
// compared: an interrupted step is still pending in the next run.
func (p Passwords) OfBigIP(f5 inventory.BigIP, needs []plan.ID) resource.Step {
	want := plan.State{"password": "that of the inventory"}
	if f5.NoPassword {
		want = plan.State{"password": "none"}
	}
	return resource.Step{
		ID: PasswordID(f5.Name), Needs: needs, Want: want,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			switch have, err := calico.PeeringOf(ctx, api, f5); {
			case err != nil:
				return nil, err
			case !have.Differs:
				return want, nil
			case have.Signed:
				return plan.State{"password": "an older one"}, nil
			}
			return plan.State{"password": "none"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			before, err := p.whileOthersServe(ctx, w, f5)
			if err != nil {
				return err
			}
			var limit time.Duration
			if f5.Manage == inventory.ManageSSH {
				peering := p.Kept.Peering(p.Cluster, f5)
				peering.Auth = bgp.Auth{Password: f5.Password, NoPassword: f5.NoPassword, Replace: true}
				if err := p.configure(ctx, w, f5, peering); err != nil {
					return err
				}
			}
			if err := p.store(ctx, w, f5); err != nil {
				return err
			}
			if f5.Manage == inventory.ManageManual {
				limit = f5.Wait.Duration()
				w.Waiting("now " + p.ByHand(f5))
			}
			err = before.peeredWith(f5.PeerAddress).renewed(ctx, w, "the hosts' new sessions with "+f5.Name, limit, func(s bgp.Session) bool { return s.Peer == f5.PeerAddress })
			if err != nil && f5.Manage == inventory.ManageManual {
				return diag.WithFix(err, fmt.Sprintf("%s; then check with `drover bgp status`, and run this command again for further BIG-IPs", p.ByHand(f5)))
			}
			return err
		},
	}
}

// Sessions returns the steps that wait for each host's session with a BIG-IP whose password does not change.
func (p Passwords) Sessions(f5 inventory.BigIP) []resource.Resource {
	var steps []resource.Resource
	b := newBuilder(p.Inputs)
	for _, h := range p.reachable() {
		if f5.Near(h.Address) {
			steps = append(steps, b.session(h, f5, nil))
		}
	}
	return steps
}

// ByHand says what the operator must enter on a manually configured BIG-IP. It does not contain the password.
func (p Passwords) ByHand(f5 inventory.BigIP) string {
	group := bgp.New(p.Cluster, f5).Group()
	line := fmt.Sprintf("`neighbor %s password …` as `drover bgp render %s --reveal-password` prints it", group, f5.Name)
	if f5.NoPassword {
		line = fmt.Sprintf("`no neighbor %s password`", group)
	}
	return fmt.Sprintf("enter on %s, below `router bgp %d`: %s", f5.Name, f5.ASNumber, line)
}

// store writes a BIG-IP's password to the Secret and to its BGPPeer, or removes it from both. The BGPPeer never refers
// to a missing key.
func (p Passwords) store(ctx context.Context, w resource.Env, f5 inventory.BigIP) error {
	secret := resource.Object{Object: calico.Secret(calico.SecretName, map[string]any{})}
	secret.Complete = func(ctx context.Context, api *kube.Client, empty *unstructured.Unstructured) (*unstructured.Unstructured, error) {
		whole, err := withKeptPasswords(ctx, api, empty)
		if err != nil || f5.NoPassword {
			return whole, err
		}
		whole = whole.DeepCopy()
		return whole, unstructured.SetNestedField(whole.Object, calico.Encode(f5.Password), "data", f5.Name)
	}
	peer := keeping(calico.PeerOf(f5), []string{"spec", "peerIP"}, []string{"spec", "asNumber"})
	if f5.NoPassword {
		return applyInOrder(ctx, w, peer, secret)
	}
	return applyInOrder(ctx, w, secret, peer)
}

// OfMesh returns the step that gives the sessions between the hosts a password, and waits until they are back.
func (p Passwords) OfMesh(password inventory.Secret, needs []plan.ID) resource.Step {
	secret, config := meshSecret(password), calico.Configuration(calico.NetworkOf(p.Cluster))
	want := plan.State{"password": "a new one"}
	return resource.Step{
		ID: PasswordID(calico.MeshSecretName), Needs: needs, Want: want,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			haveConfig, err := live(ctx, api, config)
			if err != nil {
				return nil, err
			}
			if haveConfig == nil || !calico.HasMesh(haveConfig) {
				return nil, errors.New("the hosts do not form a BGP mesh: run `drover apply` first")
			}
			if !calico.HasPassword(haveConfig) {
				return plan.State{"password": "none"}, nil
			}
			have, err := live(ctx, api, secret)
			if err == nil && calico.Password(have, calico.MeshKey) == calico.Encode(password) {
				return want, nil
			}
			return plan.State{"password": "an older one"}, err
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			hosts := p.reachable()
			before, err := readSessions(ctx, w, inventory.Names(hosts))
			if err != nil {
				return err
			}
			err = applyInOrder(ctx, w, resource.Object{Object: secret}, keeping(config, []string{"spec", "asNumber"}, []string{"spec", "serviceClusterIPs"}))
			if err != nil || len(hosts) < 2 {
				return err
			}
			addresses := map[netip.Addr]bool{}
			for _, h := range hosts {
				addresses[h.Address] = true
			}
			return before.renewed(ctx, w, "the new sessions between the hosts", 0, func(s bgp.Session) bool { return addresses[s.Peer] })
		},
	}
}

// keeping returns the resource for an object that exists, and whose given fields keep their live values.
func keeping(obj *unstructured.Unstructured, fields ...[]string) resource.Object {
	return resource.Object{Object: obj, Complete: func(ctx context.Context, api *kube.Client, obj *unstructured.Unstructured) (*unstructured.Unstructured, error) {
		have, err := live(ctx, api, obj)
		if have == nil || err != nil {
			return nil, errors.Join(fmt.Errorf("cannot read %s", kube.KeyOf(obj)), err)
		}
		return withFieldsOf(have, obj, fields...)
	}}
}

// applyInOrder lets Calico read its passwords, and then applies the objects.
func applyInOrder(ctx context.Context, w resource.Env, objects ...resource.Object) error {
	var all []resource.Object
	for _, o := range calico.PasswordAccess() {
		all = append(all, resource.Object{Object: o})
	}
	for _, o := range append(all, objects...) {
		if err := o.Apply(ctx, w, plan.Change{}); err != nil {
			return err
		}
	}
	return nil
}

func (p Passwords) reachable() []inventory.Host {
	return slices.DeleteFunc(p.Cluster.Hosts(), func(h inventory.Host) bool { return p.Unreachable(h.Name) })
}

// othersLimit is how long the sessions with other BIG-IPs may take to come up. Those that an interrupted run has just
// restarted are back within seconds.
const othersLimit = 30 * time.Second

// whileOthersServe waits until each host that has a session with f5 also has one with every other BIG-IP. Any of them
// may be the active unit, or become it. It returns the sessions.
func (p Passwords) whileOthersServe(ctx context.Context, w resource.Env, f5 inventory.BigIP) (have hostSessions, err error) {
	var lacking string // a BIG-IP that lacks sessions
	err = wait.For(ctx, wait.Condition{
		What: "the other BIG-IPs to have their sessions", Limit: othersLimit, Every: 2 * time.Second,
		Check: func(ctx context.Context) (err error) {
			have, err = readSessions(ctx, w, inventory.Names(p.reachable()))
			switch {
			case len(have) == 0:
				return errors.Join(errors.New("no host tells of its BGP sessions"), err)
			case p.AllowOutage:
				return nil
			case err != nil:
				return fmt.Errorf("%w; --allow-outage leaves this host out", err)
			}
			for _, other := range p.Cluster.BigIPs {
				hosts := slices.DeleteFunc(have.onlyWith(f5.PeerAddress, other.PeerAddress), func(name string) bool {
					h, _ := p.Cluster.Host(name)
					return !other.Near(h.Address)
				})
				if len(hosts) > 0 {
					lacking = other.Name
					return fmt.Errorf("%s has no session with %s", other.Name, listing.Short(hosts, 3))
				}
			}
			return nil
		},
	}, w.Waiting)
	if err != nil && lacking != "" {
		err = diag.WithFix(fmt.Errorf("the password of %s was not changed: %w", f5.Name, err),
			fmt.Sprintf("`drover bgp status` says why. If the password of %s is to change too, "+
				"run `drover bgp password %[1]s` first. --allow-outage goes on regardless", lacking))
	}
	return have, err
}
