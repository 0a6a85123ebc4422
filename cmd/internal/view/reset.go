package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// traces lists the kinds of items that `drover reset` removes from a host, in display order, with the noun to print
// for each. A "note" is a file in which drover records state on the host. "lock" stands for the files that runs
// leave for the cluster lock.
var traces = []struct{ kind, noun string }{
	{"unit", "unit"}, {"component", "component"}, {"file", "file"}, {"data", "data path"},
	{"container", "pod"}, {"mount", "mount"}, {"network", "network trace"}, {"note", "note"}, {"lock", "run trace"},
}

// placeKey has, in the state of a host's reset, a line for each directory that is a link or a mount.
const placeKey = "place"

// Reset prints what `drover reset` would remove: a row for each host, BIG-IP and etcd member. It prints nothing if
// no host was reachable. "bare" in the output means that there is nothing to remove.
func (v View) Reset(p plan.Plan) error {
	var rows, kept, places, others []string
	nodes := map[string]bool{} // names of the Node objects that the plan deletes
	for _, c := range p.Changes {
		if name, isNode := strings.CutPrefix(c.ID.What(), "node:"); isNode && c.Action != plan.NoOp {
			nodes[name] = true
		}
	}
	for _, c := range p.Changes {
		name := c.ID.Host()
		switch kind, _, _ := strings.Cut(c.ID.What(), ":"); kind {
		case "reset":
			// The reset of a host. Before counts drover's items on it by kind; Content lists the directories that
			// stay.
			rows = append(rows, "  "+name+"\t"+traceWords(c.Before, nodes[name]))
			for place := range strings.Lines(c.Before[placeKey]) {
				places = append(places, name+":"+strings.TrimSpace(place))
			}
			for dir := range strings.Lines(c.Content) {
				kept = append(kept, name+":"+strings.TrimSpace(dir))
			}
		case "bgp":
			// The cluster's BGP configuration on a BIG-IP.
			text := "bare: it has no neighbors of this cluster"
			if lines := len(strings.Split(c.Before["to remove"], "\n")); c.Action != plan.NoOp {
				text = listing.Count(lines, "line") + " of BGP configuration"
			}
			others = append(others, "  "+name+"\t"+text)
		case "services":
			// The objects of the cluster's Services on a BIG-IP, which the ID names.
			_, f5, _ := strings.Cut(c.ID.What(), ":")
			others = append(others, "  "+f5+"\t"+c.Before["services"])
		case "etcd-member":
			if row := "  etcd\t" + c.Before["member"]; !slices.Contains(others, row) {
				others = append(others, row)
			}
		}
	}
	if len(rows) == 0 {
		return nil
	}
	var b strings.Builder
	table(&b, slices.Concat([]string{fmt.Sprintf("drover made this for the cluster %q, and a reset removes it:", p.Cluster)}, rows, others))
	if len(places) > 0 {
		fmt.Fprintf(&b, "\nfrom these links and mounts only the cluster's own files go:\n  %s\n", strings.Join(places, "\n  "))
	}
	if len(kept) > 0 {
		fmt.Fprintf(&b, "\nkept, unless --with-backups is given:\n  %s\n", strings.Join(kept, "\n  "))
	}
	if len(p.Pending()) == 0 {
		b.WriteString("nothing to do.")
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// traceWords counts the items to remove from a host, by kind. hasNode means that the plan deletes the host's Node.
func traceWords(found plan.State, hasNode bool) string {
	if len(found) == 0 && hasNode {
		return "bare: nothing of drover's is there, but the cluster still has its Node"
	}
	if len(found) == 0 {
		return "bare: nothing of drover's is there"
	}
	var words []string
	for _, t := range traces {
		if n, err := strconv.Atoi(found[t.kind]); err == nil {
			words = append(words, listing.Count(n, t.noun))
		}
	}
	return strings.Join(words, ", ")
}
