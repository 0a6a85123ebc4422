package desired

import (
	"context"
	"crypto/rand"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// A BGP session restarts when its password changes. So the objects of a cluster only bring a password to sessions that
// are new. Sessions that exist keep the password that they have, or stay without one, whatever the inventory says.
// passwordchange.go changes them, one BIG-IP at a time.

// getter reads an API object. It returns nil if there is none.
type getter interface {
	Get(ctx context.Context, ref kube.Ref) (*unstructured.Unstructured, error)
}

// live returns the cluster's version of an object, or nil.
func live(ctx context.Context, api getter, wanted *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return api.Get(ctx, kube.Ref{Key: kube.KeyOf(wanted), Version: wanted.GroupVersionKind().Version})
}

// withFieldsOf returns a copy of wanted in which the given fields are as in have: with the same value, or absent.
func withFieldsOf(have, wanted *unstructured.Unstructured, fields ...[]string) (*unstructured.Unstructured, error) {
	whole := wanted.DeepCopy()
	for _, field := range fields {
		value, there, err := unstructured.NestedFieldNoCopy(have.Object, field...)
		unstructured.RemoveNestedField(whole.Object, field...)
		if err == nil && there {
			err = unstructured.SetNestedField(whole.Object, value, field...)
		}
		if err != nil {
			return nil, err
		}
	}
	return whole, nil
}

// withKeptPasswords returns the wanted Secret of the BIG-IPs' passwords, with the live value of each password that a
// BGPPeer uses. That includes BIG-IPs that the inventory omits.
func withKeptPasswords(ctx context.Context, api getter, secret *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	have, err := live(ctx, api, secret)
	if have == nil || err != nil {
		return secret, err
	}
	data, _, err := unstructured.NestedMap(have.Object, "data")
	if err != nil {
		return nil, err
	}
	var inUse [][]string
	for name := range data {
		peer, err := api.Get(ctx, calico.PeerRef(name))
		if err != nil {
			return nil, err
		}
		if peer != nil && calico.HasPassword(peer) {
			inUse = append(inUse, []string{"data", name})
		}
	}
	return withFieldsOf(have, secret, inUse...)
}

// withKeptPassword returns the wanted BGPPeer with the password field of the live one, if there is a live one.
func withKeptPassword(ctx context.Context, api getter, peer *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	have, err := live(ctx, api, peer)
	if have == nil || err != nil {
		return peer, err
	}
	return withFieldsOf(have, peer, calico.PasswordField())
}

// NewMeshPassword returns a random password for the BGP sessions between hosts.
func NewMeshPassword() inventory.Secret { return inventory.NewSecret(rand.Text()) }

// meshSecret returns the Secret with the password of the mesh.
func meshSecret(password inventory.Secret) *unstructured.Unstructured {
	return calico.Secret(calico.MeshSecretName, map[string]any{calico.MeshKey: calico.Encode(password)})
}

// withKeptMeshSecret returns the wanted Secret of the mesh with the live password, if there is one.
func withKeptMeshSecret(ctx context.Context, api getter, secret *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	have, err := live(ctx, api, secret)
	if have == nil || err != nil || calico.Password(have, calico.MeshKey) == "" {
		return secret, err
	}
	return withFieldsOf(have, secret, []string{"data", calico.MeshKey})
}

// withKeptMeshPassword returns the wanted BGPConfiguration with the password field of the live one, if both have a
// mesh.
func withKeptMeshPassword(ctx context.Context, api getter, config *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	have, err := live(ctx, api, config)
	if have == nil || err != nil || !calico.HasMesh(have) || !calico.HasMesh(config) {
		return config, err
	}
	return withFieldsOf(have, config, calico.MeshPasswordField())
}
