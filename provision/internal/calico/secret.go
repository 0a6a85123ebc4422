package calico

import (
	"encoding/base64"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// SecretName is the Secret with the BGP passwords. It has a key per BIG-IP. Calico does not support
// names of more than 80 characters.
const SecretName = prefix + "bgp"

// PasswordSecret returns the Secret with the BGP passwords, or nil if no BIG-IP has one. It is separate from
// [Objects] to keep the passwords out of plans. It must be applied before those objects; otherwise the
// sessions start without a password and fail once.
func PasswordSecret(n Network) (*unstructured.Unstructured, error) {
	if err := n.check(); err != nil {
		return nil, err
	}
	data := map[string]any{}
	for _, p := range n.Peers {
		if p.Password.IsSet() {
			data[p.Name] = base64.StdEncoding.EncodeToString([]byte(p.Password.Reveal()))
		}
	}
	if len(data) == 0 {
		return nil, nil
	}
	obj := namespaced("v1", "Secret", SecretName)
	obj.Object["type"] = "Opaque"
	obj.Object["data"] = data
	return obj, nil
}

// passwordAccess returns the Role and RoleBinding that let calico-node read the password Secret and no other, or
// nil if there is no password. The ClusterRole in Calico's manifest has no access to Secrets. confd, a part of
// calico-node, lists and watches the Secret by name, as resourceNames requires
// (confd/pkg/backends/calico/secret_watcher.go).
func passwordAccess(n Network) []*unstructured.Unstructured {
	some := false
	for _, p := range n.Peers {
		some = some || p.Password.IsSet()
	}
	if !some {
		return nil
	}
	const rbac = "rbac.authorization.k8s.io"
	role := namespaced(rbac+"/v1", "Role", SecretName)
	role.Object["rules"] = []any{map[string]any{
		"apiGroups":     []any{""},
		"resources":     []any{"secrets"},
		"resourceNames": []any{SecretName},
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
