package capacity

import (
	"maps"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// calicoRequests are the requests of calico-node in Calico's release manifest.
var calicoRequests = Amount{CPU: 250}

// fixedRequests returns the CPU and memory requests that cannot move to another host: those of h's static
// pods, and of the DaemonSets that can run on h.
func (in Inputs) fixedRequests(h inventory.Host) Amount {
	most := map[string]Amount{} // by DaemonSet, the larger requests: during a rollout it appears twice
	there := false              // whether any DaemonSet is known
	n := in.node(h, true)
	for i := range in.Pods {
		w := &in.Pods[i]
		if !w.DaemonSet {
			continue
		}
		if there = true; w.Admits(&n) {
			m := most[w.Name]
			most[w.Name] = Amount{max(m.CPU, inventory.MilliCPU(w.Requests.CPU)), max(m.Memory, inventory.Bytes(w.Requests.Memory))}
		}
	}
	asks := in.taken(h)
	if !there { // no DaemonSets are known, so assume Calico's
		asks = asks.plus(calicoRequests)
	}
	for _, a := range most {
		asks = asks.plus(a)
	}
	return asks
}

// taken returns the requests of a host's static and terminating pods. For a master that has no Node yet, it assumes
// the highest requests among the other masters.
func (in Inputs) taken(h inventory.Host) Amount {
	if f := in.Hosts[h.Name]; f.Node != nil {
		return f.taken()
	}
	var most Amount
	if h.Role != inventory.RoleMaster {
		return most
	}
	for _, m := range in.Cluster.KubeMasters {
		a := in.Hosts[m.Name].taken()
		most = Amount{max(most.CPU, a.CPU), max(most.Memory, a.Memory)}
	}
	return most
}

func (f HostFacts) taken() Amount {
	return Amount{inventory.MilliCPU(f.Fixed.CPU), inventory.Bytes(f.Fixed.Memory)}
}

// node converts a host to a node for the scheduling simulation in package placement, leaving its resources
// unset. If live is true and the host has a Node object, the labels and taints come from that object;
// otherwise they come from the inventory.
func (in Inputs) node(h inventory.Host, live bool) placement.Node {
	n := placement.Node{Name: h.Name, Domain: h.FailureDomain, Labels: h.Labels}
	if at := in.Hosts[h.Name].Node; live && at != nil {
		n.Labels, n.Taints, n.Cordoned = at.Labels, at.Taints, at.Cordoned
		return n
	}
	for _, t := range h.Taints {
		n.Taints = append(n.Taints, placement.Taint{Key: t.Key, Value: t.Value, Effect: placement.Effect(t.Effect)})
	}
	if live { // the labels that its kubelet will set
		n.Labels = maps.Clone(h.Labels)
		if n.Labels == nil {
			n.Labels = map[string]string{}
		}
		n.Labels["kubernetes.io/os"], n.Labels["kubernetes.io/arch"] = "linux", "amd64"
	}
	return n
}
