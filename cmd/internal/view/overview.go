package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// fewChanges is the number of changes up to which plans and progress list each one.
const fewChanges = 40

// Overview shows a plan before it is applied. In a long plan, equal changes on several hosts are shown
// once, and new resources of one kind share a line. Updates, restarts and deletions always have their own
// lines. full is the command that shows every change.
func (v View) Overview(p plan.Plan, full string) error {
	pending := p.Pending()
	hosts := map[string]bool{}
	for _, c := range pending {
		hosts[c.ID.Host()] = true
	}
	// A short plan needs no grouping, and with many hosts Plan does its own.
	if len(pending) <= fewChanges || len(hosts) > maxUngroupedHosts {
		return v.Plan(p, Text)
	}
	text := removalsLast(pending, func(b *strings.Builder, changes []plan.Change) {
		for _, part := range shared(changes) {
			b.WriteString(strings.Join(part.hosts, ", ") + "\n" + strings.Join(part.lines(), "\n") + "\n")
		}
	})
	unseen := ""
	for _, c := range pending {
		if c.Action == plan.Look {
			unseen = "What cannot be seen now may be as wanted. "
		}
	}
	return v.Line(text + "\n" + summary(pending, len(p.Changes)) + "\n" + unseen + "`" + full + "` shows each change." + byHand(p.ByHand))
}

// entry is a change without its host, so that equal changes on different hosts compare as equal.
type entry struct {
	action                      plan.Action
	kind, name, reason, details string
}

// part holds the changes that apply to the same set of hosts.
type part struct {
	hosts   []string
	entries []entry
}

// shared groups changes by their sets of hosts, in the order of first appearance. It skips resources that cannot
// be observed now (plan.Look).
func shared(changes []plan.Change) []*part {
	var entries []entry
	hosts := map[entry][]string{}
	for _, c := range changes {
		if c.Action == plan.Look {
			continue
		}
		t := entry{action: c.Action, details: detailsText(c)}
		t.kind, t.name, _ = strings.Cut(c.ID.What(), ":")
		if c.Action != plan.Create {
			t.reason = withoutDigests(c.Reason)
		}
		if hosts[t] == nil {
			entries = append(entries, t)
		}
		hosts[t] = append(hosts[t], c.ID.Host())
	}
	var parts []*part
	index := map[string]*part{}
	for _, t := range entries {
		on := strings.Join(hosts[t], " ")
		if index[on] == nil {
			index[on] = &part{hosts: hosts[t]}
			parts = append(parts, index[on])
		}
		index[on].entries = append(index[on].entries, t)
	}
	return parts
}

// minGroupedCreates is the number of new resources of one kind from which they share a line.
const minGroupedCreates = 4

// lines returns a line for each change. Many new resources of one kind share a line.
func (p *part) lines() []string {
	created := map[string][]string{}
	for _, t := range p.entries {
		if t.action == plan.Create {
			created[t.kind] = append(created[t.kind], t.name)
		}
	}
	var out []string
	for _, t := range p.entries {
		name := t.name
		if alike := created[t.kind]; t.action == plan.Create && len(alike) >= minGroupedCreates {
			if name != alike[0] {
				continue
			}
			name = fitting(alike)
		}
		line := fmt.Sprintf("  %s %s:%s", marks[t.action], t.kind, name)
		if t.reason != "" {
			line += ": " + shortened(t.reason)
		}
		out = append(out, line+t.details)
	}
	return out
}

// fitting lists as many names as fit on a line, followed by the number of omitted names.
func fitting(names []string) string {
	const width = 100
	fit := 1
	for long := len(names[0]); fit < len(names) && long+len(names[fit]) <= width; fit++ {
		long += len(", " + names[fit])
	}
	return listing.Short(names, fit)
}
