package calico

import (
	"encoding/base64"

	v3 "github.com/projectcalico/api/pkg/apis/projectcalico/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
)

const (
	// SecretName is the Secret with the passwords of the BGP sessions with BIG-IPs. It has a key per BIG-IP.
	// Calico does not support names of more than 80 characters.
	SecretName = prefix + "bgp"
	// MeshSecretName is the Secret with the password of the BGP sessions between hosts, under MeshKey.
	MeshSecretName = prefix + "bgp-mesh"
	MeshKey        = "mesh"
)

// MeshPasswordField returns the path of the password in a BGPConfiguration.
func MeshPasswordField() []string { return []string{"spec", "nodeMeshPassword"} }

// PasswordSecret returns the Secret with the BIG-IPs' passwords, or nil if no BIG-IP has one. It is separate from
// [Objects] to keep the passwords out of plans. It must be applied before those objects; otherwise the
// sessions start without a password and fail once.
func PasswordSecret(n Network) (*unstructured.Unstructured, error) {
	if err := n.check(); err != nil {
		return nil, err
	}
	data := map[string]any{}
	for _, p := range n.Peers {
		if p.Password.IsSet() {
			data[p.Name] = Encode(p.Password)
		}
	}
	if len(data) == 0 {
		return nil, nil
	}
	return Secret(SecretName, data), nil
}

// Secret returns a Secret of drover in Calico's namespace. The values of data are results of [Encode].
func Secret(name string, data map[string]any) *unstructured.Unstructured {
	obj := namespaced("v1", "Secret", name)
	obj.Object["type"] = "Opaque"
	obj.Object["data"] = data
	return obj
}

// Encode returns a password in the form that it has in a Secret's data.
func Encode(password inventory.Secret) string {
	return base64.StdEncoding.EncodeToString([]byte(password.Reveal()))
}

// passwordIn refers to a key of a Secret.
func passwordIn(secret, key string) *v3.BGPPassword {
	return &v3.BGPPassword{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: secret}, Key: key}}
}

// PasswordAccess returns the Role and RoleBinding that let calico-node read the Secrets with BGP passwords and no
// others. The ClusterRole in Calico's manifest has no access to Secrets. confd, a part of calico-node, lists and
// watches each Secret by name, as resourceNames requires (confd/pkg/backends/calico/secret_watcher.go).
func PasswordAccess() []*unstructured.Unstructured {
	const rbac = "rbac.authorization.k8s.io"
	role := namespaced(rbac+"/v1", "Role", SecretName)
	role.Object["rules"] = []any{map[string]any{
		"apiGroups":     []any{""},
		"resources":     []any{"secrets"},
		"resourceNames": []any{SecretName, MeshSecretName},
		"verbs":         []any{"get", "list", "watch"},
	}}
	binding := namespaced(rbac+"/v1", "RoleBinding", SecretName)
	binding.Object["roleRef"] = map[string]any{"apiGroup": rbac, "kind": "Role", "name": SecretName}
	binding.Object["subjects"] = []any{map[string]any{"kind": "ServiceAccount", "name": "calico-node", "namespace": namespace}}
	return []*unstructured.Unstructured{role, binding}
}

// namespaced returns an empty object in kube-system that is labeled as drover's.
func namespaced(apiVersion, kind, name string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{Object: map[string]any{}}
	obj.SetAPIVersion(apiVersion)
	obj.SetKind(kind)
	obj.SetNamespace(namespace)
	obj.SetName(name)
	own(obj)
	return obj
}
