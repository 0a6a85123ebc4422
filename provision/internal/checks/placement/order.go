package placement

import (
	"cmp"
	"math/rand/v2"
	"slices"
)

// order describes a sequence in which pods are submitted to the simulated scheduler. The sequence affects how
// many pods fit, so the search tries many.
type order struct {
	works []int // indexes of the workloads, in the order of submission
	style style
	parts int    // inShares: batches per workload; inTurn: simulation steps per batch
	seed  uint64 // seed for the choice among equal nodes
}

// style says how the pods of several workloads are interleaved.
type style int

const (
	inBlocks style = iota // one workload after the other
	inShares              // the same share of each workload in turn, so that all end at the same time
	inTurn                // the same number of pods of each workload in turn, so that small workloads end first
)

// turn is a batch of pods of one workload that are submitted together. work is the workload's index.
type turn struct{ work, pods int }

// turns returns the batches in submission order. pods holds the pod count of each workload. atOnce, the number
// of pods that the simulation places in one step, limits how finely a workload is split.
func (o order) turns(pods []int, atOnce int) []turn {
	type piece struct {
		turn
		at float64 // sort key: batches with a lower value are submitted earlier
	}
	var pieces []piece
	for _, i := range o.works {
		n := pods[i]
		parts := 1
		switch {
		case n == 0:
			continue
		case o.style == inShares:
			parts = min((n+atOnce-1)/atOnce, o.parts)
		case o.style == inTurn:
			parts = (n + atOnce*o.parts - 1) / (atOnce * o.parts)
		}
		for k := range parts {
			p := piece{turn{i, n*(k+1)/parts - n*k/parts}, 0}
			switch o.style {
			case inShares:
				p.at = (float64(k) + 0.5) / float64(parts)
			case inTurn:
				p.at = float64(k)
			}
			pieces = append(pieces, p)
		}
	}
	slices.SortStableFunc(pieces, func(a, b piece) int { return cmp.Compare(a.at, b.at) })
	turns := make([]turn, len(pieces))
	for i, p := range pieces {
		turns[i] = p.turn
	}
	return turns
}

// evenly is the number of batches per workload at which the workloads count as evenly interleaved.
const evenly = 16

// standardOrders returns the orders that a search starts with, most important first: largest pods first, smallest pods
// first, interleaved, as given, memory-heavy pods first, and CPU-heavy pods first. whole is the total of the nodes'
// resources, against which a pod's size is measured.
func standardOrders(works []*work, whole Resources) []order {
	share := func(w *work) float64 {
		return max(part(w.Requests.CPU, whole.CPU), part(w.Requests.Memory, whole.Memory))
	}
	lean := func(w *work) float64 {
		return part(w.Requests.CPU, whole.CPU) - part(w.Requests.Memory, whole.Memory)
	}
	var given []int
	for i, w := range works {
		if !w.DaemonSet {
			given = append(given, i)
		}
	}
	by := func(value func(*work) float64) order {
		is := slices.Clone(given)
		slices.SortStableFunc(is, func(a, b int) int { return cmp.Compare(value(works[a]), value(works[b])) })
		return order{works: is}
	}
	back := func(o order) order {
		is := slices.Clone(o.works)
		slices.Reverse(is)
		return order{works: is}
	}
	return []order{back(by(share)), by(share), {given, inShares, evenly, 0}, {works: given}, by(lean), back(by(lean))}
}

// part returns of as a fraction of whole, or 0 if whole is 0.
func part(of, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(of) / float64(whole)
}

// near returns a random variation of an order, for the search to try next. It shuffles the workloads, changes the
// style, swaps two workloads, moves one, or changes only the seed.
func (o order) near(r *rand.Rand) order {
	next := order{slices.Clone(o.works), o.style, o.parts, r.Uint64()}
	is := next.works
	a, b := r.IntN(len(is)), r.IntN(len(is))
	switch r.IntN(8) {
	case 0:
		r.Shuffle(len(is), func(a, b int) { is[a], is[b] = is[b], is[a] })
	case 1, 2:
		next.style, next.parts = style(r.IntN(3)), []int{1, 2, 4, evenly}[r.IntN(4)]
	case 3, 4, 5:
		is[a], is[b] = is[b], is[a]
	case 6:
		moved := is[a]
		next.works = slices.Insert(slices.Delete(is, a, a+1), b, moved)
	}
	return next
}
