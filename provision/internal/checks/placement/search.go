package placement

import (
	"cmp"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Limits of the search for the pod submission order in which the fewest pods fit. wholeBudget bounds the work
// of one query, counted in node scorings. At least minTries orders are tried regardless of the budget.
const (
	wholeBudget = 16_000_000
	maxTries    = 400
	minTries    = 3
	maxWorst    = 4  // number of worst runs to return
	repeated    = 12 // number of worst runs that are repeated with other random choices
	repetitions = 10 // how often each of those is repeated
)

// situation is the starting point of a simulation: a state, and the number of pods to submit per workload.
type situation struct {
	*state
	pods []int
	of   int // index of the run that produced it; situations with the same index differ only in tie-breaks
}

// run is the result of submitting the pods in one order.
type run struct {
	*state
	from   situation
	order  order
	others []*state // other results of the same order
	placed int      // replicas, without pods of DaemonSets
	slack  int      // if all pods fit: how many more of any one workload would, up to the largest safety margin
}

// worse sorts runs by the number of placed pods, then by slack.
func worse(a, b *run) int {
	return cmp.Or(cmp.Compare(a.placed, b.placed), cmp.Compare(a.slack, b.slack))
}

// search submits the pods of the situations in many orders. It returns the worst runs, and those of
// the standard orders. With a single workload there is only one order.
func search(from []situation, wanted, budget int) (worst, plain []*run) {
	_, whole := from[0].free()
	tries := standardOrders(from[0].works, whole)
	single := len(tries[0].works) < 2
	affordable := budget / max(1, from[0].cost())
	if single {
		tries = slices.Repeat(tries[:1], len(from))
	} else if affordable < len(tries) {
		tries = tries[:max(minTries, affordable)]
	}
	runs := make([]*run, len(tries))
	inParallel(len(tries), func(i int) { runs[i] = from[i%len(from)].submit(tries[i], wanted) })
	if !single {
		plain = slices.Clone(runs)
	}
	slices.SortStableFunc(runs, worse)
	dice := rand.New(rand.NewPCG(1, 2)) // fixed seed, for reproducible results
	// Spend the remaining budget on variations of the worst order so far, and on repeating the worst runs.
	if left := affordable - len(tries); !single && left > 0 {
		doubted := min(repeated, left/4/repetitions) // the repetitions take at most a quarter of the budget
		for range min(maxTries, left-doubted*repetitions) {
			f := runs[0].from
			if dice.IntN(2) == 0 {
				f = from[dice.IntN(len(from))]
			}
			r := f.submit(runs[0].order.near(dice), wanted)
			at, _ := slices.BinarySearchFunc(runs, r, worse)
			runs = slices.Insert(runs, at, r)
			runs = runs[:min(len(runs), max(maxWorst, doubted))]
		}
		if doubted > 0 {
			runs = runs[:min(len(runs), doubted)]
		}
		for i, r := range runs[:min(len(runs), doubted)] {
			runs[i] = r.repeat(from, dice, wanted)
		}
		slices.SortStableFunc(runs, worse)
	}
	return runs[:min(len(runs), maxWorst)], plain
}

// repeat reruns r's order with other random tie-breaks and returns the worst repetition. This filters out runs
// that were the worst of hundreds only by chance.
func (r *run) repeat(from []situation, dice *rand.Rand, wanted int) *run {
	var like []situation
	for _, f := range from {
		if f.of == r.from.of {
			like = append(like, f)
		}
	}
	var all []*run
	for k := range repetitions {
		o := r.order
		o.seed = dice.Uint64()
		all = append(all, like[k%len(like)].submit(o, wanted))
	}
	worst := slices.MinFunc(all, worse)
	for _, o := range all {
		if o != worst {
			worst.others = append(worst.others, o.state)
		}
	}
	return worst
}

// inParallel calls do for 0 to n-1, in parallel on all processors.
func inParallel(n int, do func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	all.Wait()
}

// cost returns the cost of submitting the pods, as the number of compared nodes.
func (s situation) cost() (sum int) {
	nodes := len(s.order)
	for _, n := range s.pods {
		sum += (n + batch(nodes) - 1) / batch(nodes) * compared(nodes)
	}
	return sum
}

// submit simulates one order on a copy of the situation. wanted is the total number of replicas.
func (s situation) submit(o order, wanted int) *run {
	r := &run{state: s.clone(), from: s, order: o}
	r.random ^= o.seed
	for _, t := range o.turns(s.pods, batch(len(s.order))) {
		r.schedule(t.work, t.pods)
	}
	missing := 0
	for i := range r.jobs {
		if !r.works[i].DaemonSet {
			r.placed += r.jobs[i].placed
			missing += r.jobs[i].missing
		}
	}
	if missing == 0 {
		r.slack = r.room(AfterLossCoarse.Of(wanted))
	}
	return r
}

// room returns how many more pods fit of the workload that has the least room, capped at enough.
func (s *state) room(enough int) int {
	least := enough
	for i, w := range s.works {
		if least == 0 {
			break
		}
		if !w.DaemonSet && w.Replicas > 0 {
			least = min(least, s.more(i, least))
		}
	}
	return least
}
