package placement

// Result reports how many pods fit on the nodes. That depends on the order in which the pods are submitted to
// the scheduler, so it describes the worst order that was simulated.
type Result struct {
	Wanted int `json:"wanted"` // replicas of all workloads, without DaemonSets
	// Placed is the number of replicas that fit regardless of the order. In a particular order, more may fit.
	Placed int  `json:"placed"`
	Exact  bool `json:"exact"` // Placed is the same in every order
	// Workloads are the outcomes in the worst order found. Their sum can exceed Placed, from which a safety
	// margin is subtracted.
	Workloads []Outcome `json:"workloads"`
	Order     []string  `json:"order"`           // names of the workloads in the order in which they were submitted
	Mixed     bool      `json:"mixed,omitempty"` // the workloads were interleaved
	// Free are the resources that are left, and Allocatable all resources, on nodes that accept at
	// least one of the workloads.
	Free        Resources `json:"free"`
	Allocatable Resources `json:"allocatable"`
}

// Fits reports whether all replicas fit in any order, and each DaemonSet fits on each of its nodes.
func (r Result) Fits() bool {
	for _, o := range r.Workloads {
		if o.Missing > 0 {
			return false
		}
	}
	return r.Placed == r.Wanted
}

// Outcome is the result for one workload.
type Outcome struct {
	Workload  string         `json:"workload"`
	DaemonSet bool           `json:"daemon_set,omitempty"`
	Placed    int            `json:"placed"`
	Missing   int            `json:"missing"`
	Short     Shortage       `json:"short,omitempty"`
	Why       string         `json:"why,omitempty"` // why some are missing
	On        map[string]int `json:"on,omitempty"`  // pods by node
}

// Shortage is the reason why a pod could not be placed.
type Shortage string

// The shortages, most fundamental first.
const (
	ShortNode     Shortage = "node"   // no node accepts the pods
	ShortSpread   Shortage = "spread" // a hard topology spread rule
	ShortPods     Shortage = "pods"   // the maximum number of pods per node
	ShortCPU      Shortage = "cpu"
	ShortMemory   Shortage = "memory"
	ShortTogether Shortage = "together" // there is enough CPU and enough memory, but not on the same node
	ShortExtended Shortage = "extended" // one of Node.Extended
)
