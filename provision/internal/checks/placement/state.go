package placement

import (
	"maps"
	"slices"
)

// load holds the summed requests of the pods on a node, and the node's capacity.
type load struct {
	cpu, memory, pods         int64
	scoredCPU, scoredMemory   int64 // like cpu and memory, but with the scheduler's defaults for zero requests
	maxCPU, maxMemory, maxPod int64 // the node's allocatable resources
}

// fits returns how many more pods with these requests fit.
func (l *load) fits(r Resources) int64 {
	n := l.maxPod - l.pods
	if r.CPU > 0 {
		n = min(n, (l.maxCPU-l.cpu)/r.CPU)
	}
	if r.Memory > 0 {
		n = min(n, (l.maxMemory-l.memory)/r.Memory)
	}
	return max(n, 0)
}

func (l *load) holds(r Resources) bool {
	return l.pods < l.maxPod && (r.CPU == 0 || r.CPU <= l.maxCPU-l.cpu) && (r.Memory == 0 || r.Memory <= l.maxMemory-l.memory)
}

func (l *load) add(w *work, pods int64) {
	l.cpu += pods * w.Requests.CPU
	l.memory += pods * w.Requests.Memory
	l.pods += pods
	l.scoredCPU += pods * w.scored.CPU
	l.scoredMemory += pods * w.scored.Memory
}

// nodeResource is one extended resource of one node.
type nodeResource struct {
	node int32
	name string
}

// fits returns how many more pods of a workload the resources of a node allow.
func (s *state) fits(w *work, n int32) int64 {
	pods := s.loads[n].fits(w.Requests)
	if len(w.Extended) == 0 || s.nodes[n].Extended == nil {
		return pods
	}
	for name, amount := range w.Extended {
		pods = min(pods, (s.nodes[n].Extended[name]-s.extended[nodeResource{n, name}])/amount)
	}
	return max(pods, 0)
}

// holds reports whether one more pod fits. It is faster than fits.
func (s *state) holds(w *work, n int32) bool {
	return s.loads[n].holds(w.Requests) && (len(w.Extended) == 0 || s.fits(w, n) > 0)
}

// job records on which nodes the pods of one workload were placed, and how many did not fit.
type job struct {
	nodes   []int32 // without duplicates, in the order of their first pod
	pods    []int32 // by index in nodes
	placed  int
	missing int
}

// state is the mutable state of one scheduling simulation: which pods are on which nodes.
type state struct {
	*fleet
	loads    []load                 // by node
	extended map[nodeResource]int64 // requested amounts of extended resources
	order    []int32                // the nodes in the scheduler's order
	works    []*work
	jobs     []job  // by index in works
	start    int    // the position in order at which the next scan for nodes starts
	random   uint64 // state of the generator that breaks ties between nodes
	scratch
}

// scratch is temporary data about the workload that is being placed.
type scratch struct {
	slot    []int32             // by node: 1 + its index in the job's nodes, or 0
	hard    []*counter          // pod counts for each DoNotSchedule spread constraint
	soft    []*counter          // the same for ScheduleAnyway
	found   []int32             // the feasible nodes for the next pod
	scores  []int32             // by index in found: the total score
	spreads []int64             // by index in found: the topology spread penalty
	tally   [scoreMax + 1]int32 // by score: the number of nodes that have it
}

// newState returns a state in which only the pods that are already running are placed.
func newState(f *fleet, works []*work) *state {
	s := &state{fleet: f, loads: make([]load, len(f.nodes)), works: works, jobs: make([]job, len(works)), random: 88172645463325252}
	for i := range f.nodes {
		a := f.nodes[i].Allocatable
		s.loads[i] = load{maxCPU: a.CPU, maxMemory: a.Memory, maxPod: a.Pods}
		s.order = append(s.order, int32(i))
	}
	s.extended = map[nodeResource]int64{}
	s.slot = make([]int32, len(f.nodes))
	for i, w := range works {
		for _, name := range sorted(w.Running) {
			if n, known := f.index[name]; known && w.Running[name] > 0 {
				s.put(i, n, int32(w.Running[name]))
			}
		}
		s.clearSlots(i)
	}
	return s
}

// clone returns an independent copy.
func (s *state) clone() *state {
	c := &state{fleet: s.fleet, loads: slices.Clone(s.loads), order: s.order, works: s.works, jobs: slices.Clone(s.jobs), start: s.start, random: s.random}
	c.extended = maps.Clone(s.extended)
	c.slot = make([]int32, len(s.nodes))
	for i := range c.jobs {
		c.jobs[i].nodes, c.jobs[i].pods = slices.Clip(c.jobs[i].nodes), slices.Clone(c.jobs[i].pods)
	}
	return c
}

// put places pods of the current workload on a node.
func (s *state) put(i int, n int32, pods int32) {
	j := &s.jobs[i]
	if s.slot[n] == 0 {
		j.nodes, j.pods = append(j.nodes, n), append(j.pods, 0)
		s.slot[n] = int32(len(j.nodes))
	}
	j.pods[s.slot[n]-1] += pods
	j.placed += int(pods)
	s.loads[n].add(s.works[i], int64(pods))
	for name, amount := range s.works[i].Extended {
		s.extended[nodeResource{n, name}] += amount * int64(pods)
	}
}

// on returns how many pods of the current workload a node has.
func (s *state) on(i int, n int32) int32 {
	if slot := s.slot[n]; slot > 0 {
		return s.jobs[i].pods[slot-1]
	}
	return 0
}

// clearSlots ends the work on workload i: it zeroes slot for the next workload.
func (s *state) clearSlots(i int) {
	for _, n := range s.jobs[i].nodes {
		s.slot[n] = 0
	}
}

// open makes workload i the current one: it fills scratch, including the pod counters of the spread rules.
func (s *state) open(i int) {
	for at, n := range s.jobs[i].nodes {
		s.slot[n] = int32(at + 1)
	}
	w := s.works[i]
	s.hard, s.soft = s.hard[:0], s.soft[:0]
	for _, r := range w.hard {
		s.hard = append(s.hard, s.counter(i, r, true))
	}
	for _, r := range w.soft {
		s.soft = append(s.soft, s.counter(i, r, false))
	}
}

// without removes nodes. It returns how many pods of each workload must be placed: those on the
// removed nodes, and those that had no node before, because a spread rule may now allow more of
// them. Pods of DaemonSets are removed with their node.
func (s *state) without(gone []bool) []int {
	s.order = slices.DeleteFunc(slices.Clone(s.order), func(n int32) bool { return gone[n] })
	s.start = 0
	todo := make([]int, len(s.jobs))
	for i := range s.jobs {
		j := &s.jobs[i]
		var left job
		for at, n := range j.nodes {
			if !gone[n] {
				left.nodes, left.pods = append(left.nodes, n), append(left.pods, j.pods[at])
				left.placed += int(j.pods[at])
			}
		}
		if !s.works[i].DaemonSet {
			todo[i] = j.placed - left.placed + j.missing
		}
		*j = left
		if s.works[i].DaemonSet {
			s.daemons(i)
		}
	}
	return todo
}

// free returns the free and the total resources of the nodes that accept at least one workload.
func (s *state) free() (left, all Resources) {
	for _, n := range s.order {
		if !slices.ContainsFunc(s.works, func(w *work) bool { return !w.DaemonSet && s.admitted(w, n) }) {
			continue
		}
		l := &s.loads[n]
		all = all.plus(Resources{l.maxCPU, l.maxMemory, l.maxPod})
		left = left.plus(Resources{max(0, l.maxCPU-l.cpu), max(0, l.maxMemory-l.memory), max(0, l.maxPod-l.pods)})
	}
	return left, all
}

// byNode returns the pods of a workload by node name.
func (s *state) byNode(i int) map[string]int {
	out := maps.Collect(func(yield func(string, int) bool) {
		for at, n := range s.jobs[i].nodes {
			if !yield(s.nodes[n].Name, int(s.jobs[i].pods[at])) {
				return
			}
		}
	})
	return out
}
