package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// These limits keep the output of `drover check` on one screen. At most maxCheckLines lines precede the summary. At
// most maxCheckUnreachable unreachable hosts get a line of their own. A line is cut after maxReasonLength runes.
const (
	maxCheckLines       = 18
	maxCheckUnreachable = 6
	maxReasonLength     = 240
)

// Check shows how a cluster differs from its inventory and what could not be checked, the most important
// first. For a cluster that matches, it only mentions a pending upgrade, hosts that are left out, and warnings.
func (v View) Check(r provision.CheckReport) error {
	// Another drover run with the same inventory holds the lock, so differences may be its unfinished work.
	if r.Run != nil && r.Same {
		return v.Line(fmt.Sprintf("%s: not verified, as %s", r.Cluster, v.active(*r.Run)))
	}
	var lines []string
	for _, why := range r.Unseen { // parts of the cluster that could not be observed
		lines = append(lines, "not known: "+why)
	}
	lines = append(lines, unreachableLines(r.Unreachable)...)
	for _, why := range listing.First(r.LeftOut, maxCheckUnreachable) {
		lines = append(lines, "left out: "+why)
	}
	lines = append(lines, r.Faults...)
	lines = append(lines, differing(r.Plan, r.Outlooks(), r.Fixes)...)
	for _, text := range r.Warnings {
		lines = append(lines, "warning: "+text)
	}
	// Waiting has the lines about pending upgrades, which are always shown.
	lines = listing.First(lines, maxCheckLines-len(r.Waiting))
	if pending, all := len(r.Plan.Pending()), len(r.Plan.Changes); pending+len(r.Unreachable)+len(r.Unseen) > 0 {
		last := fmt.Sprintf("%s: %d of %d resources differ from the inventory", r.Cluster, pending, all)
		if n := len(r.Unreachable); n > 0 {
			last += fmt.Sprintf("; %s could not be probed", listing.Count(n, "host"))
		}
		lines = append(lines, last+"; `drover plan --full` shows all")
	}
	lines = append(lines, r.Waiting...)
	if r.Run != nil {
		lines = append(lines, fmt.Sprintf("%s: this may change, as %s, of another inventory", r.Cluster, v.active(*r.Run)))
	}
	for _, l := range lines {
		if err := v.Line(shortened(v.inline(l))); err != nil {
			return err
		}
	}
	return nil
}

// active describes the run that holds the cluster lock, on one line.
func (v View) active(e provision.LockEntry) string {
	return v.inline(fmt.Sprintf("run %s is active: %s (pid %d) runs %q since %s", e.Run, e.Owner, e.PID, e.Reason, e.Since.UTC().Format("2006-01-02T15:04:05Z")))
}

// unreachableLines returns a line for each of the first unreachable hosts, and one line for all others.
func unreachableLines(away map[string]error) (lines []string) {
	names := slices.Sorted(maps.Keys(away))
	for i, name := range names {
		if i == maxCheckUnreachable {
			return append(lines, fmt.Sprintf("%s could not be probed: %s", listing.Count(len(names)-i, "more host"), listed(names[i:])))
		}
		lines = append(lines, fmt.Sprintf("%s could not be probed: %v", name, away[name]))
	}
	return lines
}

// differing returns a line per pending change, with its fix. Equal changes on several hosts share a line. Resources
// that cannot be observed now (plan.Look) are only counted.
func differing(p plan.Plan, outlooks, fixes map[plan.ID]string) []string {
	type same struct {
		rank  int
		text  string
		hosts []string
	}
	var all []*same
	index := map[string]*same{}
	unseen := 0
	for _, c := range p.Pending() {
		if c.Action == plan.Look {
			unseen++
			continue
		}
		text := fmt.Sprintf("%s %s", marks[c.Action], c.ID.What())
		if c.Action != plan.Create {
			text += ": " + c.Reason
		}
		if outlook := outlooks[c.ID]; outlook != "" {
			text += "; " + outlook
		}
		if text = withoutDigests(text); !c.Condition { // apply only waits for a condition; other lines have its cause
			text = diag.FixInline.Join(text, cmp.Or(fixes[c.ID], "`drover apply`"))
		}
		one := index[text]
		if one == nil {
			one = &same{rank: rank(c), text: text}
			index[text] = one
			all = append(all, one)
		}
		one.hosts = append(one.hosts, c.ID.Host())
	}
	slices.SortStableFunc(all, func(a, b *same) int { return a.rank - b.rank })
	lines := make([]string, len(all))
	for i, one := range all {
		lines[i] = fmt.Sprintf("%s: %s", listing.Short(one.hosts, maxNamedHosts), one.text)
	}
	if unseen > 0 {
		lines = append(lines, fmt.Sprintf("%s of the cluster cannot be seen now", listing.Count(unseen, "resource")))
	}
	return lines
}

// rank orders differences by importance, the most important first: existing systemd units, rules, readiness conditions
// and BGP; then other deletions; then other updates; then all creations.
func rank(c plan.Change) int {
	kind, _, _ := strings.Cut(c.ID.What(), ":")
	switch {
	case c.Action != plan.Create && slices.Contains([]string{"unit", "rules", "ready", "bgp"}, kind):
		return 0
	case c.Action == plan.Delete:
		return 1
	case c.Action != plan.Create:
		return 2
	}
	return 3
}

// shortened cuts text after maxReasonLength runes. A fix stays whole: half a command is worse than none.
func shortened(text string) string {
	if strings.HasPrefix(strings.TrimSpace(text), diag.FixLabel) || strings.HasPrefix(text, "warning: ") {
		return text
	}
	message, _, _ := diag.FixInline.Cut(text)
	return listing.Cut(message, maxReasonLength) + text[len(message):]
}
