package placement

import "math"

// This file computes how many more pods of a workload fit into a simulated cluster. A "hard rule" is a topology spread
// constraint with DoNotSchedule, and a "domain" is the set of nodes with one value of its topology key.

// more returns how many more pods of workload i fit. It stops counting at enough.
func (s *state) more(i, enough int) int {
	w := s.works[i]
	switch len(w.hard) {
	case 0:
		return s.roomFor(w, enough)
	case 1:
		s.open(i) // counts the workload's pods per domain, in s.hard
		defer s.clearSlots(i)
		return min(enough, s.spreadOver(w, s.hard[0]))
	}
	// With two hard topology spread constraints, the number depends on the choice of nodes, so place the pods
	// in a copy.
	c := s.clone()
	before := c.jobs[i].placed
	c.schedule(i, enough)
	return c.jobs[i].placed - before
}

// roomFor returns the number of pods for which the nodes have resources, at most enough.
func (s *state) roomFor(w *work, enough int) (sum int) {
	for _, n := range s.order {
		if s.admitted(w, n) {
			if sum += int(s.fits(w, n)); sum >= enough {
				return enough
			}
		}
	}
	return sum
}

// spreadOver returns how many more pods fit under one hard rule, whose pods per domain are counted in c. The domain
// that can hold the fewest pods in total sets the limit: no other domain may exceed that number by more than maxSkew.
func (s *state) spreadOver(w *work, c *counter) (sum int) {
	room := make([]int64, c.values)
	for _, n := range s.order {
		if v := c.value[n]; v >= 0 && s.admitted(w, n) {
			room[v] += s.fits(w, n)
		}
	}
	least := int64(math.MaxInt64)
	for v, counts := range c.counts {
		if counts { // the domain is eligible for the rule
			least = min(least, int64(c.pods[v])+room[v])
		}
	}
	if c.domain < c.minDomains { // too few eligible domains: the scheduler takes the minimum to be 0
		least = 0
	}
	for v, r := range room {
		if r > 0 {
			sum += int(max(0, min(r, least+int64(c.maxSkew)-int64(c.pods[v]))))
		}
	}
	return sum
}
