package observed

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// State is the state of the hosts, the Kubernetes API and etcd, as read by one call of Collect.
type State struct {
	// Result says whether the cluster exists (Phase), and which master has its CAs (CAHolder).
	identity.Result
	UID string // the cluster's UID; empty for a new cluster
	// Err is set if the hosts' cluster could not be identified, and KeysErr if its credentials could not be
	// obtained. In both cases the API and etcd were not queried.
	Err, KeysErr error
	// KeysRead is nil if a master signed drover's client certificate, as is usual. Otherwise it is the reason why the
	// CAs' private keys had to be read from the master, for a warning.
	KeysRead error

	// Probes holds the state read from each host and BIG-IP, including machines being removed that the
	// inventory does not list. Unreachable holds the errors of those that could not be read, and a *LeftOutError
	// for each that must not be changed.
	Probes      map[string]probe.Snapshot
	Unreachable map[string]error

	Access   *cluster.Client // cluster client; remains usable after Collect
	API      API
	Etcd     Etcd
	Members  []cluster.Machine // Nodes and etcd members, whether in the inventory or not
	Masters  []string          // etcd members or, if unavailable, masters with a membership file
	Machines map[string]Lookup // machines being removed or replaced
	Runs     Runs              // read only if a target has yet to join; commands call Reader.Runs
}

// API holds the data read from the Kubernetes API.
type API struct {
	Err error // set if the API was unreachable
	// Snapshot is a client with the responses cached during Collect; nil if the nodes could not be listed.
	Snapshot *cluster.Client
	// Nodes lists all nodes. If NodesErr is set, the list is unknown, not empty.
	Nodes    []kube.NodeState
	NodesErr error
	// Peers maps each BIG-IP for which drover created a Calico BGPPeer to the state of its BGP password. It is
	// read if hosts may join, or if the inventory has a BIG-IP.
	Peers    map[string]calico.Peering
	PeersErr error
	// Kubelets and Balancing are read only with Request.Health.
	Kubelets  Kubelets
	Balancing lbservices.Found
}

// Etcd holds the data read from etcd. In a State it has Status, Members and Agreement only if masters join, leave, are
// wiped or get other versions, if keys are given or differ, or if one is Broken. Reader.Etcd returns it with them.
type Etcd struct {
	Err     error // set if the members could not be listed
	Status  etcd.Status
	Members []etcd.Member // confirmed by a quorum
	// Disputed says why Members is unknown: no quorum has confirmed the list.
	Disputed error
	// Agreement says whether the members hold the same data.
	Agreement etcd.Agreement
	// Broken has the masters whose etcd is known not to start with its data, by name.
	Broken map[string]diagnostics.EtcdCause
	// Recovery is read from the hosts, not from etcd.
	Recovery Recovery
	// Full means that etcd raises NOSPACE. It is read only with Request.Health.
	Full bool
}

// Runs is the history of drover runs stored on the masters.
type Runs struct {
	All []history.Run
	Err error // set if the history could not be read
}

// Lookup is the result of looking for a machine that is being removed or replaced.
type Lookup struct {
	// Machine is what the cluster has under its name. If the inventory does not list it, its address may also come
	// from the run history, and is invalid if it now belongs to another host.
	cluster.Machine
	// Remains means that its Node is deleted, but pods or Calico address blocks are left, as after an interrupted
	// removal.
	Remains bool
	Err     error // set if Remains could not be determined
	// Runs is the history, if neither the inventory nor the cluster has the machine.
	Runs Runs

	epoch uint64 // of the fleet lock, on a replaced machine: State.Probes has its successor
}

// Node returns the state of the named Node, or the zero value if there is none.
func (s *State) Node(name string) kube.NodeState {
	for _, n := range s.API.Nodes {
		if n.Name == name {
			return n
		}
	}
	return kube.NodeState{}
}

// NodeNames returns the names of all Nodes, separated by commas.
func (s *State) NodeNames() string {
	var names []string
	for _, n := range s.API.Nodes {
		names = append(names, n.Name)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// RequireNodes returns an error unless each name is that of a Node.
func (s *State) RequireNodes(names ...string) error {
	if s.API.NodesErr != nil {
		return s.API.NodesErr
	}
	for _, name := range names {
		if s.Node(name).Name == "" {
			return fmt.Errorf("the cluster has no node %q: it has %s", name, s.NodeNames())
		}
	}
	return nil
}

// MachineID returns the machine-id that the cluster has recorded for a host, or "".
func (s *State) MachineID(name string) string {
	for _, m := range s.Members {
		if m.Name == name {
			return m.Node.Machine
		}
	}
	return ""
}
