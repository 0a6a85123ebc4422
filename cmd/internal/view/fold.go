package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// fold groups the progress lines of a long run when there is no live display: the same resource on several hosts,
// or many small resources of one kind, share a line. A resource is something that drover manages, such as a file or
// a systemd unit. Restarts, deletions, failures and waits always get their own lines.
type fold struct {
	of map[plan.ID]*batch // the batch of each change that is in one
}

// batch is a group of changes that share one progress line, which is printed when the last change ends.
type batch struct {
	name   string // what the changes have in common: "KIND:NAME" of a resource, or a kind
	action plan.Action
	one    bool             // one resource on several hosts, as opposed to a whole kind
	all    int              // number of changes
	left   int              // changes that have not ended
	done   int              // changes that succeeded
	hosts  map[string]bool  // hosts with a finished change
	took   time.Duration    // duration of the slowest change
	open   map[plan.ID]bool // running changes
	timer  *time.Timer      // reports the running changes; nil until the first starts
}

// longBatch is how long a batch may run before its running changes are reported.
const longBatch = time.Minute

// begins records the start of a change. long is called once if the batch runs for longBatch.
func (b *batch) begins(id plan.ID, long func()) {
	b.open[id] = true
	if b.timer == nil {
		b.timer = time.AfterFunc(longBatch, long)
	}
}

// openHosts returns the hosts on which changes of the batch are running.
func (b *batch) openHosts() []string {
	hosts := map[string]bool{}
	for id := range b.open {
		hosts[id.Host()] = true
	}
	return slices.Sorted(maps.Keys(hosts))
}

// foldOf assigns the changes of a plan to batches. A short plan gets no batches.
func foldOf(pending []plan.Change) fold {
	f := fold{of: map[plan.ID]*batch{}}
	if len(pending) <= fewChanges {
		return f
	}
	kinds := map[string]map[string]bool{} // the names of each kind
	for _, c := range pending {
		kind, name, _ := strings.Cut(c.ID.What(), ":")
		if kinds[kind] == nil {
			kinds[kind] = map[string]bool{}
		}
		kinds[kind][name] = true
	}
	batches := map[string]*batch{}
	for _, c := range pending {
		kind, _, _ := strings.Cut(c.ID.What(), ":")
		if c.Condition || !quiet(c.Action, kind) { // a condition is only waited for
			continue
		}
		name, one := c.ID.What(), true
		if small(kind) && len(kinds[kind]) > minGroupedCreates {
			name, one = kind, false
		}
		key := string(c.Action) + " " + name
		if batches[key] == nil {
			batches[key] = &batch{name: name, action: c.Action, one: one, hosts: map[string]bool{}, open: map[plan.ID]bool{}}
		}
		batches[key].all++
		batches[key].left++
		f.of[c.ID] = batches[key]
	}
	for id, b := range f.of {
		if b.left == 1 { // a single change needs no batch
			delete(f.of, id)
		}
	}
	return f
}

// quiet reports whether a change cannot disrupt a service by itself: it creates a resource, or updates a file or
// setting. Any restart that the update requires is a separate change.
func quiet(a plan.Action, kind string) bool {
	switch kind {
	case "file", "certificate", "sysctl", "fact":
		return a == plan.Create || a == plan.Update
	}
	return a == plan.Create
}

// small reports whether resources of a kind are numerous and not worth a line each. An "object" is a Kubernetes
// object.
func small(kind string) bool {
	switch kind {
	case "file", "dir", "certificate", "sysctl", "object", "node", "block", "fact":
		return true
	}
	return false
}

// ended records the end of a change. covered means that the batch's line includes the change, which needs
// no line of its own. text is the batch's line after its last change.
func (f fold) ended(e report.Event) (text string, covered bool) {
	b := f.of[e.ID]
	if b == nil || !isEnd(e.Kind) {
		return "", false
	}
	if e.Kind == report.Done {
		b.done++
		b.hosts[e.ID.Host()] = true
		b.took = max(b.took, e.Took)
	}
	delete(b.open, e.ID)
	if b.left--; b.left == 0 {
		if b.timer != nil {
			b.timer.Stop()
		}
		text = b.text()
	}
	return text, e.Kind == report.Done
}

// isEnd reports whether an event is the last of its change.
func isEnd(k report.Kind) bool {
	switch k {
	case report.Done, report.Failed, report.Cut, report.Skipped, report.Left:
		return true
	}
	return false
}

// rest returns the lines of partly finished batches.
func (f fold) rest() []string {
	var lines []string
	for _, b := range f.of {
		if b.left > 0 && b.done > 0 {
			lines = append(lines, b.text())
			b.done = 0 // the map has a batch once per change; list it only once
		}
	}
	slices.Sort(lines)
	return lines
}

// text returns the progress line of a batch, or "" if none of its changes succeeded.
func (b *batch) text() string {
	if b.done == 0 {
		return ""
	}
	where := ""
	switch {
	case len(b.hosts) > 1:
		where = " on " + listing.Count(len(b.hosts), "host")
	case !b.hosts[plan.ClusterHost]: // ClusterHost stands for resources that are not on a host
		for name := range b.hosts {
			where = " on " + name
		}
	}
	what := past(b.action)
	switch {
	case b.done < b.all:
		what = fmt.Sprintf("%d of %d %s", b.done, b.all, what)
	case !b.one:
		what = fmt.Sprintf("%d %s", b.done, what)
	}
	return fmt.Sprintf("%s  %s%s (%s)", b.name, what, where, b.took.Round(10*time.Millisecond))
}
