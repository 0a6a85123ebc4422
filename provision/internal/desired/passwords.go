package desired

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/calico"
	"github.com/droverctl/drover/provision/internal/kube"
)

// getter reads an API object. It returns nil if there is none.
type getter interface {
	Get(ctx context.Context, ref kube.Ref) (*unstructured.Unstructured, error)
}

// withKeptPasswords returns the wanted Secret of BGP passwords, plus the live passwords that the inventory no
// longer specifies but whose BIG-IP still has a Calico BGPPeer. Otherwise, accidentally omitting a BIG-IP or its
// password from the inventory would end its sessions with all hosts. named lists the inventory's BIG-IPs.
func withKeptPasswords(ctx context.Context, api getter, secret *unstructured.Unstructured, named []inventory.BigIP) (*unstructured.Unstructured, error) {
	live, err := api.Get(ctx, kube.Ref{Key: kube.KeyOf(secret), Version: "v1"})
	if live == nil || err != nil {
		return secret, err
	}
	have, _, err := unstructured.NestedMap(live.Object, "data")
	if err != nil {
		return nil, err
	}
	whole := secret.DeepCopy()
	for name, password := range have {
		// The inventory sets this password, or explicitly removes it (NoPassword).
		if slices.ContainsFunc(named, func(f5 inventory.BigIP) bool { return f5.Name == name && (f5.Password.IsSet() || f5.NoPassword) }) {
			continue
		}
		peer, err := api.Get(ctx, kube.Ref{Key: kube.Key{Group: calico.Group, Kind: calico.PeerKind().Kind, Name: calico.PeerName(name)}, Version: calico.Version})
		if err == nil && peer != nil {
			err = unstructured.SetNestedField(whole.Object, password, "data", name)
		}
		if err != nil {
			return nil, err
		}
	}
	return whole, nil
}

// withKeptPassword returns the wanted BGPPeer with the password field of the live one. It is used when the
// inventory has no password setting, because a password is only removed on explicit request.
func withKeptPassword(ctx context.Context, api getter, peer *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	live, err := api.Get(ctx, kube.Ref{Key: kube.KeyOf(peer), Version: calico.Version})
	if live == nil || err != nil {
		return peer, err
	}
	password, there, err := unstructured.NestedMap(live.Object, calico.PasswordField()...)
	if !there || err != nil {
		return peer, err
	}
	whole := peer.DeepCopy()
	return whole, unstructured.SetNestedMap(whole.Object, password, calico.PasswordField()...)
}
