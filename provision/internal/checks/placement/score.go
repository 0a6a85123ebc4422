package placement

import "math"

// This file reimplements the scoring plugins of kube-scheduler for the simulation. s.found holds the nodes that passed
// the filters, and s.soft the ScheduleAnyway spread constraints of the workload with index i.

// The scheduler's weights for PreferNoSchedule taints and for topology spread. The scores for free
// resources and for their balance have the weight 1. Each score is between 0 and 100.
const (
	full         = 100
	weightTaints = 3
	weightSpread = 2
	scoreMax     = full * (weightTaints + weightSpread + 1 + 1)
)

// score computes s.scores, the scores of the nodes in s.found for one more pod.
func (s *state) score(i int) {
	w := s.works[i]
	s.scores = s.scores[:0]
	for _, n := range s.found {
		l := &s.loads[n]
		s.scores = append(s.scores, int32(leastAllocated(l, w.scored)+balanced(l, w.Requests)))
	}
	s.scoreSpread(i)
	s.scoreTaints(w)
}

// leastAllocated is the strategy LeastAllocated of the plugin NodeResourcesFit: the share of
// resources that stays free.
func leastAllocated(l *load, r Resources) int64 {
	left := func(requested, all int64) int64 {
		if requested > all {
			return 0
		}
		return (all - requested) * full / all
	}
	var sum, kinds int64
	if l.maxCPU > 0 {
		sum, kinds = sum+left(l.scoredCPU+r.CPU, l.maxCPU), kinds+1
	}
	if l.maxMemory > 0 {
		sum, kinds = sum+left(l.scoredMemory+r.Memory, l.maxMemory), kinds+1
	}
	if kinds == 0 {
		return 0
	}
	return sum / kinds
}

// balanced is the plugin NodeResourcesBalancedAllocation: it prefers nodes on which the pod makes
// the shares of CPU and memory more equal.
func balanced(l *load, r Resources) int64 {
	if r.CPU == 0 && r.Memory == 0 || l.maxCPU == 0 || l.maxMemory == 0 {
		return 0
	}
	even := func(cpu, memory int64) int64 {
		c, m := float64(cpu)/float64(l.maxCPU), float64(memory)/float64(l.maxMemory)
		return int64((1 - math.Abs(min(c, 1)-min(m, 1))/2) * full)
	}
	return full/2 + (full/2+even(l.cpu+r.CPU, l.memory+r.Memory)-even(l.cpu, l.memory))/2
}

// scoreSpread is the plugin PodTopologySpread: it prefers domains with few pods of the same
// workload.
func (s *state) scoreSpread(i int) {
	if len(s.soft) == 0 {
		return
	}
	w := s.works[i]
	// Nodes that lack the topology key of one of the workload's own spread constraints are ignored.
	outside := func(n int32) bool {
		if w.ownRules {
			for _, c := range s.soft {
				if c.value[n] < 0 {
					return true
				}
			}
		}
		return false
	}
	for _, c := range s.soft {
		c.weigh(s.found)
	}
	const ignored = -1
	s.spreads = s.spreads[:0]
	least, most := int64(math.MaxInt64), int64(0)
	for _, n := range s.found {
		if outside(n) {
			s.spreads = append(s.spreads, ignored)
			continue
		}
		var sum float64
		own := s.on(i, n)
		for _, c := range s.soft {
			sum += c.crowded(n, own)
		}
		rounded := int64(math.Round(sum))
		least, most = min(least, rounded), max(most, rounded)
		s.spreads = append(s.spreads, rounded)
	}
	for at, crowd := range s.spreads {
		switch {
		case crowd == ignored:
		case most == 0:
			s.scores[at] += weightSpread * full
		default:
			s.scores[at] += int32(weightSpread * (full * (most + least - crowd) / most))
		}
	}
}

// scoreTaints is the plugin TaintToleration: it prefers nodes with few PreferNoSchedule taints.
func (s *state) scoreTaints(w *work) {
	if !w.hasAvoided {
		return
	}
	var most int32
	for _, n := range s.found {
		most = max(most, w.avoids[s.kind[n]])
	}
	for at, n := range s.found {
		share := int32(full)
		if most > 0 {
			share -= full * w.avoids[s.kind[n]] / most
		}
		s.scores[at] += weightTaints * share
	}
}
