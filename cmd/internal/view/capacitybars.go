package view

import (
	"cmp"
	"fmt"

	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/listing"
)

// This file prepares the usage bars of the HTML report of `drover capacity`, and its section on failure domains.

// bar is a usage bar of the HTML capacity report, with its caption. Has (capacity), Taken (usage) and Over
// (usage above capacity) are SVG widths in percent; an empty one is not drawn.
type bar struct{ Name, Text, Has, Taken, Over string }

// amounts are the values of a bar, all in one unit: the capacity (has), the usage (taken), which may exceed
// it, and the value that corresponds to the full width (scale).
type amounts struct{ has, taken, scale int64 }

// newBar converts amounts to widths. It enlarges the scale if the capacity or the usage would not fit.
func newBar(name, text string, a amounts) bar {
	a.has = max(a.has, 0) // the capacity is negative if reservations exceed the hosts' resources
	a.scale = max(a.scale, a.has, a.taken, 1)
	length := func(n int64) string {
		if n <= 0 {
			return ""
		}
		return fmt.Sprintf("%.2f%%", 100*float64(n)/float64(a.scale))
	}
	return bar{name, text, cmp.Or(length(a.has), "0%"), length(min(a.taken, a.has)), length(a.taken - a.has)}
}

// bars returns the bars that are not nil.
func bars(all ...*bar) []bar {
	var out []bar
	for _, b := range all {
		if b != nil {
			out = append(out, *b)
		}
	}
	return out
}

// share formats n as a percentage of all. If n exceeds all, it says so in words, because a small excess
// would be rounded to 100%.
func share(n, all int64) string {
	if n > all {
		return "more than there is"
	}
	return percent(n, all)
}

// percent formats a percentage with a non-breaking space.
func percent(n, all int64) string {
	return fmt.Sprintf("%.0f\u00a0%%", 100*float64(n)/float64(max(all, 1)))
}

// limited returns the bar of a count n against its limit, or nil if no limit is set. verb completes the caption, as
// in "3 of 10 are needed".
func limited(name string, n, limit int64, verb string) *bar {
	if limit == 0 {
		return nil
	}
	b := newBar(name, fmt.Sprintf("%d of %d %s (%s)", n, limit, verb, share(n, limit)), amounts{has: limit, taken: n})
	return &b
}

// amountBar returns a bar of the pods' resource requests n against the allocatable amount all. show formats both.
func amountBar(name string, n, all int64, show func(int64) string) *bar {
	b := newBar(name, fmt.Sprintf("%s of %s (%s)", show(n), show(all), share(n, all)), amounts{has: all, taken: n})
	return &b
}

// domainSection is the section of the report that has one row per failure domain.
type domainSection struct {
	Lost, Legend string // sentences: how many domains may be lost, and how to read the bars
	Rows         []domainRow
}

// domainRow is the row of one failure domain. If it has no bars, Why gives the reason.
type domainRow struct {
	Name, Hosts, Why string
	Bars             []bar
}

// domainsOf returns the section on failure domains. A domain's Allocatable is what its hosts offer to pods, and
// Running is what the pods on them request. Each is nil if it is unknown.
func domainsOf(r readiness.CapacityReport) domainSection {
	s := r.Summary
	out := domainSection{Lost: fmt.Sprintf("%s may be lost.", listing.Count(s.Tolerate, "failure domain"))}
	if s.Allocatable != nil {
		out.Legend = "A bar is as long as what the domain's hosts have for pods, beside DaemonSets; the narrower bar inside is what pods there ask for, striped where that is more than there is."
	}
	var cpu, memory int64 // the largest amounts of any domain
	for _, d := range s.Domains {
		for _, room := range []*readiness.CapacityRoom{d.Allocatable, d.Running} {
			if room != nil {
				cpu, memory = max(cpu, int64(room.CPU)), max(memory, int64(room.Memory))
			}
		}
	}
	for _, d := range s.Domains {
		row := domainRow{Name: cmp.Or(d.Name, "No failure domain"), Hosts: listing.Count(d.Masters, "master") + ", " + listing.Count(d.Nodes, "node")}
		switch {
		case d.Allocatable != nil:
			row.Hosts += fmt.Sprintf("; room on %s", listing.Count(d.Allocatable.Hosts, "host"))
			row.Bars = domainBars(d, cpu, memory)
		case r.Tier == 0: // the report was made from the inventory alone
			row.Why = "Its resources are unknown: tier 0 contacts no host."
		default:
			row.Why = "No host of it that takes ordinary pods has reported its resources."
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// domainBars returns the CPU and memory bars of a failure domain. cpu and memory are the full-width values,
// which all domains share so that their bars are comparable.
func domainBars(d readiness.CapacityDomain, cpu, memory int64) []bar {
	one := func(name, unit string, scale int64, of func(readiness.CapacityRoom) int64, show func(int64) string) bar {
		has := of(*d.Allocatable)
		if d.Running == nil {
			return newBar(name, show(has)+unit+"; usage is unknown", amounts{has: has, scale: scale})
		}
		n := of(*d.Running)
		return newBar(name, fmt.Sprintf("%s of %s%s taken (%s)", show(n), show(has), unit, share(n, has)), amounts{has, n, scale})
	}
	return []bar{
		one("CPU", " cores", cpu, func(r readiness.CapacityRoom) int64 { return int64(r.CPU) }, cpuText),
		one("Memory", "", memory, func(r readiness.CapacityRoom) int64 { return int64(r.Memory) }, gibibytes),
	}
}
