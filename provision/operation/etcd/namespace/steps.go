package namespace

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// restoring builds the proposal of a restore.
type restoring struct {
	planner
	cluster *inventory.Cluster
	p       *operation.Proposal
	missing []object // saved objects that this run makes
	earlier []object // saved objects that an earlier run has made
}

func (r *restoring) warnf(format string, a ...any) {
	r.p.Warnings = append(r.p.Warnings, fmt.Sprintf(format, a...))
}

// idOf has the API group of a custom resource, as several may have the same kind.
func idOf(what string, key kube.Key) plan.ID {
	if isCustom(key) {
		key.Kind += "." + key.Group
	}
	return plan.NewID(plan.ClusterHost, what, key.String())
}

// addSteps adds the steps. The namespace comes first, and workloads after all that their pods may need or be
// confined by. An object comes before its owner, whose controller would else make another, and gets that owner afterwards.
func (r *restoring) addSteps() {
	var namespace, forPods []plan.ID
	made, dependents := map[kube.Key]bool{}, map[types.UID][]plan.ID{}
	for _, obj := range r.missing {
		key := kube.KeyOf(obj)
		id := idOf("object", key)
		made[key] = true
		for _, owner := range obj.GetOwnerReferences() {
			if owner.Kind != "ServiceAccount" && !slices.ContainsFunc(r.missing, func(o object) bool { return o.GetUID() == owner.UID && isBefore(o, obj) }) {
				dependents[owner.UID] = append(dependents[owner.UID], id)
			}
		}
		if key.Namespace == "" {
			namespace = append(namespace, id)
		} else if rank(obj) == forWorkloads {
			forPods = append(forPods, id)
		}
	}
	for _, obj := range r.missing {
		var needs []plan.ID
		if obj.GetNamespace() != "" {
			needs = slices.Concat(namespace, dependents[obj.GetUID()])
		}
		if rank(obj) > forWorkloads {
			needs = append(needs, forPods...)
		}
		account := kube.Key{Kind: "ServiceAccount", Namespace: obj.GetNamespace(), Name: obj.GetAnnotations()[corev1.ServiceAccountNameKey]}
		if kindOf(obj) == "Secret" && made[account] {
			needs = append(needs, idOf("object", account)) // Kubernetes deletes the token of an account that is missing
		}
		r.p.Add(create(r.anew(obj), obj.GetManagedFields(), needs))
	}
	for _, obj := range r.earlier {
		if key := kube.KeyOf(obj); lacksManagers(r.live[key], obj) { // the run was killed between the two writes
			r.p.Add(retried(idOf("managers", key), plan.State{"from": "the backup"}, nil, func(ctx context.Context, _ resource.Env, api *kube.Client) error {
				return api.SetManagers(ctx, refOf(obj), obj.GetManagedFields())
			}))
		}
	}
	for _, obj := range slices.Concat(r.missing, r.earlier) {
		key := kube.KeyOf(obj)
		owners := slices.DeleteFunc(obj.GetOwnerReferences(), func(o metav1.OwnerReference) bool {
			return !made[ownerKey(key, o)] && r.liveOwner(key, o) == nil
		})
		if len(owners) == 0 || !made[key] && len(r.live[key].GetOwnerReferences()) > 0 {
			continue
		}
		var needs []plan.ID
		if made[key] {
			needs = append(needs, idOf("object", key))
		}
		for _, o := range owners {
			if made[ownerKey(key, o)] {
				needs = append(needs, idOf("object", ownerKey(key, o)))
			}
		}
		r.p.Add(r.own(obj, owners, needs))
	}
}

// lacksManagers reports whether only the restore has written a live object, which others had written before.
func lacksManagers(live, saved object) bool {
	byOthers := func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == "" && e.Manager != kube.RestoreManager }
	return slices.ContainsFunc(saved.GetManagedFields(), byOthers) && !slices.ContainsFunc(live.GetManagedFields(), byOthers)
}

// The ranks of kinds, in the order in which they are made.
const (
	forWorkloads = iota
	workloads
	others // such as an Ingress, whose webhook may be one of the workloads
)

func rank(obj object) int {
	switch {
	case runsPods(obj):
		return workloads
	case slices.Contains([]string{
		"Namespace", "Secret", "ConfigMap", "ServiceAccount", "Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io", "PersistentVolumeClaim",
		"Service", "LimitRange", "ResourceQuota", "NetworkPolicy.networking.k8s.io", "NetworkPolicy.crd.projectcalico.org", "ResourceClaimTemplate.resource.k8s.io",
	}, kindOf(obj)):
		return forWorkloads
	}
	return others
}

// isBefore reports whether an owner has to be made before its dependent after all. This order has no cycles: by rank,
// and then the younger first.
func isBefore(owner, dependent object) bool {
	if a, b := rank(owner), rank(dependent); a != b {
		return a < b
	}
	if a, b := owner.GetCreationTimestamp(), dependent.GetCreationTimestamp(); !a.Equal(&b) {
		return b.Before(&a)
	}
	return len(owner.GetOwnerReferences()) > 0 && owner.GetUID() >= dependent.GetUID()
}

// ownerKey returns the key of an owner, if it is in the namespace of its dependent.
func ownerKey(dependent kube.Key, o metav1.OwnerReference) kube.Key {
	return kube.Key{Group: schema.FromAPIVersionAndKind(o.APIVersion, o.Kind).Group, Kind: o.Kind, Namespace: dependent.Namespace, Name: o.Name}
}

// liveOwner returns the owner if it exists and stays, in the namespace or in none.
func (r *restoring) liveOwner(dependent kube.Key, o metav1.OwnerReference) object {
	for _, key := range []kube.Key{ownerKey(dependent, o), ownerKey(kube.Key{}, o)} {
		if owner := r.live[key]; owner != nil && owner.GetDeletionTimestamp() == nil {
			return owner
		}
	}
	return nil
}

func refOf(obj object) kube.Ref {
	return kube.Ref{Key: kube.KeyOf(obj), Version: obj.GroupVersionKind().Version}
}

// retried repeats a write for a while: admission refuses pods and claims until Kubernetes' controllers have seen a new
// namespace and its quotas.
func retried(id plan.ID, want plan.State, needs []plan.ID, write func(context.Context, resource.Env, *kube.Client) error) resource.Step {
	return resource.Once(id, nil, want, needs, func(ctx context.Context, w resource.Env) error {
		return wait.For(ctx, wait.Condition{
			What: "the API to accept it", Limit: 30 * time.Second, Obstacle: w.NoWrites,
			Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
				err := write(ctx, w, api)
				if apierrors.IsInvalid(err) {
					return wait.Permanent(err)
				}
				return err
			}),
		}, w.Waiting)
	})
}

// create returns the step that makes an object, unless it exists by then. Its fields get their former managers: a
// server-side apply of Helm or kubectl would else be a conflict.
func create(obj object, managers []metav1.ManagedFieldsEntry, needs []plan.ID) resource.Step {
	key := kube.KeyOf(obj)
	return retried(idOf("object", key), plan.State{"from": "the backup"}, needs, func(ctx context.Context, w resource.Env, api *kube.Client) error {
		live, err := api.Get(ctx, refOf(obj))
		switch {
		case err != nil:
			return err
		case live == nil:
			err = api.Restore(ctx, obj)
		case isDefaultAccount(key) && isBlank(live):
			over := obj.DeepCopy()
			over.SetResourceVersion(live.GetResourceVersion())
			err = api.Restore(ctx, over)
		case !isRestored(live):
			w.AddNote(key.String() + " was made by others in the meantime, and stays as it is")
			return nil
		}
		if err != nil {
			return err
		}
		return api.SetManagers(ctx, refOf(obj), managers)
	})
}

// own returns the step that gives a restored object its owners again, by their new UIDs.
func (r *restoring) own(obj object, owners []metav1.OwnerReference, needs []plan.ID) resource.Step {
	key := kube.KeyOf(obj)
	return retried(idOf("owner", key), plan.State{"owner": owners[0].Kind + " " + owners[0].Name}, needs, func(ctx context.Context, _ resource.Env, api *kube.Client) error {
		live, err := api.Get(ctx, refOf(obj))
		if err != nil || live == nil || !isRestored(live) || len(live.GetOwnerReferences()) > 0 { // or its owner has adopted it
			return err
		}
		var found []metav1.OwnerReference
		for _, o := range owners {
			owner := r.liveOwner(key, o)
			if owner == nil {
				if owner, err = api.Get(ctx, kube.Ref{Key: ownerKey(key, o)}); err != nil {
					return err
				}
			}
			if owner != nil {
				o.UID = owner.GetUID()
				found = append(found, o)
			}
		}
		live.SetOwnerReferences(found)
		return api.Restore(ctx, live)
	})
}
