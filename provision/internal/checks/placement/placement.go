package placement

import "slices"

// Placement holds the results of simulating the scheduling of workloads on nodes. Each simulation, or "run",
// submits the pods in one particular order. The methods report the worst case among the runs.
type Placement struct {
	fleet  *fleet  // the nodes
	works  []*work // the workloads, in the given order
	wanted int     // replicas of all workloads, without DaemonSets
	ran    int     // replicas that were running before
	runs   []*run  // the worst runs found, the worst first
	plain  []*run  // the runs of the fixed orders that every search starts with
	exact  bool    // every order and every choice of the scheduler has the same result
	alone  bool    // like exact, but only while no node is lost: at most one workload has pods to place
	lossy  Margin  // the safety margin that applies after the loss of nodes
}

// Place places workloads on nodes: first DaemonSets, then the running pods on their nodes, then the
// rest in many orders. The names of nodes must be unique.
func Place(nodes []Node, workloads []Workload) *Placement {
	p := &Placement{fleet: newFleet(nodes)}
	replicated, rules := 0, 0
	for i := range workloads {
		w := p.fleet.work(&workloads[i])
		p.works = append(p.works, w)
		if !w.DaemonSet {
			p.wanted += w.Replicas
			replicated++
			rules += len(w.hard)
		}
	}
	// With at most one workload and one hard topology spread constraint, the order makes no difference.
	p.exact = replicated < 2 && rules < 2
	s := newState(p.fleet, p.works)
	p.lossy = s.afterLoss()
	pods := make([]int, len(p.works))
	pending := 0
	rules = 0
	for i, w := range p.works {
		if w.DaemonSet {
			s.daemons(i)
			continue
		}
		pods[i] = max(0, w.Replicas-s.jobs[i].placed)
		p.ran += s.jobs[i].placed
		if pods[i] > 0 {
			pending++
			rules += len(w.hard)
		}
	}
	p.alone = pending < 2 && rules < 2
	p.runs, p.plain = search([]situation{{s, pods, 0}}, p.wanted, wholeBudget)
	return p
}

// claim returns how many replicas can be expected to fit in any submission order: the lowest count among the
// runs. Unless the result is exact, each count is adjusted by the run's spare room and the safety margin m.
func (p *Placement) claim(runs []*run, m Margin) int {
	least := p.wanted
	for _, r := range runs {
		placed := r.placed
		if !p.exact {
			placed += r.slack - m.Of(placed-min(p.ran, r.from.settled())) // running pods do not depend on the order
		}
		least = min(least, max(0, placed))
	}
	return least
}

// settled returns the number of replicas that are placed already.
func (s situation) settled() (n int) {
	for i, w := range s.works {
		if !w.DaemonSet {
			n += s.jobs[i].placed
		}
	}
	return n
}

// Result returns how many pods fit while no node is lost.
func (p *Placement) Result() Result {
	r := p.result(p.runs, Whole)
	if p.alone {
		r = p.result(p.runs, none)
		r.Exact = true
	}
	return r.located(p.runs[0])
}

// result summarizes runs, which are sorted worst first, with the safety margin m.
func (p *Placement) result(runs []*run, m Margin) Result {
	worst := runs[0]
	r := Result{Wanted: p.wanted, Placed: p.claim(runs, m), Exact: p.exact}
	r.Free, r.Allocatable = worst.free()
	for _, i := range worst.order.works {
		r.Order = append(r.Order, p.works[i].Name)
	}
	r.Mixed = worst.order.style != inBlocks
	for i := range p.works {
		r.Workloads = append(r.Workloads, worst.outcome(i))
	}
	return r
}

// WorstOutcomes returns for each workload, in the given order, its own worst outcome in the orders that
// were kept. Which workloads are left without a node depends on the order. No margin is applied.
func (p *Placement) WorstOutcomes() []Outcome {
	runs, out := p.found(), make([]Outcome, len(p.works))
	for i := range out {
		out[i] = slices.MaxFunc(runs, func(a, b *run) int { return a.jobs[i].missing - b.jobs[i].missing }).outcome(i)
	}
	return out
}

func (s *state) outcome(i int) Outcome {
	w, j := s.works[i], &s.jobs[i]
	o := Outcome{Workload: w.Name, DaemonSet: w.DaemonSet, Placed: j.placed, Missing: j.missing}
	if j.missing > 0 {
		o.Short, o.Why = s.why(i)
	}
	return o
}

// located fills in Outcome.On from the worst run. It is a separate step because its cost grows with the number
// of pods.
func (r Result) located(worst *run) Result {
	for i := range r.Workloads {
		r.Workloads[i].On = worst.byNode(i)
	}
	return r
}

// More returns for each workload, in the given order, how many more of its pods fit if no others
// are added. It is 0 for DaemonSets.
func (p *Placement) More() []int {
	out := make([]int, len(p.works))
	for i, w := range p.works {
		if w.DaemonSet {
			continue
		}
		least := -1
		for _, r := range p.runs {
			if room := r.more(i, r.roomFor(w, unlimited)); least < 0 || room < least {
				least = room
			}
		}
		if !p.exact || len(w.hard) > 1 {
			least -= p.lossy.Of(least)
		}
		out[i] = least
	}
	return out
}

// unlimited is a limit on the number of pods that is never reached.
const unlimited = 1 << 40
