package placement

import "math"

// more returns how many more pods of a workload fit, at most enough.
func (s *state) more(i, enough int) int {
	w := s.works[i]
	switch len(w.hard) {
	case 0:
		return s.roomFor(w, enough)
	case 1:
		s.open(i)
		defer clearSlots(s, i)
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
func (u *usage) roomFor(w *work, enough int) (sum int) {
	for _, n := range u.order {
		if u.admitted(w, n) {
			if sum += int(u.fits(w, n)); sum >= enough {
				return enough
			}
		}
	}
	return sum
}

// spreadOver returns how many more pods fit under a hard rule. Placement ends when the domain with
// the fewest pods is full. This is the domain that has the fewest pods when all are full, and no
// other domain may exceed it by more than the skew.
func (u *usage) spreadOver(w *work, c *counter) (sum int) {
	room := make([]int64, c.values)
	for _, n := range u.order {
		if v := c.value[n]; v >= 0 && u.admitted(w, n) {
			room[v] += u.fits(w, n)
		}
	}
	least := int64(math.MaxInt64)
	for v, counts := range c.counts {
		if counts {
			least = min(least, int64(c.pods[v])+room[v])
		}
	}
	if c.domain < c.minDomains {
		least = 0
	}
	for v, r := range room {
		if r > 0 {
			sum += int(max(0, min(r, least+int64(c.maxSkew)-int64(c.pods[v]))))
		}
	}
	return sum
}
