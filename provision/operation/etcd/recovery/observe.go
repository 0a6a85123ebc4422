package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/etcd/recovery/restore"
)

// planner holds what a recovery has read.
type planner struct {
	Operation
	etcd   observed.Etcd
	listed *inventory.Cluster // the inventory with the masters that are left out
	// gone are the masters that the inventory, etcd or a load balancer has at an address at which no master was reached.
	gone []gone
	// pods are the pods on each host that has joined, and podErrs the errors of the others. They are read for a restore.
	pods    map[string][]restore.Pod
	podErrs map[string]error
	// webhooks are the admission webhooks in the data that the cluster goes on with, unless webhooksErr is set.
	webhooks    []kube.Webhook
	webhooksErr error
}

// gone is a master that was not reached, with any sign that it still runs.
type gone struct {
	manifests.Backend
	Sign connectivity.Sign
}

// Observe asks etcd, and listens for the masters that were not reached. For a restore it lists the pods on the hosts.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	p := planner{Operation: o, etcd: r.Etcd(ctx), listed: r.Inventory(), gone: findGone(r.Inventory(), s)}
	var all sync.WaitGroup
	for i := range p.gone {
		all.Go(func() { p.gone[i].Sign = signOf(ctx, r, s, p.gone[i].Backend) })
	}
	if o.From != nil {
		joined := slices.DeleteFunc(inventory.Names(s.Etcd.Recovery.Without(p.listed).Hosts()), func(name string) bool {
			return !identity.HasNote(s.Probes[name])
		})
		p.pods, p.podErrs = observed.Each(r, joined, func(h fleet.Reader) ([]restore.Pod, error) { return restore.Pods(ctx, h) })
	}
	p.webhooks, p.webhooksErr = o.readWebhooks(ctx, r)
	all.Wait()
	return p, nil
}

// readWebhooks returns the webhooks of the backup, or else of a member of etcd. The API is down.
func (o Operation) readWebhooks(ctx context.Context, r *observed.Reader) ([]kube.Webhook, error) {
	if o.From != nil {
		return kube.WebhooksOf(o.From.contents.Webhooks)
	}
	var configurations []unstructured.Unstructured
	for _, dir := range backup.WebhookDirs() {
		values, err := r.Stored(ctx, o.Survivor, dir)
		if err != nil {
			return nil, err
		}
		for _, value := range values {
			obj, err := backup.Decode(value)
			if err != nil {
				return nil, err
			}
			configurations = append(configurations, *obj)
		}
	}
	return kube.WebhooksOf(configurations)
}

// findGone returns the masters at whose addresses no host of the inventory was reached.
func findGone(listed *inventory.Cluster, s *observed.State) (all []gone) {
	add := func(name string, at netip.Addr) {
		h, _ := listed.HostAt(at)
		_, reached := s.Probes[h.Name]
		if m := (gone{Backend: manifests.Backend{Name: name, Address: at}}); at.IsValid() && !reached && !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	for _, m := range listed.KubeMasters {
		add(m.Name, m.Address)
	}
	for _, m := range s.Members {
		if m.Etcd != nil && !m.Etcd.Learner {
			add(m.Name, m.Etcd.Address())
		}
	}
	for _, h := range s.Etcd.Recovery.Without(listed).Hosts() {
		for _, b := range manifests.Backends(s.Probes[h.Name].Texts[manifests.HAProxyConfigPath]) {
			add(b.Name, b.Address)
		}
	}
	return all
}

// witnesses is how many nodes try the ports of a lost master. They may reach what the survivor is cut off from.
const witnesses = 3

// signOf tries a master's ports from the masters that were reached and from some nodes. A node need not allow that.
func signOf(ctx context.Context, r *observed.Reader, s *observed.State, m manifests.Backend) (sign connectivity.Sign) {
	port := r.Inventory().SSH.Port
	if h, listed := r.Inventory().HostAt(m.Address); listed {
		port = h.SSH.Port
		if why := s.Unreachable[h.Name]; errors.As(why, new(*host.AuthError)) || host.Slow(why) {
			sign = connectivity.Sign{Text: fmt.Sprintf("%s answers drover's SSH login", m.Address), Sure: true}
		}
	}
	c := s.Etcd.Recovery.Without(r.Inventory()).Without(func(h inventory.Host) bool { return s.Unreachable[h.Name] != nil })
	from := slices.Concat(c.KubeMasters, c.KubeNodes[:min(len(c.KubeNodes), witnesses)])
	type try struct { // a sign counts even if other ports could not be tried
		sign connectivity.Sign
		err  error
	}
	tries, _ := observed.Each(r, inventory.Names(from), func(h fleet.Reader) (t try, _ error) {
		t.sign, t.err = connectivity.SignOfLife(ctx, h.Name(), h, m.Address, connectivity.MasterPorts(port))
		return t, nil
	})
	for _, h := range from {
		t := tries[h.Name]
		if sign = sign.Or(t.sign); t.err != nil && h.Role == inventory.RoleMaster {
			sign = sign.Or(connectivity.Sign{Text: "its ports could not be tried: " + t.err.Error()})
		}
	}
	return sign
}
