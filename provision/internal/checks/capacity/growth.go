package capacity

import (
	"cmp"
	"math"
	"slices"

	"github.com/droverctl/drover/inventory"
)

// Growth says how many worker nodes can be added to a cluster before each capacity check reaches its limit.
type Growth struct {
	Like   string  `json:"like"` // the host that the added nodes are copies of
	Limits []Limit `json:"limits"`
	First  []int   `json:"first"` // indexes of the limits that are reached first
}

// Limit says how many more nodes one check allows.
type Limit struct {
	Check   string `json:"check"`             // ID of the check
	Subject string `json:"subject,omitempty"` // the BIG-IP, for a check that applies to each one
	Nodes   int    `json:"nodes"`             // how many can be added
	// Never means that the limit is not reached at any size that Kubernetes is tested with.
	Never bool `json:"never,omitempty"`
	Over  bool `json:"over,omitempty"` // the limit is already exceeded
	// The result of the check with one node too many. If Over is set, it is the current result; if Never is
	// set, the result at the largest size tried.
	Status    Status `json:"status"`
	Measured  string `json:"measured"`
	Threshold string `json:"threshold"`
}

// bound is a check that limits the number of nodes.
type bound struct {
	id   string
	at   Status               // the status at which the limit counts as reached
	make func(Inputs) []Check // runs the check
}

func bounds() []bound {
	of := func(f func(*inventory.Cluster) []Check) func(Inputs) []Check {
		return func(in Inputs) []Check { return f(in.Cluster) }
	}
	return []bound{
		{"pod-blocks", Fail, of(podBlocks)},
		{"service-cidr", Fail, of(serviceCIDR)},
		{"master-cpu", Warn, masterCPU},
		{"master-memory", Warn, masterMemory},
		{"mesh-size", Fail, of(meshSize)},
		{"bigip-sessions", Fail, of(bigipSessions)},
		{"bigip-routes", Fail, of(bigipRoutes)},
		{"cluster-hosts", Warn, of(clusterSize)},
	}
}

// Grow finds how many more nodes each limiting check allows, by rerunning the check with nodes added. The
// added nodes are copies of the worker named by the parameter like or, if no host has that name, of the first
// untainted worker. Grow returns nil if there is no worker to copy.
func Grow(in Inputs, like string) *Growth {
	nodes := in.Cluster.KubeNodes
	if _, known := in.Cluster.Host(like); !known {
		like = ""
	}
	if like == "" && len(nodes) > 0 {
		like = nodes[max(0, slices.IndexFunc(nodes, func(h inventory.Host) bool { return !isTainted(h) }))].Name
	}
	i := slices.IndexFunc(nodes, func(h inventory.Host) bool { return h.Name == like })
	if i < 0 {
		return nil
	}
	most := max(1, 5001-len(in.Cluster.Hosts())) // enough to exceed the 5000 nodes that Kubernetes is tested with
	all := append(slices.Clip(nodes), slices.Repeat([]inventory.Host{nodes[i]}, most)...)
	out := &Growth{Like: like}
	with := func(b bound, n int) []Check { // runs the check b with n nodes added
		c := *in.Cluster
		c.KubeNodes = all[:len(nodes)+n]
		grown := in
		grown.Cluster = &c
		return slices.DeleteFunc(b.make(grown), func(c Check) bool { return c.ID != b.id })
	}
	for _, b := range bounds() {
		for _, now := range subjects(with(b, 0), b.at) {
			// Among the masters, the first to reach the limit counts.
			at := func(n int) Check { return worstOf(with(b, n), now.Subject) }
			out.Limits = append(out.Limits, limit(b, most, now.Subject, at))
		}
	}
	fewest := math.MaxInt
	for _, l := range out.Limits {
		if !l.Never {
			fewest = min(fewest, l.Nodes)
		}
	}
	out.First = []int{}
	for i, l := range out.Limits {
		if !l.Never && l.Nodes == fewest {
			out.First = append(out.First, i)
		}
	}
	return out
}

// subjects returns one check for each separate limit. Checks whose limit is a failure are separate, such as one per
// BIG-IP. Those whose limit is a warning, such as one per master, are merged into one without a subject.
func subjects(checks []Check, at Status) []Check {
	if at == Warn && len(checks) > 0 {
		return []Check{{ID: checks[0].ID}}
	}
	return checks
}

// worstOf returns the check with the most severe status among those for subject, or among all if subject is "".
func worstOf(checks []Check, subject string) Check {
	rank := map[Status]int{Pass: 0, Warn: 1, Fail: 2}
	return slices.MaxFunc(slices.DeleteFunc(checks, func(c Check) bool { return subject != "" && c.Subject != subject }), func(a, b Check) int {
		return cmp.Compare(rank[a.Status], rank[b.Status])
	})
}

// limit searches for the highest number of added nodes, up to most, that a check allows. at runs the check with n
// nodes added. The search doubles n and then bisects, assuming that more nodes never improve the result.
func limit(b bound, most int, subject string, at func(n int) Check) Limit {
	over := func(n int) bool { s := at(n).Status; return s == Fail || s == b.at }
	good, bad := 0, 1 // numbers of added nodes: one that is allowed and one that is not
	if over(0) {
		good, bad = -1, 0
	}
	for bad > 0 && !over(bad) {
		if good = bad; good == most {
			last := at(most)
			return Limit{Check: b.id, Subject: subject, Nodes: most, Never: true, Status: last.Status, Measured: last.Measured, Threshold: last.Threshold}
		}
		bad = min(2*bad, most)
	}
	for bad-good > 1 {
		if middle := good + (bad-good)/2; over(middle) {
			bad = middle
		} else {
			good = middle
		}
	}
	first := at(bad)
	return Limit{Check: b.id, Subject: subject, Nodes: max(0, good), Over: good < 0, Status: first.Status, Measured: first.Measured, Threshold: first.Threshold}
}
