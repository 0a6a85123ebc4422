package status

import (
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/plan"
)

// Status is how a cluster is, as data.
type Status struct {
	SchemaVersion int          `json:"schema_version"`
	Cluster       string       `json:"cluster"`
	Standing      string       `json:"standing"` // "new", "beginning", "existing" or "unknown"
	Hosts         []HostStatus `json:"hosts"`
	Authorities   []Expiry     `json:"authorities"`
	API           Health       `json:"api"`
	Etcd          EtcdStatus   `json:"etcd"`
	BGP           BGPStatus    `json:"bgp"`
	Inventory     Differences  `json:"inventory"`
	// Refusals are why drover would change nothing, as things are.
	Refusals []Refusal `json:"refusals"`
	// Strangers are nodes of the cluster that the inventory does not name.
	Strangers []string `json:"strangers"`
	// Problems are all that is not well; with none, all is well.
	Problems []string `json:"problems"`

	rules []string // firewall rules by which hosts do not reach API servers, in words
}

// HostStatus is one host.
type HostStatus struct {
	Name         string         `json:"name"`
	Role         inventory.Role `json:"role"`
	Away         string         `json:"away,omitempty"` // why it could not be reached; the rest is then empty
	Components   []Component    `json:"components"`
	Certificates []Expiry       `json:"certificates"` // soonest first
	Node         NodeStatus     `json:"node"`
	// Network is why its calico-node pod is not ready, which has its BGP sessions.
	Network string `json:"network,omitempty"`
	// UnreachedAPIs are the masters of which it does not reach the API server, although that runs.
	UnreachedAPIs []string `json:"unreached_apis,omitempty"`
}

// Component is one program on a host.
type Component struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // in use; empty for what is not drover's to install
	Unit    string `json:"unit,omitempty"`    // empty for what others run, as runc
	State   string `json:"state,omitempty"`   // of the unit: "active", "failed", "absent", "unknown", …
	Why     string `json:"why,omitempty"`     // what the host knows of a unit that is not active
	// Unstarted says that no apply has started the unit yet.
	Unstarted bool `json:"unstarted,omitempty"`
}

// Up reports whether it runs, as far as it is one that does.
func (c Component) Up() bool { return c.Unit == "" || c.State == "active" }

// Expiry is when a certificate ends.
type Expiry struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after"`
	DaysLeft int       `json:"days_left"`
	Why      string    `json:"why,omitempty"` // what is wrong with it
}

// NoNode is why the node of a host is not ready that has not joined, or was removed.
const NoNode = "has no Node object"

// NodeStatus is a host's Node as the API sees it.
type NodeStatus struct {
	Ready    bool   `json:"ready"`
	Cordoned bool   `json:"cordoned,omitempty"`
	Why      string `json:"why,omitempty"` // it is not ready, or not known
}

// Health is whether something is well, and in words why not.
type Health struct {
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}

// EtcdStatus is etcd: how well it is, and its members.
type EtcdStatus struct {
	Health
	Quorum  string       `json:"quorum,omitempty"` // the arithmetic, in words
	Leader  string       `json:"leader,omitempty"`
	Members []EtcdMember `json:"members"`
}

// EtcdMember is one member.
type EtcdMember struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	DBBytes int64  `json:"db_bytes,omitempty"`
	Trouble string `json:"trouble,omitempty"`
}

// Differences are what a plan would change.
type Differences struct {
	Things  int       `json:"things"` // that were compared
	Pending []Pending `json:"pending"`
	Unseen  int       `json:"unseen,omitempty"` // things that could not be looked at
	Why     string    `json:"why,omitempty"`    // it is not known what differs
}

// Pending is one change that a plan would make.
type Pending struct {
	ID     plan.ID     `json:"id"`
	Action plan.Action `json:"action"`
	Reason string      `json:"reason"`
}

// Refusal is a reason why drover would refuse to change the cluster.
type Refusal = assess.Refusal
