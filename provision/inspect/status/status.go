package status

import (
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/plan"
)

// Status is the health of a cluster, as `drover status` reports it. Standing is the cluster's phase; "beginning"
// means that an earlier run did not finish the bootstrap.
type Status struct {
	SchemaVersion int          `json:"schema_version"`
	Cluster       string       `json:"cluster"`
	Standing      string       `json:"standing"` // "new", "beginning", "existing" or "unknown"
	Hosts         []HostStatus `json:"hosts"`
	Authorities   []Expiry     `json:"authorities"` // the cluster's CAs
	API           Health       `json:"api"`
	Etcd          EtcdStatus   `json:"etcd"`
	BGP           BGPStatus    `json:"bgp"`
	Inventory     Differences  `json:"inventory"` // how the cluster differs from the inventory
	// Refusals are the reasons why `drover apply` would refuse to run.
	Refusals []Refusal `json:"refusals"`
	// Strangers are nodes of the cluster that the inventory does not name.
	Strangers []string `json:"strangers"`
	// Problems is empty if the cluster is healthy. The worst comes first, and each has its fix, after diag.FixInline
	// or, in a problem of several lines, on a line of its own. What follows from it is in further lines, after "and so: ".
	Problems []string `json:"problems"`
	// Unasked names the units that a setting keeps drover from asking. That is no problem, but not all is known to be well.
	Unasked []string `json:"unasked,omitempty"`
	// Notices name the versions that run and are at the end of their support, and the Services that ask for what the
	// inventory does not allow. That is no problem either.
	Notices []string `json:"notices,omitempty"`

	rules   problems // firewall rules that block the API port
	running problems // what is wrong although the units are active
}

// HostStatus is the health of one host of the inventory.
type HostStatus struct {
	Name         string         `json:"name"`
	Role         inventory.Role `json:"role"`
	Unreachable  string         `json:"away,omitempty"` // the SSH error; components and certificates are then empty
	Slow         bool           `json:"-"`              // Unreachable says that it answers late
	copied       bool           // Unreachable says that the machine at its address is a copy
	Components   []Component    `json:"components"`
	Certificates []Expiry       `json:"certificates"` // soonest first
	Node         NodeStatus     `json:"node"`
	// Network is why the host's calico-node pod, which runs BGP, is not ready.
	Network string `json:"network,omitempty"`
	// UnreachedAPIs are the masters whose running API server the host cannot connect to.
	UnreachedAPIs []string `json:"unreached_apis,omitempty"`
	// UnreachedPeers are the masters whose running etcd this master cannot connect to.
	UnreachedPeers []string `json:"unreached_peers,omitempty"`
	// FailedChecks are the checks of the preflight that it fails now, such as "disk-free".
	FailedChecks []string `json:"failed_checks,omitempty"`

	failures problems // those of FailedChecks
}

// Component is one program on a host.
type Component struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // empty if drover does not install it; "unknown" if another program runs
	Unit    string `json:"unit,omitempty"`    // empty for programs without a unit, such as runc
	State   string `json:"state,omitempty"`   // of the unit: "active", "failed", "absent", "unknown", …
	Why     string `json:"why,omitempty"`     // why the unit is not active
	// Unstarted means that `drover apply` has never started the unit.
	Unstarted bool `json:"unstarted,omitempty"`
	// Trouble says how an active unit fails on its health port or socket. Silent means that it does not reply at all.
	Trouble string `json:"trouble,omitempty"`
	Silent  bool   `json:"-"`
}

// Up reports whether the component's unit is active, or it has none.
func (c Component) Up() bool { return c.Unit == "" || c.State == "active" }

// Works reports whether the component is up, and not known to fail.
func (c Component) Works() bool { return c.Up() && c.Trouble == "" }

// Expiry is when a certificate expires.
type Expiry struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after"`
	DaysLeft int       `json:"days_left"`     // negative once it has expired
	Why      string    `json:"why,omitempty"` // what is wrong with it
	// EndsIn is the time that a host's certificate has left, such as "29 days". It is empty until apply would renew it.
	EndsIn string `json:"-"`

	ended   bool
	kubelet bool // it is a kubelet's
}

// NoNode is the NodeStatus.Why of a host that has not joined or was removed.
const NoNode = "has no Node object"

// NodeStatus is a host's Node as the API sees it.
type NodeStatus struct {
	Ready    bool   `json:"ready"`
	Cordoned bool   `json:"cordoned,omitempty"`
	Held     bool   `json:"held,omitempty"` // it is new, and takes no pods until it is verified
	Why      string `json:"why,omitempty"`  // why it is not ready
	// CertificateRequests counts the requests of its kubelet that were not issued, while it waits for a certificate.
	CertificateRequests int `json:"certificate_requests,omitempty"`
	// Pressures are the conditions under which its kubelet evicts pods, such as "DiskPressure".
	Pressures []string `json:"pressures,omitempty"`
}

// Health says whether a service is healthy, and if not, why.
type Health struct {
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}

// EtcdStatus is the health of etcd and its members.
type EtcdStatus struct {
	Health
	Quorum string `json:"quorum,omitempty"` // a description of the vote count
	// Agreement says whether the members hold the same data, and which were not compared.
	Agreement string       `json:"agreement,omitempty"`
	Leader    string       `json:"leader,omitempty"`
	Members   []EtcdMember `json:"members"`
	// Snapshot is the newest snapshot on the masters that were reached, or nil.
	Snapshot *EtcdSnapshot `json:"snapshot,omitempty"`

	noQuorum, alarmed bool     // both are false if the members could not be listed
	quota             string   // the problem of a database that is full or nearly full, or ""
	data              problems // of members that differ, cannot start, or could not be compared
}

// EtcdSnapshot is a snapshot of etcd that a master keeps.
type EtcdSnapshot struct {
	Host       string    `json:"host"`
	Path       string    `json:"path"`
	Taken      time.Time `json:"taken"`
	AgeSeconds int64     `json:"age_seconds"`
}

// EtcdMember is one member.
type EtcdMember struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	DBBytes int64  `json:"db_bytes,omitempty"`
	Trouble string `json:"trouble,omitempty"` // why the member is unhealthy
	// InUseBytes is DBBytes without the free pages. etcd refuses writes when DBBytes reaches QuotaBytes.
	InUseBytes int64 `json:"in_use_bytes,omitempty"`
	QuotaBytes int64 `json:"quota_bytes,omitempty"`

	silent bool // it does not answer
}

// Differences are what `drover apply` would change to make the cluster match the inventory.
type Differences struct {
	Things  int       `json:"things"` // number of resources compared
	Pending []Pending `json:"pending"`
	Unseen  int       `json:"unseen,omitempty"` // number of resources that could not be observed
	Why     string    `json:"why,omitempty"`    // why the comparison failed

	failing map[plan.ID]string // the fixes of the units that `drover apply` would start in vain
}

// Pending is one change that a plan would make.
type Pending struct {
	ID     plan.ID     `json:"id"`
	Action plan.Action `json:"action"`
	Reason string      `json:"reason"`
}

// Refusal is a reason why drover would refuse to change the cluster: a diag.Problem in the status's JSON.
type Refusal struct {
	Host string `json:"host,omitempty"` // empty unless it concerns a single host
	Text string `json:"text"`           // includes the fix
}

// refusals returns the problems as a list that is not nil.
func refusals(ps diag.Problems) []Refusal {
	list := make([]Refusal, len(ps))
	for i, p := range ps {
		list[i] = Refusal{p.Host, p.Paragraph()}
	}
	return list
}

// isRefused reports whether one of the refusals concerns a host.
func (s Status) isRefused(host string) bool {
	return slices.ContainsFunc(s.Refusals, func(r Refusal) bool { return r.Host == host })
}
