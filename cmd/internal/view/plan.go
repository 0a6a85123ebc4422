package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// marks maps each action to its symbol in a printed plan. plan.Look is the action for a resource that cannot be
// observed yet.
var marks = map[plan.Action]string{
	plan.Create: "+", plan.Update: "~", plan.Restart: "!", plan.Delete: "-", plan.Look: "?",
}

// Plan prints a plan, host by host. p.Changes has an entry for every resource, such as a file or a systemd unit;
// the pending ones are those that need an action. Instructions for manually configured BIG-IPs (p.ByHand) come
// last.
func (v View) Plan(p plan.Plan, format Format) error {
	if format == JSON {
		text, err := p.Encode()
		if err == nil {
			_, err = v.Out.Write(text)
		}
		return err
	}
	pending := p.Pending()
	if len(pending) == 0 {
		but := ""
		if len(p.LeftOut) > 0 {
			but = " for these. Left out, and not known to match: " + listed(p.LeftOut)
		}
		return v.Line(fmt.Sprintf("%s: %d resources match the inventory; nothing to do%s.", p.Cluster, len(p.Changes), but) + byHand(p.ByHand))
	}
	hosts := hostsOf(p.Changes)
	text := removalsLast(pending, func(b *strings.Builder, changes []plan.Change) {
		for _, group := range groupHosts(byHost(changes), hosts) {
			b.WriteString(listing.Short(group.hosts, maxNamedHosts) + "\n" + group.text + "\n")
		}
	})
	return v.Line(text + "\n" + summary(pending, len(p.Changes)) + byHand(p.ByHand))
}

// removalsLast renders changes with the deletions in a section of their own, where they are not overlooked.
func removalsLast(pending []plan.Change, render func(*strings.Builder, []plan.Change)) string {
	var removals, others []plan.Change
	for _, c := range pending {
		if c.Action == plan.Delete {
			removals = append(removals, c)
		} else {
			others = append(others, c)
		}
	}
	var b strings.Builder
	render(&b, others)
	if len(removals) > 0 {
		b.WriteString("\nTo be removed:\n")
		render(&b, removals)
	}
	return strings.TrimPrefix(b.String(), "\n")
}

// detailsText returns the lines to append to the line of a change: the diff of a file, what the change
// disrupts, and where a reset really deletes.
func detailsText(c plan.Change) string {
	const indent = "\n      "
	if places := c.Before[placeKey]; places != "" {
		return indent + strings.ReplaceAll(places, "\n", indent)
	}
	d := c.Details
	if d == nil {
		return ""
	}
	text := ""
	if len(d.Diff) > 0 {
		text = indent + strings.Join(d.Diff, indent)
	}
	if d.Interrupts != "" {
		text += indent + "interrupts: " + plan.Printable(d.Interrupts)
	}
	return text
}

// maxNamedHosts is how many hosts of a group are named.
const maxNamedHosts = 3

// maxUngroupedHosts is the number of hosts up to which a plan lists each host separately.
const maxUngroupedHosts = 20

// hostGroup is a group of hosts whose changes render to the same text.
type hostGroup struct {
	hosts []string
	text  string
}

// groupHosts renders the changes of each host. With more than maxUngroupedHosts, hosts with equal changes are
// grouped, ignoring the digests in reasons. groups has the changes of each host, and hosts the names of all hosts
// in the plan.
func groupHosts(groups [][]plan.Change, hosts map[string]bool) []hostGroup {
	var out []hostGroup
	index := map[string]int{}
	for _, group := range groups {
		text := strings.Join(lines(group, hosts, len(groups) > maxUngroupedHosts), "\n")
		host := group[0].ID.Host()
		if len(groups) <= maxUngroupedHosts {
			out = append(out, hostGroup{[]string{host}, text})
			continue
		}
		i, ok := index[text]
		if !ok {
			i = len(out)
			index[text] = i
			out = append(out, hostGroup{text: text})
		}
		out[i].hosts = append(out[i].hosts, host)
	}
	return out
}

// lines renders the changes of one host. In a large cluster, resources that exist once per host, such as
// Nodes, share a line.
func lines(changes []plan.Change, hosts map[string]bool, hideDigests bool) []string {
	type like struct{ mark, kind, reason string }
	var out []string
	// For each shared line: its index in out, and the names that it lists.
	at, same := map[like]int{}, map[like][]string{}
	unseen := 0
	for _, c := range changes {
		if c.Action == plan.Look {
			unseen++
			continue
		}
		kind, name, _ := strings.Cut(c.ID.What(), ":")
		l := like{marks[c.Action], kind, ""}
		if c.Action != plan.Create { // the reason would only be "absent"
			l.reason = ": " + c.Reason
		}
		if hideDigests {
			l.reason = withoutDigests(l.reason)
		}
		l.reason += detailsText(c)
		n := len(out)
		if hosts[name] && len(hosts) > maxUngroupedHosts { // the resource is named after a host
			if len(same[l]) > 0 {
				n = at[l]
			}
			at[l], same[l] = n, append(same[l], name)
			name = listing.Short(same[l], maxNamedHosts)
		}
		line := fmt.Sprintf("  %s %s:%s%s", l.mark, kind, name, l.reason)
		if n < len(out) {
			out[n] = line
		} else {
			out = append(out, line)
		}
	}
	if unseen > 0 {
		out = append(out, fmt.Sprintf("  %s %s: cannot be seen now, and may be as wanted", marks[plan.Look], listing.Count(unseen, "resource")))
	}
	return out
}

// withoutDigests replaces each SHA-256 digest with an ellipsis, so that texts that differ only in digests are
// equal.
func withoutDigests(text string) string {
	parts := strings.Split(text, "sha256:")
	for i, p := range parts[1:] {
		parts[i+1] = strings.TrimLeft(p, "0123456789abcdef")
	}
	return strings.Join(parts, "sha256:…")
}

// hostsOf returns the set of hosts that the changes concern.
func hostsOf(changes []plan.Change) map[string]bool {
	hosts := map[string]bool{}
	for _, c := range changes {
		hosts[c.ID.Host()] = true
	}
	return hosts
}

// byHost groups changes by host, in the order in which each is first met.
func byHost(changes []plan.Change) [][]plan.Change {
	var groups [][]plan.Change
	index := map[string]int{}
	for _, c := range changes {
		i, ok := index[c.ID.Host()]
		if !ok {
			i = len(groups)
			index[c.ID.Host()] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], c)
	}
	return groups
}

// summary returns the line that counts the pending changes by action. all is the number of resources in the plan.
func summary(pending []plan.Change, all int) string {
	count := map[plan.Action]int{}
	for _, c := range pending {
		count[c.Action]++
	}
	var words []string
	for _, a := range []plan.Action{plan.Create, plan.Update, plan.Restart, plan.Delete} {
		if count[a] > 0 {
			words = append(words, fmt.Sprintf("%d to %s", count[a], a))
		}
	}
	if n := count[plan.Look]; n > 0 {
		words = append(words, fmt.Sprintf("%d that cannot be seen now", n))
	}
	return fmt.Sprintf("%s; %d of %d resources match the inventory.", strings.Join(words, ", "), all-len(pending), all)
}

// past returns the past participle of an action, for progress lines.
func past(a plan.Action) string {
	switch a {
	case plan.Create:
		return "created"
	case plan.Update:
		return "updated"
	case plan.Restart:
		return "restarted"
	case plan.Delete:
		return "deleted"
	case plan.Look:
		return "checked"
	case plan.NoOp:
	}
	return string(a)
}
