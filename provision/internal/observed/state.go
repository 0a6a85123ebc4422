package observed

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/history"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/plan"
)

// State is one observation.
type State struct {
	identity.Result
	UID string // of the cluster, once there is one
	// Err is why it is not known which cluster the hosts are, KeysErr why that cluster cannot
	// be looked at. Then nothing else is known of it.
	Err, KeysErr error
	// KeysRead is why the cluster's keys had to be read to look at it; nil when they were not.
	KeysRead error

	// Probes are the hosts that have answered, the BIG-IPs that are read, and the machines that
	// only the cluster knows. Unreachable is why others of them have not.
	Probes      map[string]facts.Snapshot
	Unreachable map[string]error

	Access   *cluster.Client // to the cluster; it outlives the observation
	API      API
	Etcd     Etcd
	Members  []cluster.Member   // that the cluster knows, whatever the inventory lists
	Masters  []string           // that are members of etcd; where that cannot tell, those that say so
	Machines map[string]Machine // those that a run takes out of the cluster
	Made     map[string]Made    // what drover has made on the hosts that are reset
	Runs     Runs
}

// API is what the cluster's API has told.
type API struct {
	Err error // why it could not be asked
	// Snapshot tells what the API told at the time of the observation; nil when it did not.
	Snapshot *cluster.Client
	// Objects are wanted objects, as they were; those of which it is known.
	Objects map[plan.ID]plan.State
	// Nodes are all nodes, NodesErr is why they are not known: then there may be any.
	Nodes    []kube.NodeState
	NodesErr error
	// Load is what runs in the cluster, LoadErr why that is not known. It is asked where pods are moved.
	Load    kube.Load
	LoadErr error
	// Peers are the BIG-IPs with which Calico has sessions by drover's doing, and whether those
	// have a password. They are asked for where hosts may join.
	Peers    map[string]bool
	PeersErr error
	// Workloads are the users' own that a reset ends, WorkloadsErr why they are not known.
	Workloads    []kube.Workload
	WorkloadsErr error
	// Serving is why no API server of a master that stays is ready. It is asked where masters
	// leave.
	Serving error
}

// Etcd is what etcd has told. What its quorum says is asked where masters come, go, or are reset or upgraded.
type Etcd struct {
	Err     error // why it could not tell its members
	Status  etcd.Status
	Members []etcd.Member // as its quorum knows them
	// Disputed is why the members are not agreed on.
	Disputed error
}

// Runs are what the masters remember of earlier runs. They are asked where a machine joins, or
// leaves of which nothing else is known.
type Runs struct {
	All []history.Run
	Err error // why some of them are not known
}

// Machine is one that leaves the cluster, as the inventory and the cluster know it.
type Machine struct {
	// Host is as the inventory has it. Of one that it does not list, the address is the one
	// that the cluster, or an earlier run, knows; invalid when nothing can be said by it.
	inventory.Host
	Listed bool
	Member *cluster.Member // nil: the cluster does not know it
	// Remains says that it has no Node any more, but pods or address blocks.
	Remains bool
	Err     error // why that is not known
}

// Node is the Node of a name; the zero NodeState when there is none.
func (s *State) Node(name string) kube.NodeState {
	for _, n := range s.API.Nodes {
		if n.Name == name {
			return n
		}
	}
	return kube.NodeState{}
}

// NodeNames are the names of all Nodes, in one line.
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

// MachineID is a host's, as the cluster knows it; "" when it does not.
func (s *State) MachineID(name string) string {
	for _, m := range s.Members {
		if m.Name == name {
			return m.Machine
		}
	}
	return ""
}
