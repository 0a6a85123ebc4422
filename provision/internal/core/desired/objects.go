package desired

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// objects adds the Kubernetes objects that drover manages: namespaces, RBAC, CoreDNS and Calico. They wait for
// gateAPI. A gate is a plan item that waits for a condition, here for a ready API server.
func (b *builder) objects() error {
	after := []plan.ID{resource.GateID(gateAPI)}
	rbac, err := manifests.RBAC()
	if err != nil {
		return err
	}
	namespaces, err := manifests.Namespaces()
	if err != nil {
		return err
	}
	controller, err := manifests.Controller{}.Objects()
	if err != nil {
		return err
	}
	removed, err := manifests.RemovedMachines{Kubernetes: b.Cluster.Kubernetes}.Objects()
	if err != nil {
		return err
	}
	for _, i := range issuers(b.Cluster) {
		rbac = append(rbac, i.Bindings()...)
	}
	b.apply(slices.Concat(namespaces, rbac, controller), after)
	policies := b.apply(removed, after)
	if err := b.services(after); err != nil {
		return err
	}
	dns, err := b.coreDNS().Objects()
	if err != nil {
		return err
	}
	names := b.apply(dns, after)
	routes := b.applyAll(b.release, slices.Concat(after, policies)) // one of them changes the tokens that calico-node gets
	// Calico's release manifest contains the CRDs that these objects need.
	network := b.applyAll(b.network, routes)
	if !b.NewCluster && b.Only == nil {
		b.add(b.unwanted(network))
	}
	b.workloads(append(append(names, routes...), resource.GateID(gateNodes)))
	return nil
}

// calico prepares Calico's objects: b.release from its release manifest, and b.network, which configures it and
// has the Secrets with BGP passwords.
func (b *builder) calico() (err error) {
	image := func(ref string) string { return b.Lock.Image(b.Cluster, b.Lock.CalicoImage(ref)) }
	options := calico.Options{Endpoint: b.Cluster.API.Endpoint, Image: image}
	if b.Cluster.Calico.VXLAN() { // otherwise a Felix that starts before the pool exists finds an MTU without room for it
		options.Felix = map[string]string{"VXLANENABLED": "true"}
	}
	if b.release, err = calico.Patch(b.CalicoManifest, options); err != nil {
		return fmt.Errorf("calico: %w", err)
	}
	b.images = append(baseImages(b.Cluster, b.Lock), calico.Images(b.release)...)
	n := calico.NetworkOf(b.Cluster)
	if b.network, err = calico.Objects(n); err != nil {
		return fmt.Errorf("calico: %w", err)
	}
	secret, err := calico.PasswordSecret(n)
	if err != nil {
		return fmt.Errorf("calico: %w", err)
	}
	secrets := []*unstructured.Unstructured{meshSecret(NewMeshPassword())}
	if secret != nil {
		secrets = append(secrets, secret)
	}
	b.network = append(secrets, b.network...)
	return nil
}

// calicoIDs returns the IDs of Calico's objects.
func (b *builder) calicoIDs() []plan.ID {
	var out []plan.ID
	for _, o := range slices.Concat(b.release, b.network) {
		out = append(out, resource.ObjectID(o))
	}
	return out
}

// apply adds drover's own manifests, labeled as managed by drover, and returns their IDs.
func (b *builder) apply(objs []manifests.Object, needs []plan.ID) []plan.ID {
	var list []*unstructured.Unstructured
	for _, o := range objs {
		obj := &unstructured.Unstructured{Object: o}
		if obj.GetKind() != "Namespace" { // these namespaces belong to Kubernetes; drover only labels them
			kube.Own(obj) // so that it can be found and deleted when it is no longer wanted
		}
		list = append(list, obj)
	}
	return b.applyAll(list, needs)
}

// applyAll adds objects and returns their IDs. Some get a Complete hook, which preserves parts of the live object:
// the passwords of BGP sessions that exist, and pod settings whose change would only cause restarts.
func (b *builder) applyAll(objs []*unstructured.Unstructured, needs []plan.ID) []plan.ID {
	var out []plan.ID
	for _, o := range objs {
		r := resource.Object{Object: o, Needs: needs, Edit: editOf(o)}
		// If the run is limited to some hosts (b.Only), leave existing Calico and CoreDNS workloads and the rest of
		// Calico's release as they are: a change would affect the other hosts too.
		r.Leave = b.Only != nil && (slices.Contains(b.release, o) || slices.Contains(workloads(), kube.KeyOf(o)))
		var keep func(context.Context, getter, *unstructured.Unstructured) (*unstructured.Unstructured, error)
		switch kind := o.GetKind(); {
		case kind == "BGPConfiguration":
			r, keep = afterReflectors(afterPasswords(r, b.network), b.Inputs), withKeptMeshPassword
		case kind == calico.PeerKind().Kind && calico.BigIPOf(o) != "":
			r, keep = afterPasswords(r, b.network), withKeptPassword
		case kind == "Secret" && o.GetName() == calico.SecretName:
			keep = withKeptPasswords
		case kind == "Secret" && o.GetName() == calico.MeshSecretName:
			keep = withKeptMeshSecret
		case slices.Contains(workloads(), kube.KeyOf(o)):
			r.Needs = slices.Concat(needs, b.imported)
			if o.GetName() == "coredns" { // new pods read the Corefile at their start
				r.Needs = append(r.Needs, plan.NewID(plan.ClusterHost, "object", kube.Key{Kind: "ConfigMap", Namespace: "kube-system", Name: "coredns"}.String()))
			}
			pin := b.PinsCalico()
			keep = func(ctx context.Context, api getter, set *unstructured.Unstructured) (*unstructured.Unstructured, error) {
				return keepRunning(ctx, api, set, pin)
			}
		}
		if keep != nil {
			r.Complete = func(ctx context.Context, api *kube.Client, obj *unstructured.Unstructured) (*unstructured.Unstructured, error) {
				return keep(ctx, api, obj)
			}
		}
		out = append(out, b.add(r).ID)
	}
	return out
}

// afterPasswords makes an object that has a password wait until Calico can read that. Otherwise its sessions would
// start without one, and restart.
func afterPasswords(r resource.Object, network []*unstructured.Unstructured) resource.Object {
	for _, o := range network {
		if calico.HasPassword(r.Object) && slices.Contains([]string{"Secret", "Role", "RoleBinding"}, o.GetKind()) {
			r.Needs = append(slices.Clone(r.Needs), resource.ObjectID(o))
		}
	}
	return r
}

// workloads returns the workloads that drover runs in the cluster.
func workloads() []kube.Key {
	return []kube.Key{
		CalicoNode(),
		{Group: "apps", Kind: "Deployment", Namespace: "kube-system", Name: "calico-kube-controllers"},
		{Group: "apps", Kind: "Deployment", Namespace: "kube-system", Name: "coredns"},
	}
}

// workloads adds the gate that waits until Calico and CoreDNS run on all reachable hosts. Anew replaces Check if
// the API was down during planning: pod states then only count after new heartbeats of the nodes.
func (b *builder) workloads(needs []plan.ID) {
	keys := workloads()
	var there, away []string
	for _, h := range b.Cluster.Hosts() {
		if b.Unreachable(h.Name) {
			away = append(away, h.Name)
		} else {
			there = append(there, h.Name)
		}
	}
	rolledOut := func(ctx context.Context, c *cluster.Client) error {
		api, err := c.API(ctx)
		if err != nil {
			return err
		}
		return api.RolledOut(ctx, there, away, keys...)
	}
	// A change of calico-node restarts it host by host, and the run is not done before that has ended.
	var rolls []plan.ID
	for _, o := range b.release {
		if kube.KeyOf(o) == CalicoNode() {
			rolls = append(rolls, resource.ObjectID(o))
		}
	}
	b.add(resource.Gate{Name: gateWorkloads, What: "Calico and CoreDNS to run everywhere", Limit: 5 * time.Minute, Needs: needs, Reported: true,
		Again: rolls, Done: resource.UpdatedPods(CalicoNode()), Pullers: there, Check: rolledOut, Anew: afterHeartbeats(there, leaseVersions, func(ctx context.Context, c *cluster.Client) error {
			if err := rolledOut(ctx, c); err != nil {
				return err
			}
			return podsReady(ctx, c, there, keys)
		}), Explain: both(b.unansweredPeers, pods(keys...))})
}
