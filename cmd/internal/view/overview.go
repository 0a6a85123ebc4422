package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// fewChanges are as many as people read one by one, before a run and while it works.
const fewChanges = 40

// Overview shows a plan that is about to be carried out. Of a long one it tells once what is the
// same on several hosts, and new things of one kind in one line. What
// is changed, restarted or removed always has a line of its own. Many hosts are told by what they
// have in common. full is the command that shows each change.
func (v View) Overview(p plan.Plan, full string) error {
	pending := p.Pending()
	hosts := map[string]bool{}
	for _, c := range pending {
		hosts[c.ID.Host()] = true
	}
	if len(pending) <= fewChanges || len(hosts) > mostHosts {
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

// thing is a change without the host it is made on.
type thing struct {
	action                      plan.Action
	kind, name, reason, details string
}

// part is what is done on the same hosts.
type part struct {
	hosts  []string
	things []thing
}

// shared groups changes by the hosts that they are made on, in the order in which they
// are first met.
func shared(changes []plan.Change) []*part {
	var things []thing
	hosts := map[thing][]string{}
	for _, c := range changes {
		if c.Action == plan.Look {
			continue
		}
		t := thing{action: c.Action, details: detailsText(c.Details)}
		t.kind, t.name, _ = strings.Cut(c.ID.What(), ":")
		if c.Action != plan.Create {
			t.reason = anyDigest(c.Reason)
		}
		if hosts[t] == nil {
			things = append(things, t)
		}
		hosts[t] = append(hosts[t], c.ID.Host())
	}
	var parts []*part
	index := map[string]*part{}
	for _, t := range things {
		on := strings.Join(hosts[t], " ")
		if index[on] == nil {
			index[on] = &part{hosts: hosts[t]}
			parts = append(parts, index[on])
		}
		index[on].things = append(index[on].things, t)
	}
	return parts
}

// someNew is from how many new things of a kind on they share a line.
const someNew = 4

func (p *part) lines() []string {
	created := map[string][]string{}
	for _, t := range p.things {
		if t.action == plan.Create {
			created[t.kind] = append(created[t.kind], t.name)
		}
	}
	var out []string
	for _, t := range p.things {
		name := t.name
		if alike := created[t.kind]; t.action == plan.Create && len(alike) >= someNew {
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

// fitting are as many names as fit in a line, and how many more there are.
func fitting(names []string) string {
	const width = 100
	fit := 1
	for long := len(names[0]); fit < len(names) && long+len(names[fit]) <= width; fit++ {
		long += len(", " + names[fit])
	}
	return listing.Short(names, fit)
}
