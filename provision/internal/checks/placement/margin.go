package placement

// Margin is a safety margin: a percentage subtracted from the number of pods that fit. That number depends on
// the order in which pods reach the scheduler, and an order that was not simulated may be worse.
type Margin int

// The margin is larger after the loss of nodes, because two submission orders matter then: that of the initial
// placement and that of the rescheduled pods. It is largest if pods are large relative to the nodes.
const (
	none            Margin = 0 // every order has the same result
	Whole           Margin = 1 // no node is lost
	AfterLoss       Margin = 2 // nodes are lost
	AfterLossCoarse Margin = 3 // nodes are lost, and a pod requests more than an eighth of a node
)

// Of returns the margin for a number of pods, rounded up.
func (m Margin) Of(pods int) int { return (pods*int(m) + 99) / 100 }

// afterLoss returns the margin after a loss for the state's workloads.
func (s *state) afterLoss() Margin {
	for _, w := range s.works {
		if s.coarse(w) {
			return AfterLossCoarse
		}
	}
	return AfterLoss
}

// coarse reports whether a workload's pod requests more than an eighth of the CPU or memory of a
// node that accepts it.
func (s *state) coarse(w *work) bool {
	const parts = 8
	if w.DaemonSet {
		return false
	}
	for _, n := range s.order {
		l := &s.loads[n]
		if (w.Requests.CPU*parts > l.maxCPU || w.Requests.Memory*parts > l.maxMemory) && s.admitted(w, n) {
			return true
		}
	}
	return false
}
