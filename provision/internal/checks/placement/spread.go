package placement

import "math"

// counter simulates one topology spread constraint (a rule) by counting a workload's pods in each topology
// domain. A hard rule is DoNotSchedule; a soft rule is ScheduleAnyway.
type counter struct {
	rule
	pods []int32 // number of pods per domain
	// For a hard rule: which domains are eligible (counts), how many are (domain), and the lowest number of
	// pods in any of them (least).
	counts []bool
	domain int
	least  int32
	atMost int // number of eligible domains that have exactly least pods
	// For a soft rule: step numbers the calls of weigh, and seen holds, per domain, the last step in which it
	// had a candidate node.
	seen   []int32
	step   int32
	weight float64
}

// counter returns a counter for rule r that starts with the pods of workload i that are already placed. r.value maps
// each node to its domain, or to -1 if the node lacks the topology key.
func (s *state) counter(i int, r rule, hard bool) *counter {
	if r.perHost && !hard { // the pods per node are known already
		return &counter{rule: r}
	}
	c := &counter{rule: r, pods: make([]int32, r.values)}
	j := &s.jobs[i]
	for at, n := range j.nodes {
		if v := r.value[n]; v >= 0 {
			c.pods[v] += j.pods[at]
		}
	}
	if !hard {
		c.seen = make([]int32, r.values)
		return c
	}
	// As in the scheduler, a domain is eligible if one of its nodes matches the pods' node selector and has the
	// topology keys of all hard rules. Taints matter only if the rule honors them.
	c.counts = make([]bool, r.values)
	w := s.works[i]
	for _, n := range s.order {
		if v := r.value[n]; v >= 0 && !c.counts[v] && s.selected(w, n) && w.everyRule(n) && (!r.honorTaints || s.admitted(w, n)) {
			c.counts[v] = true
			c.domain++
		}
	}
	c.findLeast()
	return c
}

// everyRule reports whether a node has the topology keys of all hard rules.
func (w *work) everyRule(n int32) bool {
	for _, r := range w.hard {
		if r.value[n] < 0 {
			return false
		}
	}
	return true
}

// findLeast recomputes least and atMost.
func (c *counter) findLeast() {
	c.least, c.atMost = math.MaxInt32, 0
	for v, counts := range c.counts {
		switch {
		case !counts || c.pods[v] > c.least:
		case c.pods[v] < c.least:
			c.least, c.atMost = c.pods[v], 1
		default:
			c.atMost++
		}
	}
}

// allows reports whether a hard rule allows one more pod on a node.
func (c *counter) allows(n int32) bool {
	v := c.value[n]
	if v < 0 {
		return false
	}
	least := c.least
	if c.domain < c.minDomains {
		least = 0
	}
	return int(c.pods[v])+1-int(least) <= c.maxSkew
}

// add counts one more pod on node n. The minimum is recomputed only when the last domain that had it grows.
func (c *counter) add(n int32) {
	v := c.value[n]
	if v < 0 || c.pods == nil {
		return
	}
	c.pods[v]++
	if c.counts == nil || !c.counts[v] || c.pods[v] != c.least+1 {
		return
	}
	if c.atMost--; c.atMost == 0 {
		c.findLeast()
	}
}

// weigh computes the scoring weight of a soft rule. It grows with the number of domains that the candidate
// nodes are in.
func (c *counter) weigh(nodes []int32) {
	domains := len(nodes)
	if !c.perHost {
		domains = 0
		c.step++
		for _, n := range nodes {
			if v := c.value[n]; v >= 0 && c.seen[v] != c.step {
				c.seen[v] = c.step
				domains++
			}
		}
	}
	c.weight = math.Log(float64(domains + 2))
}

// crowded returns the penalty of a soft rule for a node. own is the number of the workload's pods
// on it.
func (c *counter) crowded(n, own int32) float64 {
	v := c.value[n]
	switch {
	case v < 0:
		return 0
	case !c.perHost:
		own = c.pods[v]
	}
	return float64(own)*c.weight + float64(c.maxSkew-1)
}
