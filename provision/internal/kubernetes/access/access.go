package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
)

const (
	userPrefix    = "drover:kubeconfig:" // followed by NAME:ID
	endAnnotation = "drover.io/ends"
	caAnnotation  = "drover.io/ca"
	bindingKind   = "ClusterRoleBinding"
)

// Grant is the access of one kubeconfig.
type Grant struct {
	Name string `json:"name"` // chosen by the operator; several kubeconfigs can have the same
	// User is the user name in its certificate and in the audit log, and the name of its ClusterRoleBinding.
	User   string    `json:"user"`
	Role   string    `json:"role"`   // a ClusterRole
	Issued time.Time `json:"issued"` // by the API server's clock
	Ends   time.Time `json:"ends"`
	CA     string    `json:"-"` // the key ID of the CA that has signed its certificate; "" if that is not recorded
}

// New returns a grant with a user name that was never used before.
func New(name, role string) Grant {
	return Grant{Name: name, Role: role, User: userPrefix + name + ":" + strings.ToLower(rand.Text()[:10])}
}

// Leaf returns the certificate to issue for the grant.
func (g Grant) Leaf(validity time.Duration) pki.Leaf {
	return pki.Leaf{CommonName: g.User, Usages: []pki.Usage{pki.Client}, Validity: validity}
}

func ref(kind, name string) kube.Ref {
	return kube.Ref{Key: kube.Key{Group: rbacv1.GroupName, Kind: kind, Name: name}, Version: "v1"}
}

// RoleExists reports whether the cluster has a ClusterRole.
func RoleExists(ctx context.Context, api *kube.Client, role string) (bool, error) {
	found, err := api.Get(ctx, ref("ClusterRole", role))
	return found != nil, err
}

// Create creates the binding of a grant. It can be repeated.
func Create(ctx context.Context, api *kube.Client, g Grant) error {
	return api.Apply(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": rbacv1.SchemeGroupVersion.String(), "kind": bindingKind,
		"metadata": map[string]any{"name": g.User, "annotations": map[string]any{endAnnotation: g.Ends.UTC().Format(time.RFC3339), caAnnotation: g.CA}},
		"roleRef":  map[string]any{"apiGroup": rbacv1.GroupName, "kind": "ClusterRole", "name": g.Role},
		"subjects": []any{map[string]any{"apiGroup": rbacv1.GroupName, "kind": rbacv1.UserKind, "name": g.User}},
	}})
}

// List returns the grants by name and end, also those that have ended. Ends is zero if a binding has lost its annotation.
func List(ctx context.Context, api *kube.Client) ([]Grant, error) {
	bindings, err := api.List(ctx, schema.GroupKind{Group: rbacv1.GroupName, Kind: bindingKind})
	if err != nil {
		return nil, err
	}
	all := []Grant{}
	for _, b := range bindings {
		rest, own := strings.CutPrefix(b.GetName(), userPrefix)
		name, _, hasID := strings.Cut(rest, ":")
		if !own || !hasID {
			continue
		}
		g := Grant{Name: name, User: b.GetName(), Issued: b.GetCreationTimestamp().UTC(), CA: b.GetAnnotations()[caAnnotation]}
		g.Role, _, _ = unstructured.NestedString(b.Object, "roleRef", "name")
		g.Ends, _ = time.Parse(time.RFC3339, b.GetAnnotations()[endAnnotation])
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b Grant) int { return cmp.Or(cmp.Compare(a.Name, b.Name), a.Ends.Compare(b.Ends)) })
	return all, nil
}

// Revoke deletes the bindings of grants, and checks that they are gone. It can be repeated.
func Revoke(ctx context.Context, api *kube.Client, grants []Grant) error {
	for _, g := range grants {
		binding := ref(bindingKind, g.User)
		if err := api.Delete(ctx, binding); err != nil {
			return err
		}
		left, err := api.Get(ctx, binding)
		if err != nil {
			return err
		}
		if left != nil {
			return fmt.Errorf("%s still exists and gives its rights; its finalizers: %q", binding.Key, left.GetFinalizers())
		}
	}
	return nil
}

// DeleteEnded deletes the bindings of the kubeconfigs that had ended when the newest one was issued. That time is the
// API server's, so an operator's wrong clock deletes no binding that is in use.
func DeleteEnded(ctx context.Context, api *kube.Client) error {
	all, err := List(ctx, api)
	if err != nil || len(all) == 0 {
		return err
	}
	now := slices.MaxFunc(all, func(a, b Grant) int { return a.Issued.Compare(b.Issued) }).Issued
	return Revoke(ctx, api, slices.DeleteFunc(all, func(g Grant) bool { return g.Ends.IsZero() || !g.Ends.Before(now) }))
}
