package placement

import "slices"

// PlaceInOrder returns how many pods fit, without DaemonSets, if they are submitted one by one in
// the order of names, for one sequence of random choices.
func PlaceInOrder(nodes []Node, workloads []Workload, names []string, dice uint64) int {
	return inOrder(nodes, workloads, names, dice).settled()
}

// LoseInOrder is PlaceInOrder followed by the loss of a node. The pods without a node are then
// submitted again, in the order that again returns. It returns the number of placed pods before and
// after.
func LoseInOrder(nodes []Node, workloads []Workload, names []string, gone string, again func([]string), dice uint64) (before, after int) {
	s := inOrder(nodes, workloads, names, dice)
	before = s.settled()
	var owed []string
	for i, pods := range s.without(s.gone(gone)) {
		s.jobs[i].missing = 0
		for range pods {
			owed = append(owed, workloads[i].Name)
		}
	}
	again(owed)
	s.submitNames(owed)
	return before, s.settled()
}

func inOrder(nodes []Node, workloads []Workload, names []string, dice uint64) situation {
	f := newFleet(nodes)
	var works []*work
	for i := range workloads {
		works = append(works, f.work(&workloads[i]))
	}
	s := situation{state: newState(f, works)}
	s.random = dice | 1
	for i, w := range works {
		if w.DaemonSet {
			s.daemons(i)
		}
	}
	s.submitNames(names)
	return s
}

func (s situation) submitNames(names []string) {
	for _, name := range names {
		s.schedule(slices.IndexFunc(s.works, func(w *work) bool { return w.Name == name }), 1)
	}
}

func (f *fleet) gone(name string) []bool {
	gone := make([]bool, len(f.nodes))
	gone[f.index[name]] = true
	return gone
}

// Orders returns the worst orders that were found, as names of workloads, one per pod.
func (p *Placement) Orders() (orders [][]string) {
	for _, r := range p.runs {
		orders = append(orders, r.names())
	}
	return orders
}

// LossOrder is the order in which pods were placed before a node was lost, and the one in which the
// pods without a node were submitted again, as names of workloads.
type LossOrder struct{ Before, Again []string }

// LossOrders returns the worst loss orders that were found.
func (p *Placement) LossOrders(node string) (orders []LossOrder) {
	from := p.situations(p.fleet.gone(node), wholeBudget)
	runs, _ := search(from, p.wanted, wholeBudget)
	for _, r := range runs {
		o := LossOrder{Before: p.found()[r.from.of].names()}
		for _, i := range r.order.works {
			o.Again = append(o.Again, r.works[i].Name)
		}
		orders = append(orders, o)
	}
	return orders
}

// names returns the workloads in a run's order, one name per submitted pod.
func (r *run) names() (names []string) {
	for _, t := range r.order.turns(r.from.pods, 1) {
		for range t.pods {
			names = append(names, r.works[t.work].Name)
		}
	}
	return names
}
