package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/listing"
)

// BGP prints the result of `drover bgp status`. It shows each BGP session between a host and a BIG-IP as both ends
// report it, and counts the sessions between hosts.
func (v View) BGP(s status.BGPStatus, f Format) error {
	if f == JSON {
		return v.json(s)
	}
	var b strings.Builder
	for _, f5 := range s.BigIPs {
		fmt.Fprintf(&b, "%s  %s  AS %d: %s\n", f5.Name, f5.Address, f5.AS, bigIPSummary(f5))
		rows := []string{"  HOST\tTHE HOST SEES\tTHE BIG-IP SEES"}
		for _, session := range f5.Sessions {
			rows = append(rows, fmt.Sprintf("  %s\t%s\t%s", session.Host, hostEnd(session), bigIPEnd(f5, session)))
		}
		table(&b, rows)
		down := false
		for _, finding := range f5.Findings {
			fmt.Fprintf(&b, "  ! %s\n", strings.TrimPrefix(finding.Host+": "+finding.Text, ": "))
			down = down || finding.Kind == "session-down"
		}
		if down {
			b.WriteString("    " + diag.FixLabel + "see whether Calico runs there, and whether a firewall drops TCP port 179\n")
		}
		b.WriteString("\n")
	}
	meshLines(&b, s.Mesh)
	if len(s.Others) > 0 { // sessions with peers that are not in the inventory
		rows := []string{"\nsessions with others, not judged:"}
		for _, o := range s.Others {
			rows = append(rows, fmt.Sprintf("  %s\t%s\t%s", o.Host, o.Peer, oneEnd(&o.BGPEnd, "since")))
		}
		table(&b, rows)
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// meshLines counts the established sessions between hosts; each session counts once at each end. It then lists the
// hosts that have a session down, or that could not be read (Why has the reason).
func meshLines(b *strings.Builder, mesh []status.MeshStatus) {
	up, want := 0, 0
	var bad []string
	for _, m := range mesh {
		up, want = up+m.Up, want+m.Want
		switch {
		case m.Why != "":
			bad = append(bad, fmt.Sprintf("  ! %s: not known: %s", m.Host, brief(m.Why)))
		case len(m.Down) > 0:
			bad = append(bad, fmt.Sprintf("  ! %s: %s", m.Host, listed(m.Down)))
		}
	}
	fmt.Fprintf(b, "among the hosts: %d of %d ends established\n", up, want)
	for _, line := range bad {
		fmt.Fprintln(b, line)
	}
}

// bigIPSummary describes the sessions of a BIG-IP in one line. Verified means that drover read the BIG-IP's own
// state. Otherwise only the hosts' side is known, and Why has the reason. Findings are the problems that were
// found.
func bigIPSummary(f5 status.BigIPStatus) string {
	up := 0
	for _, s := range f5.Sessions {
		if s.Up() {
			up++
		}
	}
	text := fmt.Sprintf("%d of %d sessions established", up, len(f5.Sessions))
	switch {
	case f5.Verified && len(f5.Findings) == 0:
		return text + " at both ends, routes as wanted"
	case f5.Verified:
		return text + " at both ends, " + listing.Count(len(f5.Findings), "finding")
	case f5.Manage == inventory.ManageManual:
		return text + " at the hosts' end; its own is unverified: it is managed by hand"
	}
	return text + " at the hosts' end; its own is unverified: " + brief(f5.Why)
}

// hostEnd formats a session as the host reports it. AtHost is nil if the host could not be read.
func hostEnd(s status.BGPSession) string {
	if s.AtHost == nil {
		return "not known: " + brief(s.Why)
	}
	return oneEnd(s.AtHost, "since")
}

// bigIPEnd formats a session as the BIG-IP reports it.
func bigIPEnd(f5 status.BigIPStatus, s status.BGPSession) string {
	if !f5.Verified || s.AtBigIP == nil {
		return "unverified"
	}
	return oneEnd(s.AtBigIP, "for")
}

// oneEnd formats one end of a session. word precedes the time: "since" for hosts, which report a start time, and
// "for" for BIG-IPs, which report a duration.
func oneEnd(e *status.BGPEnd, word string) string {
	if e.Up() {
		prefixes := "prefixes"
		if e.Prefixes == 1 {
			prefixes = "prefix"
		}
		return fmt.Sprintf("%s %s %s, %d %s", e.State, word, e.Since, e.Prefixes, prefixes)
	}
	return strings.TrimSuffix(strings.ToUpper(e.State)+", "+e.Reason, ", ")
}
