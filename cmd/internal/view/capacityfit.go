package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// This file renders parts of the text report of `drover capacity`: the results of simulated pod scheduling, and
// the limits on adding nodes.

// supposedText lists the what-if assumptions of a report, such as added nodes or a lost failure domain.
func supposedText(supposed []string) string {
	if len(supposed) == 0 {
		return ""
	}
	return "supposed: " + strings.Join(supposed, "\n          ") + "\n\n"
}

// fitText shows how many pods can be scheduled, and how many more of each declared workload could be. Declared
// workloads are those in the inventory; running pods are those in the cluster. Each set is simulated on its own.
func fitText(s readiness.CapacitySummary) string {
	var b strings.Builder
	if f := s.DeclaredFit; f != nil {
		rows := []string{"WORKLOAD\tPODS\tPLACED\tMORE"}
		for _, w := range f.Workloads {
			rows = append(rows, fmt.Sprintf("%s\t%d\t%d\t%d", w.Name, w.Pods, w.Placed, w.More))
		}
		table(&b, rows)
		b.WriteString("\n")
	}
	var rows []string
	for _, f := range []struct {
		what string
		*readiness.CapacityFit
	}{{"declared", s.DeclaredFit}, {"running", s.RunningFit}} {
		if f.CapacityFit != nil {
			rows = append(rows, f.what+"\t"+placedText(f.CapacityFit))
		}
	}
	if len(rows) > 0 {
		table(&b, rows)
		b.WriteString("\n")
	}
	return b.String()
}

// placedText describes one simulation: how many pods fit on all hosts, and how many still fit (Left) without the
// failure domains whose loss is worst (Without).
func placedText(f *readiness.CapacityFit) string {
	text := fmt.Sprintf("%d of %s find a place", f.Placed, listing.Count(f.Pods, "pod"))
	if !f.Exact && f.Placed < f.Pods { // Placed is a lower bound: more may fit in some scheduling orders
		text += " in any order"
	}
	if len(f.Without) > 0 {
		noun := "failure domain "
		if len(f.Without) > 1 {
			noun = "failure domains "
		}
		text += fmt.Sprintf("; %d without %s%s", f.Left, noun, strings.Join(f.Without, ", "))
		if !f.Tried { // not every combination of lost domains was simulated
			text += " (of those that hold the most, the worst to lose)"
		}
	}
	if f.Unseen > 0 { // hosts whose resources are unknown; they got no pods
		text += fmt.Sprintf("; %s not probed", listing.Count(f.Unseen, "host"))
	}
	return text
}

// growthText returns a table of how many copies of the node g.Like can be added, with a row for each check that
// sets a limit. g.First has the indexes of the limits that are reached first.
func growthText(g *readiness.CapacityGrowth) string {
	if g == nil {
		return ""
	}
	var b strings.Builder
	first := map[int]bool{}
	for _, i := range g.First {
		first[i] = true
	}
	rows := []string{"NODES LIKE " + g.Like + "\tUNTIL\tIT IS\t"}
	for i, l := range g.Limits {
		what, nodes, then := l.Check, fmt.Sprintf("%d more", l.Nodes), fmt.Sprintf("%s: %s (threshold: %s)", l.Status, l.Measured, l.Threshold)
		if l.Subject != "" {
			what += " " + l.Subject
		}
		switch {
		case l.Never: // not reached at any cluster size that was tried
			nodes, then = "any", fmt.Sprintf("%s (threshold: %s)", l.Measured, l.Threshold)
		case l.Over: // already exceeded
			nodes = "no more"
		}
		if first[i] {
			what += ", first"
		}
		rows = append(rows, nodes+"\t"+what+"\t"+then)
	}
	table(&b, rows)
	return b.String() + "\n"
}
