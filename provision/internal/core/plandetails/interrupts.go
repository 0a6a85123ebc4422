package plandetails

import (
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// Texts that several kinds of changes share.
const (
	allSessionsOf  = "all BGP sessions of "
	apiConnections = "watches and other open connections to this API server"
)

// evictingTaint matches the difference of a NoExecute taint, and captures its wanted value.
var evictingTaint = regexp.MustCompile(`:NoExecute\]?: [^;]* → ([^;]*)`)

// evicts reports whether the differences of a Node add a NoExecute taint or change the value of one.
func evicts(fields string) bool {
	return slices.ContainsFunc(evictingTaint.FindAllStringSubmatch(fields, -1), func(m []string) bool { return m[1] != "(none)" })
}

// interrupts describes the connections, BGP sessions or pods that a planned change will interrupt, or returns
// "". The texts say "this host" instead of a name, so that equal changes on many hosts can be grouped.
func interrupts(c *plan.Change, cluster *inventory.Cluster, masters int) string {
	// Before is the state that was observed during planning. It is nil if the resource does not exist yet.
	if c.Before == nil || c.Before.IsUnknown() {
		return ""
	}
	// What is "kind:name", such as "unit:kubelet.service".
	switch kind, name, _ := strings.Cut(c.ID.What(), ":"); {
	case kind == "unit" && !(resource.Unit{}).Down(c.Before): // a unit that is down has nothing to interrupt
		return byRestart(name, masters)
	case kind == "kubelet" && name == "join": // its credentials are replaced
		return byRestart(manifests.KubeletUnit, masters)
	case kind == "object":
		return byObject(name, c.Before["fields"], cluster.BigIPs)
	case kind == "bgp-password" && name == calico.MeshSecretName:
		return "the BGP sessions between the hosts, and traffic between their pods"
	case kind == "bgp-password":
		return allSessionsOf + name
	case kind == "bgp" && name == "neighbors":
		return byBigIP(c)
	case kind == "node" && evicts(c.Before["fields"]):
		return "the pods on this node that do not tolerate the new taint"
	case kind == "node" && strings.Contains(c.Before["fields"], calico.RouteReflectorAnnotation+"]"):
		return "the BGP sessions of this host with the other hosts"
	case kind == "drain" && strings.Contains(c.Before["pods"], "/"): // namespace/name
		return "these pods, which are evicted"
	case kind == "reset" && c.Before["container"] != "":
		return "all pods that still run on this host"
	case kind == "etcd-compact":
		return "lists that are read in pages, and watches that lag behind: their clients list again"
	case kind == "etcd-defrag" && masters < 3:
		return "the Kubernetes API: requests wait until this member is done"
	case kind == "etcd-defrag": // each API server uses only its local member
		return "requests to the API server on " + name + " wait until this member is done"
	case kind == "control-plane" && strings.Contains(c.Before["runs"], manifests.APIServerUnit): // a master is removed
		return apiConnections
	}
	return ""
}

// byRestart returns what the restart of a running unit interrupts. HAProxy is only reloaded, kube-proxy's
// rules stay in the kernel, and the scheduler and controller manager have no clients.
func byRestart(unit string, masters int) string {
	switch {
	case unit == manifests.APIServerUnit && masters == 1:
		return "the Kubernetes API, until its only server has restarted"
	case unit == manifests.APIServerUnit:
		return apiConnections
	case unit == manifests.EtcdUnit && masters < 3:
		return "the Kubernetes API: etcd has no quorum until this member has restarted"
	case unit == manifests.EtcdUnit: // each API server uses only its local member
		return "requests to the API server on this host, until etcd has restarted"
	case unit == manifests.KubeletUnit, unit == manifests.ContainerdUnit:
		return "kubectl exec, attach and port-forward to pods on this host"
	}
	return ""
}

// byObject returns what the update of an API object interrupts. fields are its differences, such as
// "spec.asNumber: 64512 → 64513; spec.peerIP: …".
func byObject(object, fields string, bigIPs []inventory.BigIP) string {
	changes := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.Contains("; "+fields, "; "+p) })
	}
	switch {
	case changes(resource.EditedByHand):
		return "what relies on that edit"
	case object == "BGPConfiguration default" && changes("spec.asNumber"):
		return allSessionsOf + "all hosts"
	case object == "BGPConfiguration default" && changes("spec.nodeToNodeMeshEnabled: true"):
		return "the BGP sessions of the mesh between the hosts"
	case object == "BGPPeer "+calico.ReflectorsPeer && changes("spec.peerSelector"):
		return "the BGP sessions with hosts that are no longer route reflectors"
	case object == "DaemonSet kube-system/calico-node" && changes("spec.template"):
		return "the BGP sessions of each host, while its calico-node restarts"
	}
	var names []string
	for _, f5 := range bigIPs {
		if object == "BGPPeer "+calico.PeerName(f5.Name) && changes("spec.peerIP", "spec.asNumber", "spec.password") ||
			object == "Secret kube-system/"+calico.SecretName && changes("data."+f5.Name+": differs", "data["+f5.Name+"]: differs") {
			names = append(names, f5.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return allSessionsOf + strings.Join(names, ", ")
}

// byBigIP returns what a change of a BIG-IP's BGP configuration interrupts.
func byBigIP(c *plan.Change) string {
	switch all, neighbors := bgp.EndedSessions(c.Before["configuration"]); {
	case all || c.Action == plan.Delete:
		return allSessionsOf + c.ID.Host()
	case len(neighbors) > 0:
		return "BGP between " + c.ID.Host() + " and " + listing.Short(neighbors, 3)
	}
	return ""
}
