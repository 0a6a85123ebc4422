package view

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/listing"
)

// maxRows is the number of hosts above which only unhealthy ones get a row. It also limits lists of names and
// problems.
const maxRows = 20

// Status prints the result of `drover status`: the health of a cluster.
func (v View) Status(s status.Status, f Format) error {
	if f == JSON {
		return v.json(s)
	}
	var b strings.Builder
	verdict := "all is well"
	if len(s.Problems) > 0 {
		verdict = listing.Count(len(s.Problems), "problem")
	} else if len(s.Unasked) > 0 {
		verdict = "no problem was found, but not all units could be asked"
	}
	fmt.Fprintf(&b, "cluster %s: %s\n", s.Cluster, verdict)
	problems(&b, fixesBelow(s.Problems))
	if len(s.Unasked) > 0 {
		fmt.Fprintf(&b, "\nnot asked\n  %s\n", strings.Join(s.Unasked, "\n  "))
	}
	if s.Standing != "new" { // "new" means that no cluster exists on the hosts yet
		hosts(&b, s)
		components(&b, s.Hosts)
		summaries(&b, s)
	}
	if len(s.Notices) > 0 {
		fmt.Fprintf(&b, "\nnotice: %s\n", strings.Join(s.Notices, "\nnotice: "))
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// table aligns the tab-separated columns of rows.
func table(b *strings.Builder, rows []string) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		fmt.Fprintln(w, strings.TrimRight(r, "\t"))
	}
	_ = w.Flush() // a strings.Builder never fails
}

// hosts writes a row per host; in a large cluster, only for unhealthy hosts.
func hosts(b *strings.Builder, s status.Status) {
	rows := []string{"\nHOST\tROLE\tNODE\tCOMPONENTS\tCERTIFICATES\tBGP"}
	left := 0 // healthy hosts that get no row
	for i, h := range s.Hosts {
		row, well := hostRow(s, i)
		if well && len(s.Hosts) > maxRows {
			left++
			continue
		}
		rows = append(rows, h.Name+"\t"+row)
	}
	if len(rows) > 1 {
		table(b, rows)
	}
	if left > 0 {
		fmt.Fprintf(b, "\n%d of %s well\n", left, listing.Count(len(s.Hosts), "host"))
	}
}

// hostRow returns the columns after the name for host i, and whether the host is healthy.
func hostRow(s status.Status, i int) (row string, well bool) {
	h := s.Hosts[i]
	role := "node"
	if h.Role == inventory.RoleMaster {
		role = "master"
	}
	node := "Ready"
	switch {
	case h.Node.Why == "not known": // the Node could not be read from the API
		node = "not known"
	case h.Node.Why == status.NoNode:
		node = "NOT JOINED"
	case !h.Node.Ready:
		node = "NOT READY"
	}
	if h.Node.Held {
		node += ", HELD"
	}
	if h.Node.Cordoned {
		node += ", cordoned"
	}
	node = strings.Join(append([]string{node}, h.Node.Pressures...), ", ")
	if h.Slow {
		return fmt.Sprintf("%s\t%s\tSLOW\t-\t-", role, node), false
	}
	if h.Unreachable != "" {
		return fmt.Sprintf("%s\t%s\tUNREACHABLE\t-\t-", role, node), false
	}
	up, units := 0, 0
	for _, c := range h.Components {
		if c.Unit == "" { // a program without a systemd unit, such as runc
			continue
		}
		units++
		if c.Works() {
			up++
		}
	}
	active := fmt.Sprintf("%d active", up)
	if up < units {
		active = fmt.Sprintf("%d of %d ACTIVE", up, units)
	}
	sessions, bgpHealthy := hostSessions(s.BGP, h.Name)
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s", role, node, active, soonest(h.Certificates), sessions),
		h.Node.Ready && !h.Node.Held && !h.Hindered() && up == units && bgpHealthy && lasting(h.Certificates)
}

// soonest describes the certificate that expires first, or its defect (Why). certs is sorted by expiry.
func soonest(certs []status.Expiry) string {
	if len(certs) == 0 {
		return "-"
	}
	c := certs[0]
	if c.Why != "" {
		return fmt.Sprintf("%s %s", c.Name, strings.ToUpper(c.Why))
	}
	return fmt.Sprintf("%d days (%s)", c.DaysLeft, c.Name)
}

// lasting reports whether the certificate that expires first has no defect and is not yet due for renewal.
func lasting(certs []status.Expiry) bool {
	return len(certs) == 0 || certs[0].Why == "" && certs[0].EndsIn == ""
}

// hostSessions counts the BGP sessions that a host reports, with BIG-IPs and with other hosts. well means that all
// are established.
func hostSessions(b status.BGPStatus, name string) (text string, well bool) {
	well = true
	up, want := 0, 0
	for _, f5 := range b.BigIPs {
		for _, s := range f5.Sessions {
			if s.Host != name {
				continue
			}
			want++
			if s.AtHost == nil { // the host's end could not be read
				return "not known", false
			}
			well = well && s.Up()
			if s.AtHost.Up() {
				up++
			}
		}
	}
	text = fmt.Sprintf("BIG-IPs %d/%d", up, want)
	for _, m := range b.Mesh {
		if m.Host != name {
			continue
		}
		if m.Why != "" {
			return "not known", false
		}
		well = well && m.Up == m.Want
		text += fmt.Sprintf(", hosts %d/%d", m.Up, m.Want)
	}
	return text, well
}

// components writes a table with a row for each component and version.
func components(b *strings.Builder, hosts []status.HostStatus) {
	type kind struct{ name, version string }
	all, up := map[kind]int{}, map[kind]int{}
	units := map[string]bool{}
	var order []kind
	for _, h := range hosts {
		for _, c := range h.Components {
			k := kind{c.Name, c.Version}
			if all[k] == 0 {
				order = append(order, k)
			}
			all[k]++
			if c.Unit != "" {
				units[c.Name] = true
			}
			if c.Works() {
				up[k]++
			}
		}
	}
	if len(order) == 0 {
		return
	}
	slices.SortFunc(order, func(a, b kind) int {
		return strings.Compare(a.name+" "+a.version, b.name+" "+b.version)
	})
	rows := []string{"\nCOMPONENT\tVERSION\tHOSTS\tSTATE"}
	for _, k := range order {
		version, state := k.version, "-"
		if version == "" {
			version = "-"
		}
		if units[k.name] {
			state = "active"
			if up[k] < all[k] {
				state = fmt.Sprintf("%d of %d ACTIVE", up[k], all[k])
			}
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%s", k.name, version, all[k], state))
	}
	table(b, rows)
}

// summaries writes the cluster-wide lines: API, etcd, BIG-IPs, certificates and inventory.
func summaries(b *strings.Builder, s status.Status) {
	rows := []string{"\nAPI\t" + brief(s.API.Text)}
	if s.Etcd.Quorum == "" {
		rows = append(rows, "etcd\t"+brief(s.Etcd.Text))
	} else {
		text := s.Etcd.Quorum
		if s.Etcd.Leader != "" {
			text += "; " + s.Etcd.Leader + " leads"
		}
		var size int64
		for _, m := range s.Etcd.Members {
			size = max(size, m.DBBytes)
		}
		if size > 0 {
			text += fmt.Sprintf("; %.1f MiB", float64(size)/(1<<20))
		}
		rows = append(rows, "etcd\t"+text)
		if s.Etcd.Agreement != "" {
			rows = append(rows, "etcd data\t"+brief(s.Etcd.Agreement))
		}
	}
	rows = append(rows, "snapshot\t"+snapshotSummary(s.Etcd.Snapshot))
	for _, f5 := range s.BGP.BigIPs {
		rows = append(rows, f5.Name+"\t"+bigIPSummary(f5))
	}
	rows = append(rows, "certificates\t"+certificateSummary(s))
	requests := 0
	for _, h := range s.Hosts {
		requests += h.Node.CertificateRequests
	}
	if requests > 0 {
		rows = append(rows, "kubelets\t"+listing.Count(requests, "certificate request")+" not issued")
	}
	if len(s.Strangers) > 0 { // Nodes that the inventory does not list
		rows = append(rows, "strangers\t"+listed(s.Strangers))
	}
	rows = append(rows, "inventory\t"+differences(s.Inventory))
	table(b, rows)
}

// snapshotSummary says how old the newest snapshot of etcd is, and where. s may be nil.
func snapshotSummary(s *status.EtcdSnapshot) string {
	if s == nil {
		return "none was seen"
	}
	age := listing.Count(int(s.AgeSeconds/60), "minute")
	if s.AgeSeconds >= 2*60*60 {
		age = listing.Count(int(s.AgeSeconds/60/60), "hour")
	}
	return fmt.Sprintf("%s old: %s:%s", age, s.Host, s.Path)
}

// certificateSummary names the host certificate and the CA that expire first.
func certificateSummary(s status.Status) string {
	text := "none was seen"
	var first status.Expiry
	var where string
	for _, h := range s.Hosts {
		for _, c := range h.Certificates {
			if c.Why == "" && (where == "" || c.NotAfter.Before(first.NotAfter)) {
				first, where = c, h.Name
			}
		}
	}
	if first.DaysLeft < 0 {
		text = fmt.Sprintf("the first to end is %s on %s, which expired on %s", first.Name, where, first.NotAfter.Format(time.DateOnly))
	} else if where != "" {
		text = fmt.Sprintf("the first to end is %s on %s, in %d days", first.Name, where, first.DaysLeft)
	}
	if len(s.Authorities) > 0 {
		ca := slices.MinFunc(s.Authorities, func(a, b status.Expiry) int { return a.NotAfter.Compare(b.NotAfter) })
		text += fmt.Sprintf("; of the authorities, %s, in %d days", ca.Name, ca.DaysLeft)
	}
	return text
}

// differences summarizes how the cluster differs from the inventory. Things counts all resources, Pending has those
// that need a change, and Unseen counts those that could not be observed. Why is set if the comparison failed.
func differences(d status.Differences) string {
	switch {
	case d.Why != "":
		return "what differs from it is not known"
	case len(d.Pending)+d.Unseen == 0:
		return fmt.Sprintf("%d resources match", d.Things)
	}
	byAction := map[string]int{}
	for _, p := range d.Pending {
		byAction[string(p.Action)]++
	}
	var words []string
	for _, a := range []string{"create", "update", "restart", "delete"} {
		if byAction[a] > 0 {
			words = append(words, fmt.Sprintf("%d to %s", byAction[a], a))
		}
	}
	if d.Unseen > 0 {
		words = append(words, fmt.Sprintf("%d that cannot be seen", d.Unseen))
	}
	return fmt.Sprintf("%s; %d of %d resources match", strings.Join(words, ", "), d.Things-len(d.Pending)-d.Unseen, d.Things)
}

// fixesBelow moves the fix of each problem to a line of its own.
func fixesBelow(problems []string) []string {
	out := slices.Clone(problems)
	for n, p := range out {
		if message, fix, found := diag.FixInline.Cut(p); found {
			out[n] = message + "\n" + diag.FixLabel + fix
		}
	}
	return out
}

// problems lists the problems, up to a limit.
func problems(b *strings.Builder, list []string) {
	if len(list) == 0 {
		return
	}
	fmt.Fprintln(b, "\nnot well")
	text := strings.Join(listing.FirstFunc(list, 2*maxRows, func(p string) string { return strings.ReplaceAll(p, "\n", "\n    ") }), "\n  ")
	if len(list) > 2*maxRows {
		text += " (-o json has them all)"
	}
	fmt.Fprintln(b, "  "+text)
}

// brief returns the first line of text, with an ellipsis if there are more.
func brief(text string) string {
	line, _, more := strings.Cut(text, "\n")
	if more {
		line += " …"
	}
	return line
}

// listed joins names for display, and shortens a list of more than maxRows.
func listed(names []string) string { return listing.Short(names, maxRows) }
