package namespace

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation"
)

type object = *unstructured.Unstructured

// Operation holds what a backup has of one namespace.
type Operation struct {
	// CAFingerprint is the operator's word on which CA the backup has, or "". See identity.BackupOrigin.
	CAFingerprint string

	manifest backup.Manifest
	saved    backup.Namespace
}

// Open decrypts a backup with a private key from one of the identity files, and reads a namespace. ask returns the
// passphrase of such a file, and may be nil. It fails if the backup does not have all of the namespace.
func Open(ctx context.Context, path, name string, identities []string, ask func(file string) ([]byte, error)) (Operation, error) {
	if slices.Contains([]string{"kube-system", "kube-public", "kube-node-lease"}, name) {
		return Operation{}, diag.WithFix(fmt.Errorf("%s is the control plane's namespace, and older objects there can harm it", name),
			"`drover apply` makes drover's objects again; `drover help restore` has the steps that put the whole cluster back")
	}
	file, err := backup.OpenWith(ctx, path, identities, ask)
	if err != nil {
		return Operation{}, err
	}
	saved, err := file.Namespace(ctx, name)
	taken := listing.Minute(file.Manifest.Taken)
	switch {
	case err != nil:
		return Operation{}, fmt.Errorf("%s: %w", path, err)
	case saved.Itself == nil:
		return Operation{}, diag.WithFix(fmt.Errorf("the backup of %s has no namespace %q, but %s", taken, name, listing.Short(saved.Others, 30)),
			"if it was deleted by then, use an older backup")
	case saved.Itself.GetDeletionTimestamp() != nil:
		return Operation{}, diag.WithFix(fmt.Errorf("the namespace %s was being deleted when the backup of %s was taken", name, taken), "use an older backup")
	}
	return Operation{manifest: file.Manifest, saved: saved}, nil
}

// Select returns the masters.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters, SkipUnreachable: true}
}

// planner holds what the cluster has of the kinds that the restore concerns.
type planner struct {
	Operation
	// live has the objects in the namespace, all cluster-scoped ones, and the Services of all namespaces.
	live     map[kube.Key]object
	unserved map[schema.GroupVersionKind]bool
}

// Observe checks whose the backup is, and lists the objects that exist.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	if err := s.RequireCluster(); err != nil {
		return nil, err
	}
	if _, err := identity.BackupOrigin(r.Inventory(), s.Probes, o.manifest.CA, o.CAFingerprint); err != nil {
		return nil, err
	}
	api, err := r.API(ctx)
	if err != nil {
		return nil, err
	}
	return o.read(ctx, api)
}

func (o Operation) read(ctx context.Context, api *kube.Client) (planner, error) {
	p := planner{Operation: o, live: map[kube.Key]object{}, unserved: map[schema.GroupVersionKind]bool{}}
	core := schema.GroupVersion{Version: "v1"}
	kinds := map[schema.GroupVersionKind]string{core.WithKind("Namespace"): "", core.WithKind("PersistentVolume"): ""} // and where
	for _, obj := range o.saved.Objects {
		if !isDerived(obj) {
			kinds[obj.GroupVersionKind()] = obj.GetNamespace()
			for _, owner := range obj.GetOwnerReferences() {
				kinds[schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)] = obj.GetNamespace()
			}
		}
	}
	kinds[core.WithKind("Service")] = "" // others may have its addresses by now
	for kind, namespace := range kinds {
		all, served, err := api.In(ctx, namespace, kind)
		if err != nil {
			return p, err
		}
		p.unserved[kind] = !served
		for i := range all {
			p.live[kube.KeyOf(&all[i])] = &all[i]
		}
	}
	return p, nil
}

// Plan returns a step for each object that is missing, or refuses.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	name := o.saved.Itself.GetName()
	if live := o.live[kube.KeyOf(o.saved.Itself)]; live != nil && live.GetDeletionTimestamp() != nil {
		return nil, diag.WithFix(fmt.Errorf("the namespace %s is still being deleted", name),
			fmt.Sprintf("run this again when it is gone; `kubectl describe namespace %s` says what that waits for", name))
	}
	r := &restoring{planner: o, cluster: in.Cluster, p: &operation.Proposal{Checks: operation.NoChecks()}}
	objects := slices.SortedFunc(slices.Values(o.saved.Objects), func(a, b object) int {
		return cmp.Or(cmp.Compare(a.GetKind(), b.GetKind()), cmp.Compare(a.GetName(), b.GetName()))
	})
	var kept, unserved, finished []string
	for _, obj := range append([]object{o.saved.Itself}, objects...) {
		switch key := kube.KeyOf(obj); {
		case isDerived(obj) || obj.GetDeletionTimestamp() != nil:
		case o.unserved[obj.GroupVersionKind()]:
			unserved = append(unserved, fmt.Sprintf("%s (%s)", key, obj.GetAPIVersion()))
		case o.live[key] != nil && o.live[key].GetDeletionTimestamp() != nil:
			return nil, diag.WithFix(fmt.Errorf("%s is still being deleted", key), "run this again when it is gone; `kubectl describe` shows the finalizers that it waits for")
		case o.live[key] == nil && hasDoneItsWork(obj):
			finished = append(finished, key.String())
		case o.isMissing(obj):
			r.missing = append(r.missing, obj)
		default:
			if kept = append(kept, key.String()); isRestored(o.live[key]) {
				r.earlier = append(r.earlier, obj)
			}
		}
	}
	r.addSteps()
	if len(r.missing) > 0 {
		r.p.Notes = append(r.p.Notes, fmt.Sprintf("the objects come back as they were on %s, also those that were deleted on purpose since, such as rights. "+
			"The data of volumes are not in a backup", listing.Minute(o.manifest.Taken)))
	}
	if len(kept) > 0 {
		r.p.Notes = append(r.p.Notes, "these exist, and stay as they are: "+listing.Short(kept, mostNamed))
	}
	if len(finished) > 0 {
		r.p.Notes = append(r.p.Notes, "not restored, because they would do their work a second time: "+listing.Short(finished, mostNamed))
	}
	if slices.ContainsFunc(r.missing, func(obj object) bool { return isCustom(kube.KeyOf(obj)) }) {
		r.warnf("custom resources come back without their status: their controllers take them for new ones")
	}
	if len(unserved) > 0 {
		r.warnf("%s", diag.FixInline.Join("not restored, because the API does not serve their kinds: "+listing.Short(unserved, mostNamed),
			"install their CustomResourceDefinitions, and run this again"))
	}
	if len(o.saved.Unreadable) > 0 {
		r.warnf("not restored, because the backup's copies cannot be read: %s", listing.Short(o.saved.Unreadable, mostNamed))
	}
	return r.p, nil
}

// mostNamed is how many objects a message lists.
const mostNamed = 10

// isMissing reports whether an object has to be written. Kubernetes gives a new namespace the ServiceAccount default at
// once, but without the pull secrets that it had.
func (o planner) isMissing(saved object) bool {
	key := kube.KeyOf(saved)
	live := o.live[key]
	return live == nil || isDefaultAccount(key) && isBlank(live) && !isBlank(saved) && live.GetUID() != saved.GetUID()
}

// restoredFrom is the annotation of restored objects. It has the time of the backup.
const restoredFrom = "drover.io/restored-from"

func isRestored(obj object) bool { return obj.GetAnnotations()[restoredFrom] != "" }

func isDefaultAccount(key kube.Key) bool {
	return key.Group == "" && key.Kind == "ServiceAccount" && key.Name == "default"
}

// isBlank reports whether no client has set a field of an object.
func isBlank(obj object) bool { return len(obj.GetManagedFields()) == 0 }
