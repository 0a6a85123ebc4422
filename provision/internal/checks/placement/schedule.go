package placement

// This file is the scheduling loop of the simulation. As in kube-scheduler, it filters the nodes (find), scores them,
// and picks the best (take). i is the index of a workload, n that of a node, and s.order lists the nodes in the order
// in which the scheduler scans them.

// compared returns how many feasible nodes kube-scheduler scores for a pod in a cluster of this size. In a
// small cluster it scores all nodes. In a large one it scores a sample, which rotates from pod to pod.
func compared(nodes int) int {
	const few = 100
	if nodes < few {
		return nodes
	}
	// The scheduler's default: 50 % of the nodes, one point less for every 125 nodes, but at least 5 %.
	return max(few, nodes*max(5, 50-nodes/125)/100)
}

// batch returns how many pods the simulation places per scoring pass. It is 1 if the scheduler scores all
// nodes. If it scores only a sample, its choice is arbitrary anyway, so several pods can share a pass.
func batch(nodes int) int {
	if nodes < 100 {
		return 1
	}
	return compared(nodes) / 16
}

// schedule simulates the scheduling of pods of workload i. Pods that do not fit are counted as missing.
func (s *state) schedule(i, pods int) {
	if s.works[i].DaemonSet {
		s.daemons(i)
		return
	}
	s.open(i)
	for pods > 0 && s.find(i) {
		s.score(i)
		pods -= s.take(i, min(pods, batch(len(s.order))))
	}
	s.jobs[i].missing += pods
	s.clearSlots(i)
}

// daemons places a pod of a DaemonSet on each node that accepts it and does not have one.
func (s *state) daemons(i int) {
	s.open(i)
	w := s.works[i]
	for _, n := range s.order {
		switch {
		case !s.admitted(w, n) || s.on(i, n) > 0:
		case s.holds(w, n):
			s.put(i, n, 1)
		default:
			s.jobs[i].missing++
		}
	}
	s.clearSlots(i)
}

// find fills s.found with feasible nodes for workload i, up to the sample size, and reports whether it found
// any.
func (s *state) find(i int) bool {
	w, enough := s.works[i], compared(len(s.order))
	s.found = s.found[:0]
	looked := 0
	for ; looked < len(s.order) && len(s.found) < enough; looked++ {
		n := s.order[(s.start+looked)%len(s.order)]
		if s.holds(w, n) && s.admitted(w, n) && s.allowed(n) {
			s.found = append(s.found, n)
		}
	}
	if len(s.order) > 0 {
		s.start = (s.start + looked) % len(s.order)
	}
	return len(s.found) > 0
}

// allowed reports whether the workload's DoNotSchedule spread constraints allow one more pod on node n.
func (s *state) allowed(n int32) bool {
	for _, c := range s.hard {
		if !c.allows(n) {
			return false
		}
	}
	return true
}

// take places up to the given number of pods, one on each of the highest-scoring nodes, and returns how many
// it placed. Ties are broken at random, as in the scheduler.
func (s *state) take(i, pods int) (taken int) {
	most, least := int32(0), int32(scoreMax)
	for _, score := range s.scores {
		s.tally[score]++
		most, least = max(most, score), min(least, score)
	}
	// Count down from the best score to the cutoff (bar) at which there are enough nodes for the pods.
	bar, above := most, 0
	for ; bar > least && above+int(s.tally[bar]) < pods; bar-- {
		above += int(s.tally[bar])
	}
	for score := least; score <= most; score++ {
		s.tally[score] = 0
	}
	first := int(s.nextRandom() % uint64(len(s.found)))
	for _, equal := range []bool{false, true} { // first the nodes above the cutoff score (bar), then the ties
		for k := range s.found {
			at := (first + k) % len(s.found)
			if taken == pods {
				return taken
			}
			if n := s.found[at]; equal == (s.scores[at] == bar) && s.scores[at] >= bar && s.allowed(n) {
				s.place(i, n)
				taken++
			}
		}
	}
	return taken
}

// place puts one pod on node n and counts it for the spread constraints.
func (s *state) place(i int, n int32) {
	s.put(i, n, 1)
	for _, c := range s.hard {
		c.add(n)
	}
	for _, c := range s.soft {
		c.add(n)
	}
}

// nextRandom returns the next number of a fixed pseudo-random sequence (xorshift), so that results are reproducible.
func (s *state) nextRandom() uint64 {
	s.random ^= s.random << 13
	s.random ^= s.random >> 7
	s.random ^= s.random << 17
	return s.random
}
