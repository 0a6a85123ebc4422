package calico

import (
	v3 "github.com/projectcalico/api/pkg/apis/projectcalico/v3"
	"github.com/projectcalico/api/pkg/lib/numorstring"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// The API group and version of Calico's objects, as the CRDs store them.
const (
	Group   = "crd.projectcalico.org"
	Version = "v1"
)

// NoServicesLabel with the value "true" stops a Node from announcing service addresses
// (confd/pkg/backends/calico/client.go, ExcludeServiceAdvertisement). Masters have it, so that
// restarting a master ends no connections of clients.
const NoServicesLabel = "node.kubernetes.io/exclude-from-external-load-balancers"

// PoolName is the name of the IP pool for all pods.
const PoolName = prefix + "pods"

// Objects returns the objects that configure Calico, in a safe order to apply them: an object comes
// after those that it refers to. Passwords are not included; see [PasswordSecret].
func Objects(n Network) ([]*unstructured.Unstructured, error) {
	if err := n.check(); err != nil {
		return nil, err
	}
	out := PasswordAccess()
	add := func(objs ...*unstructured.Unstructured) { out = append(out, objs...) }
	add(ipam(n), pool(n))
	add(keepSourcePools(n)...)
	if len(n.RouteReflectors) == 0 {
		add(Configuration(n))
	}
	for _, p := range n.Peers {
		add(filter(n, p), peer(p))
	}
	if len(n.RouteReflectors) > 0 {
		// The mesh is only disabled after the sessions that replace it exist.
		add(reflectors(n), Configuration(n))
	}
	return out, nil
}

// ipam returns the IPAM settings. They forbid nodes to borrow single addresses from the block of
// another node: each would need its own /32 route on the BIG-IPs, which the filter rejects.
func ipam(n Network) *unstructured.Unstructured {
	// The stored kind differs from that of the API (IPAMConfiguration), and requires a field that
	// the API's type lacks (ipam_config.go in libcalico-go's resources).
	obj := custom("IPAMConfig", "default", v3.IPAMConfigurationSpec{StrictAffinity: true, MaxBlocksPerHost: int32(n.MaxBlocks)})
	must(unstructured.SetNestedField(obj.Object, true, "spec", "autoAllocateBlocks"))
	return obj
}

// Configuration returns the BGPConfiguration. It makes nodes announce the service network, and enables the full mesh,
// with a password, unless there are route reflectors.
func Configuration(n Network) *unstructured.Unstructured {
	as := numorstring.ASNumber(n.ASNumber)
	mesh := len(n.RouteReflectors) == 0
	spec := v3.BGPConfigurationSpec{
		ASNumber:              &as,
		NodeToNodeMeshEnabled: &mesh,
		LogSeverityScreen:     "Info",
		ServiceClusterIPs:     []v3.ServiceClusterIPBlock{{CIDR: n.ServiceCIDR.String()}},
	}
	if mesh {
		spec.NodeMeshPassword = passwordIn(MeshSecretName, MeshKey)
	}
	return custom(v3.KindBGPConfiguration, "default", spec)
}

// custom returns a custom resource of the group crd.projectcalico.org, labeled as drover's. spec is the spec type
// from Calico's Go API. Only the spec is converted: ToUnstructured of a whole object would write a null
// creationTimestamp, which always differs from the API server's.
func custom(kind, name string, spec any) *unstructured.Unstructured {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&holder{spec})
	must(err)
	obj := &unstructured.Unstructured{Object: content}
	obj.SetAPIVersion(Group + "/" + Version)
	obj.SetKind(kind)
	obj.SetName(name)
	own(obj)
	return obj
}

// holder wraps a spec, so that it is converted to the field "spec".
type holder struct {
	Spec any `json:"spec"`
}

// must panics on errors of conversions. They can only fail because of a defect in this package, and
// the tests create every kind of object.
func must(err error) {
	if err != nil {
		panic("calico: " + err.Error())
	}
}
