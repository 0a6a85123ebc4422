package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file simulates the failure of nodes or whole failure domains, starting from a Placement. A "run" is one
// simulation, with the pods submitted in one order. A "budget" limits how many nodes the runs may score in total.

// Loss is the simulated placement after all nodes of some failure domains have failed.
type Loss struct {
	Domains []string `json:"domains"`
	// All means that every combination of this many domains was simulated. Otherwise only likely candidates
	// were: the domains with the most of one resource, with the most room for one workload, or whose
	// individual loss is worst.
	All    bool   `json:"all"`
	Result Result `json:"result"`
}

// Domains returns the failure domains, sorted.
func (p *Placement) Domains() []string { return sorted(p.fleet.domains) }

// Remove simulates the loss of the named nodes. Their pods are rescheduled, in many submission orders, while
// all other pods stay where they are.
func (p *Placement) Remove(names ...string) (Result, error) {
	gone := make([]bool, len(p.fleet.nodes))
	for _, name := range names {
		n, known := p.fleet.index[name]
		if !known {
			return Result{}, fmt.Errorf("there is no node %s", name)
		}
		gone[n] = true
	}
	runs := p.without(gone, wholeBudget)
	return p.result(runs, p.lossy).located(runs[0]), nil
}

// Lose is like Remove for all nodes of the given failure domains, but does not list the pods by node (Outcome.On).
func (p *Placement) Lose(domains ...string) (Result, error) {
	for _, d := range domains {
		if p.fleet.domains[d] == nil {
			return Result{}, fmt.Errorf("there is no failure domain %s; there are %s", d, strings.Join(p.Domains(), ", "))
		}
	}
	return p.lose(domains, wholeBudget), nil
}

// EachDomain returns the loss of each single failure domain.
func (p *Placement) EachDomain() []Loss {
	var sets [][]string
	for _, d := range p.Domains() {
		sets = append(sets, []string{d})
	}
	return p.loseEach(sets)
}

// loseEach returns the losses of several sets of domains, computed in parallel.
func (p *Placement) loseEach(sets [][]string) []Loss {
	losses := make([]Loss, len(sets))
	inParallel(len(sets), func(i int) {
		losses[i] = Loss{sets[i], true, p.lose(sets[i], wholeBudget/len(sets))}
	})
	return losses
}

// WorstLoss returns the loss of k failure domains after which the fewest pods fit.
func (p *Placement) WorstLoss(k int) Loss {
	const many = 256 // with more combinations than this, only likely ones are simulated
	domains := p.Domains()
	k = min(k, len(domains))
	sets, all := [][]string{nil}, true
	for range k {
		if sets = extendSets(sets, domains, many); sets == nil {
			sets, all = p.likely(k), false
			break
		}
	}
	worst := slices.MinFunc(p.loseEach(sets), func(a, b Loss) int { return compareLeft(a.Result, b.Result) })
	worst.All = all
	return worst
}

// LikelyLoss returns the worst loss among a few sets of k domains that have the most resources. It
// is faster than WorstLoss.
func (p *Placement) LikelyLoss(k int) Loss {
	k = min(k, len(p.fleet.domains))
	worst := slices.MinFunc(p.loseEach(p.largest(k, 4)), func(a, b Loss) int { return compareLeft(a.Result, b.Result) })
	worst.All = k == 0
	return worst
}

// Losses estimates the cost of EachDomain: the number of failure domains times the number of pods.
func (p *Placement) Losses() int { return len(p.fleet.domains) * p.wanted }

// extendSets grows each combination of domains by one, using every domain that sorts after its last element.
// It returns nil if the number of combinations exceeds the limit many.
func extendSets(sets [][]string, domains []string, many int) (out [][]string) {
	for _, set := range sets {
		for _, d := range domains {
			if len(set) == 0 || d > set[len(set)-1] {
				out = append(out, append(slices.Clip(set), d))
			}
		}
		if len(out) > many {
			return nil
		}
	}
	return out
}

// likely returns sets of k domains that are probably the worst.
func (p *Placement) likely(k int) [][]string {
	sets := p.largest(k, 32)
	alone := p.EachDomain()
	slices.SortStableFunc(alone, func(a, b Loss) int { return compareLeft(a.Result, b.Result) })
	rank := map[string]int64{}
	for i, l := range alone {
		rank[l.Domains[0]] = int64(-i)
	}
	return p.top(sets, k, func(domain string) int64 { return rank[domain] })
}

// top adds the set of the k domains with the highest value, unless it is included already.
func (p *Placement) top(sets [][]string, k int, value func(domain string) int64) [][]string {
	domains := p.Domains()
	slices.SortStableFunc(domains, func(a, b string) int { return cmp.Compare(value(b), value(a)) })
	set := slices.Clone(domains[:k])
	slices.Sort(set)
	if slices.ContainsFunc(sets, func(s []string) bool { return slices.Equal(s, set) }) {
		return sets
	}
	return append(sets, set)
}

// largest returns the combinations of k domains that have the most of one resource, or the most room for one
// workload. The workloads parameter limits how many workloads are considered.
func (p *Placement) largest(k, workloads int) (sets [][]string) {
	of := func(value func(n int32) int64) {
		sums := map[string]int64{}
		for domain, nodes := range p.fleet.domains {
			for _, n := range nodes {
				sums[domain] += value(n)
			}
		}
		sets = p.top(sets, k, func(domain string) int64 { return sums[domain] })
	}
	s := newState(p.fleet, p.works)
	used := func(n int32) bool {
		return slices.ContainsFunc(p.works, func(w *work) bool { return !w.DaemonSet && s.admitted(w, n) })
	}
	for _, amount := range []func(l *load) int64{
		func(l *load) int64 { return l.maxCPU }, func(l *load) int64 { return l.maxMemory }, func(l *load) int64 { return l.maxPod },
	} {
		of(func(n int32) int64 {
			if !used(n) {
				return 0
			}
			return amount(&s.loads[n])
		})
	}
	for _, w := range p.works[:min(len(p.works), workloads)] {
		of(func(n int32) int64 {
			if w.DaemonSet || !s.admitted(w, n) {
				return 0
			}
			return s.fits(w, n)
		})
	}
	return sets
}

// compareLeft compares the number of placed pods, then the free share of the scarcest resource.
func compareLeft(a, b Result) int {
	return cmp.Or(cmp.Compare(a.Placed, b.Placed), cmp.Compare(a.scarcest(), b.scarcest()))
}

// scarcest returns the lowest free share among CPU, memory and pod slots.
func (r Result) scarcest() float64 {
	return min(part(r.Free.CPU, r.Allocatable.CPU), part(r.Free.Memory, r.Allocatable.Memory), part(r.Free.Pods, r.Allocatable.Pods))
}

func (p *Placement) lose(domains []string, budget int) Result {
	if len(domains) == 0 {
		return p.result(p.runs, Whole)
	}
	gone := make([]bool, len(p.fleet.nodes))
	for _, d := range domains {
		for _, n := range p.fleet.domains[d] {
			gone[n] = true
		}
	}
	return p.result(p.without(gone, budget), p.lossy)
}

// without removes the nodes marked in gone, by index, and places their pods again. It returns the worst runs.
func (p *Placement) without(gone []bool, budget int) []*run {
	runs, _ := search(p.situations(gone, budget), p.wanted, budget)
	return runs
}

// situations returns the starting points for rescheduling after a loss: each placement that Place kept, minus
// the lost nodes. If the computation budget allows, it adds the placements that the same submission orders
// produced with other random tie-breaks.
func (p *Placement) situations(gone []bool, budget int) (from []situation) {
	add := func(s *state, of int) {
		s = s.clone()
		from = append(from, situation{s, s.without(gone), of})
	}
	found := p.found()
	for i, r := range found {
		add(r.state, i)
	}
	if budget/max(1, from[0].cost()) < maxTries {
		return from
	}
	for i, r := range found {
		for _, s := range r.others {
			add(s, i)
		}
	}
	return from
}

// found returns the runs that Place kept, without duplicates: the worst ones, and those of the standard orders.
func (p *Placement) found() []*run {
	all := slices.Clip(p.runs)
	for _, r := range p.plain {
		if !slices.Contains(p.runs, r) {
			all = append(all, r)
		}
	}
	return all
}
