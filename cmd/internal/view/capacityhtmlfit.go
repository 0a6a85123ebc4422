package view

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// This file prepares template data for the HTML report of `drover capacity`: the results of simulated pod
// scheduling, and the limits on adding nodes.

// placedGroup is the result of simulating the scheduling of a set of pods. If there is no result, Why gives the
// reason.
type placedGroup struct {
	Name, Text, Why string
	Bars            []bar
	Rows            []workloadRow
}

// workloadRow shows how many pods of one workload fit.
type workloadRow struct {
	Name, Why string
	Bar       bar
}

// kindsOf returns the simulated sets of pods: the workloads that the inventory declares, and the running pods.
func kindsOf(s readiness.CapacitySummary) []kindOfPods {
	var kinds []kindOfPods
	if s.DeclaredFit != nil {
		kinds = append(kinds, kindOfPods{"Declared workloads", s.DeclaredFit, s.Declared})
	}
	if s.RunningFit != nil {
		k := kindOfPods{name: "What runs", fit: s.RunningFit}
		if s.Running != nil {
			k.asks = *s.Running
		}
		kinds = append(kinds, k)
	}
	return kinds
}

// kindOfPods is a set of pods, with the result of its simulation (fit) and the sum of its requests (asks).
type kindOfPods struct {
	name string
	fit  *readiness.CapacityFit
	asks readiness.CapacityRoom
}

// unplaced says why scheduling was not simulated, or returns "" if it was.
func unplaced(r readiness.CapacityReport) string {
	s := r.Summary
	switch {
	case r.Tier == 0: // the report was made from the inventory alone
		return "Not checked: tier 0 contacts no host."
	case s.DeclaredFit == nil && s.Pods > 0:
		return "For the declared workloads it is not known: no host that takes ordinary pods has reported its resources."
	case s.DeclaredFit == nil && s.RunningFit == nil:
		return "There is nothing to place: no workload is declared, and the running pods are unknown."
	}
	return ""
}

// fits returns the scheduling results with all hosts available.
func (v View) fits(r readiness.CapacityReport) []placedGroup {
	var groups []placedGroup
	if why := unplaced(r); why != "" {
		groups = append(groups, placedGroup{Why: why})
	}
	for _, k := range kindsOf(r.Summary) {
		f := k.fit
		g := placedGroup{Name: k.name, Text: fmt.Sprintf("%d of %s find a place", f.Placed, listing.Count(f.Pods, "pod"))}
		if !f.Exact && f.Placed < f.Pods { // Placed is a lower bound
			g.Text += " in whatever order they come; in some, more may"
		}
		g.Text += "."
		if f.Unseen > 0 { // hosts whose resources are unknown
			g.Text += fmt.Sprintf(" Nothing was placed on %s of which nothing is known.", listing.Count(f.Unseen, "host"))
		}
		for _, w := range f.Workloads {
			g.Rows = append(g.Rows, workloadRow{v.clean(w.Name), v.clean(w.Why), roomFor(w)})
		}
		groups = append(groups, g)
	}
	return groups
}

// roomFor returns the bar of one workload. Each has its own scale, because their pods differ in size.
func roomFor(w readiness.CapacityWorkloadFit) bar {
	text := fmt.Sprintf("%d of %s placed; room for %d more", w.Placed, listing.Count(w.Pods, "pod"), w.More)
	has := w.Pods + w.More
	if w.Placed < w.Pods { // show the shortage, even if another scheduling order would leave room
		has = w.Placed
	}
	return newBar("Pods", text, amounts{has: int64(has), taken: int64(w.Pods)})
}

// headroom returns the scheduling results after the worst tolerated loss of failure domains. Without names the lost
// domains, and Left counts the pods that still fit. Tolerate is how many domains the inventory allows to fail at
// once.
func (v View) headroom(r readiness.CapacityReport) []placedGroup {
	var groups []placedGroup
	if why := unplaced(r); why != "" {
		groups = append(groups, placedGroup{Why: why})
	}
	for _, k := range kindsOf(r.Summary) {
		g := placedGroup{Name: k.name}
		if len(k.fit.Without) == 0 {
			g.Text = "No failure domain was taken away: there is none to lose."
			if r.Summary.Tolerate == 0 {
				g.Text = "No failure domain was taken away: none may be lost."
			}
			groups = append(groups, g)
			continue
		}
		g.Text = v.clean(lossText(k.fit))
		pods := newBar("Pods", fmt.Sprintf("%d of %d find a place", k.fit.Left, k.fit.Pods), amounts{has: int64(k.fit.Left), taken: int64(k.fit.Pods)})
		g.Bars = []bar{pods}
		if left := roomWithout(r.Summary, k.fit.Without); left != nil {
			g.Bars = append(g.Bars, bars(
				amountBar("CPU asked for, of what is left", int64(k.asks.CPU), int64(left.CPU), cpuText),
				amountBar("Memory asked for, of what is left", int64(k.asks.Memory), int64(left.Memory), gibibytes),
			)...)
		}
		groups = append(groups, g)
	}
	return groups
}

// lossText says which failure domains are the worst to lose, and whether all pods still fit without them. Tried
// means that every tolerated combination of lost domains was simulated.
func lossText(f *readiness.CapacityFit) string {
	noun := "failure domain "
	if len(f.Without) > 1 {
		noun = "failure domains "
	}
	text := "Without " + noun + strings.Join(f.Without, ", ") + ", "
	if f.Tried {
		text += "the worst to lose"
	} else {
		text += "of those that hold the most the worst to lose (not all were tried)"
	}
	if lost := f.Pods - f.Left; lost > 0 {
		return text + fmt.Sprintf(": %s may find no place.", listing.Count(lost, "pod"))
	}
	return text + ": all pods find a place."
}

// roomWithout returns the allocatable resources that remain without the lost failure domains. It returns
// nil if they are unknown, as for a host without a domain, which counts as a domain of its own.
func roomWithout(s readiness.CapacitySummary, lost []string) *readiness.CapacityRoom {
	if s.Allocatable == nil {
		return nil
	}
	left := *s.Allocatable
	for _, name := range lost {
		i := slices.IndexFunc(s.Domains, func(d readiness.CapacityDomain) bool { return d.Name == name && name != "" })
		if i < 0 {
			return nil
		}
		if gone := s.Domains[i].Allocatable; gone != nil {
			left.CPU, left.Memory = max(0, left.CPU-gone.CPU), max(inventory.Bytes(0), left.Memory-gone.Memory)
		}
	}
	return &left
}

// growthSection shows how many nodes can be added, the tightest limit first.
type growthSection struct {
	Like string // the node that added nodes are modeled on; "" if there is none
	Rows []limitRow
}

// limitRow shows how many more nodes one capacity check allows. Many is that number as text, and With states the
// number of added nodes for which Measured was computed.
type limitRow struct {
	readiness.CapacityLimit
	Many, With string
	First      bool // no other limit is reached earlier
}

// growth returns the section on adding nodes. g is nil for a cluster without kube-nodes.
func (v View) growth(g *readiness.CapacityGrowth) growthSection {
	if g == nil {
		return growthSection{}
	}
	out := growthSection{Like: v.clean(g.Like)}
	for i, l := range g.Limits {
		row := limitRow{CapacityLimit: l, First: slices.Contains(g.First, i)}
		for _, text := range []*string{&row.Subject, &row.Measured, &row.Threshold} {
			*text = v.clean(*text)
		}
		switch {
		case l.Never:
			// The limit is not reached at any cluster size that was tried.
			row.Many, row.With = "Any number", fmt.Sprintf("With %d more, the most that was tried", l.Nodes)
		case l.Over:
			// The limit is already exceeded.
			row.Many, row.With = "No more", "It has run out already"
		default:
			row.Many, row.With = listing.Count(l.Nodes, "more node"), fmt.Sprintf("With %d more", l.Nodes+1)
		}
		out.Rows = append(out.Rows, row)
	}
	rank := func(l limitRow) int {
		switch {
		case l.Over:
			return -1
		case l.Never:
			return math.MaxInt
		}
		return l.Nodes
	}
	slices.SortStableFunc(out.Rows, func(a, b limitRow) int { return cmp.Compare(rank(a), rank(b)) })
	return out
}
