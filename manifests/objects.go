package manifests

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"
)

// CoreDNS holds the settings from which the API objects of the cluster DNS are rendered.
type CoreDNS struct {
	Image    string
	Address  netip.Addr // address of the Service: the 10th of the service CIDR
	Domain   string     // domain of services; empty means cluster.local
	Replicas int        // 0 means 2

	// Forwarders are asked for names outside the cluster and Zones. Without any, the name servers of the pod's host are.
	Forwarders []string
	Zones      map[string][]string   // name servers by zone
	Hosts      map[string]netip.Addr // fixed names
}

// Objects returns the objects of CoreDNS as with kubeadm, with an additional disruption budget, so
// that draining nodes never stops the last replica.
func (c CoreDNS) Objects() ([]Object, error) {
	if c.Image == "" || !c.Address.IsValid() {
		return nil, fmt.Errorf("manifests: CoreDNS: no image or no address")
	}
	c.Domain = domain(c.Domain)
	if c.Replicas == 0 {
		c.Replicas = 2
	}
	data := struct {
		CoreDNS
		Order    []string // of the zones: CoreDNS takes the first that matches
		Settings string   // their digest, by which a change replaces the pods, and a run can wait for it
	}{CoreDNS: c, Order: slices.Sorted(maps.Keys(c.Zones))}
	slices.SortStableFunc(data.Order, func(a, b string) int { return len(b) - len(a) })
	if len(c.Forwarders)+len(c.Zones)+len(c.Hosts) > 0 {
		data.Settings = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, c.Forwarders, c.Zones, c.Hosts)))
	}
	return objects("coredns.yaml", data)
}

// ProxyBinding is the ClusterRoleBinding that lets kube-proxy work with the client certificate of its host's kubelet.
const ProxyBinding = "drover:node-proxier"

// RBAC returns the objects that grant roles to GroupAdmins, GroupKubeletAPIAdmins and the nodes.
func RBAC() ([]Object, error) {
	return objects("rbac.yaml", struct{ Admins, KubeletAPIAdmins, Proxy string }{GroupAdmins, GroupKubeletAPIAdmins, ProxyBinding})
}

// HostsRole is the ClusterRole that lists the hosts of the ConfigMap AddressesName for the policy of RemovedMachines.
// It grants nothing that the API serves.
const HostsRole = "drover:hosts"

// RemovedMachines keeps a removed machine from writing to the API.
type RemovedMachines struct {
	Kubernetes string // the API servers' version, such as "1.37.2"
}

// Objects returns the admission policy that refuses the writes of nodes that are not in the ClusterRole HostsRole
// and, if HasMutatingPolicies, the one that ends the token of Calico's CNI plugin with its Node.
func (r RemovedMachines) Objects() ([]Object, error) {
	return objects("removed-machines.yaml", struct {
		Role    string
		Mutates bool
	}{HostsRole, HasMutatingPolicies(r.Kubernetes)})
}

// HasMutatingPolicies reports whether a version of Kubernetes serves MutatingAdmissionPolicies by default: 1.36 or later.
func HasMutatingPolicies(kubernetes string) bool {
	return semver.Compare(semver.MajorMinor("v"+kubernetes), "v1.36") >= 0
}

// Namespaces returns the Pod Security labels for existing namespaces. kube-system allows privileged pods,
// which calico-node needs. The baseline policy applies to all other namespaces.
func Namespaces() ([]Object, error) { return objects("namespaces.yaml", nil) }

// objects renders the named template and parses each of its YAML documents into an Object.
func objects(name string, data any) ([]Object, error) {
	text, err := render(name, data)
	if err != nil {
		return nil, err
	}
	var out []Object
	for doc := range bytes.SplitSeq(text, []byte("\n---\n")) {
		var o Object
		if err := yaml.UnmarshalStrict(doc, &o); err != nil {
			return nil, fmt.Errorf("manifests: %s: %w", name, err)
		}
		if o == nil {
			continue
		}
		out = append(out, o)
	}
	return out, nil
}
