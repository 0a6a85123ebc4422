package calico

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// PeerRef refers to the BGPPeer of a BIG-IP.
func PeerRef(bigip string) kube.Ref {
	return kube.Ref{Key: kube.Key{Group: Group, Kind: PeerKind().Kind, Name: PeerName(bigip)}, Version: Version}
}

// HasPassword reports whether a BGPPeer, or the mesh of a BGPConfiguration, has a password.
func HasPassword(obj *unstructured.Unstructured) bool {
	return slices.ContainsFunc([][]string{PasswordField(), MeshPasswordField()}, func(field []string) bool {
		_, there, _ := unstructured.NestedFieldNoCopy(obj.Object, field...)
		return there
	})
}

// HasMesh reports whether a BGPConfiguration enables the full mesh, which is Calico's default.
func HasMesh(config *unstructured.Unstructured) bool {
	enabled, there, _ := unstructured.NestedBool(config.Object, "spec", "nodeToNodeMeshEnabled")
	return enabled || !there
}

// Password returns the value of a key of a Secret, in the form of [Encode]. It is "" if the key is missing, or if
// secret is nil.
func Password(secret *unstructured.Unstructured, key string) string {
	if secret == nil {
		return ""
	}
	value, _, _ := unstructured.NestedString(secret.Object, "data", key)
	return value
}

// Peering describes the cluster's side of the sessions with a BIG-IP. It holds no password.
type Peering struct {
	Signed bool // the sessions have a password
	// Differs means that the inventory sets another password than the sessions have, or removes theirs.
	Differs bool
}

// PeeringOf reads a BIG-IP's BGPPeer and password, and compares them with the inventory. It returns the zero value if
// there is no such BGPPeer.
func PeeringOf(ctx context.Context, api *kube.Client, f5 inventory.BigIP) (Peering, error) {
	peer, err := api.Get(ctx, PeerRef(f5.Name))
	if peer == nil || err != nil {
		return Peering{}, err
	}
	return Compare(ctx, api, peer, f5)
}

// Compare is like PeeringOf, for a BGPPeer that has been read.
func Compare(ctx context.Context, api *kube.Client, peer *unstructured.Unstructured, f5 inventory.BigIP) (Peering, error) {
	p := Peering{Signed: HasPassword(peer)}
	if !p.Signed || !f5.Password.IsSet() {
		p.Differs = p.Signed && f5.NoPassword || !p.Signed && f5.Password.IsSet()
		return p, nil
	}
	name, _, _ := unstructured.NestedString(peer.Object, append(PasswordField(), "secretKeyRef", "name")...)
	key, _, _ := unstructured.NestedString(peer.Object, append(PasswordField(), "secretKeyRef", "key")...)
	if name != SecretName || key != f5.Name { // not drover's Secret
		return Peering{Signed: true, Differs: true}, nil
	}
	secret, err := api.Get(ctx, kube.Ref{Key: kube.KeyOf(Secret(SecretName, nil)), Version: "v1"})
	// A missing password is no change: the sessions are down already, and `drover apply` restores it.
	have := Password(secret, f5.Name)
	p.Differs = have != "" && have != Encode(f5.Password)
	return p, err
}
