package preflight

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// Whether hosts reach each other.

// Outcome is how an attempt at a link ended.
type Outcome string

// The outcomes of an attempt. Any other is what the host's own system said.
const (
	Connected Outcome = "connected"
	Refused   Outcome = "connection refused"
	TimedOut  Outcome = "no answer"
	NoRoute   Outcome = "no route to host"
)

// Attempt is a link that was tried.
type Attempt struct {
	Link
	Outcome Outcome
}

// Reach is what became of the links.
type Reach struct {
	Attempts []Attempt
	// CannotConnect are hosts that could not be asked to connect, Deaf those where nothing
	// could be made to listen; and why.
	CannotConnect, CannotListen map[string]string
	// NoForwarding are hosts whose sshd forwards no connections.
	NoForwarding map[string]bool
}

// portUnreachable tells of links that do not come about: of those to a port on a
// host once, whoever they are from. Waivers go by that host, or by the one that does
// not reach a BIG-IP.
func portUnreachable(r round) diag.Problems {
	type end struct {
		host, bigIP string
		at          netip.AddrPort
		outcome     Outcome
	}
	from := map[end][]Attempt{}
	var ends []end
	for _, a := range r.Reach.Attempts {
		far := a.Listener == Peer || a.Listener == Signed
		if a.Outcome == Connected || far && a.Outcome == Refused {
			continue
		}
		e := end{host: a.To, at: a.At, outcome: a.Outcome}
		if far {
			e.host, e.bigIP = a.From, a.To
		}
		if from[e] == nil {
			ends = append(ends, e)
		}
		from[e] = append(from[e], a)
	}
	var all diag.Problems
	for _, e := range ends {
		if e.bigIP != "" {
			all = append(all, farPort(from[e][0]))
		} else {
			all = append(all, hostPort(from[e]))
		}
	}
	for _, s := range r.hosts {
		if s.Role == inventory.RoleMaster && r.Reach.NoForwarding[s.Name] {
			all = append(all, diag.Problem{
				Host: s.Name, Measured: "AllowTcpForwarding no", Wanted: "AllowTcpForwarding local",
				Summary: "its sshd forwards no connections, and drover reaches a master's API server and etcd by one",
				Fix:     "write `AllowTcpForwarding local` into its sshd_config, at least for the user that drover logs in as, and reload sshd",
			})
		}
	}
	all = append(all, blind(r.Reach.CannotConnect, "sshd's AllowTcpForwarding", "which ports it reaches on others could not be looked at")...)
	return append(all, blind(r.Reach.CannotListen, "a port to listen on", "whether others reach its ports could not be looked at")...)
}

// hostPort is a port of a host's that these do not reach.
func hostPort(from []Attempt) diag.Problem {
	a := from[0]
	var names []string
	for _, f := range from {
		names = append(names, f.From)
	}
	p := diag.Problem{
		Host: a.To, Severity: severity(a), Measured: fmt.Sprintf("%s: from %s", a.Outcome, listed(names)), Wanted: "a connection to " + a.At.String(),
		Summary: fmt.Sprintf("there is no connection to its port %d (%s) from %s: %s", a.At.Port(), a.For, listed(names), a.Outcome),
		Fix:     "let TCP to " + a.At.String() + " through from there: " + cause(a),
	}
	if a.Outcome == Refused && a.Listener == Unknown {
		p.Severity = diag.Warning
		p.Summary += ", so nobody listens there, or a firewall rejects it"
	}
	return p
}

// farPort is a BIG-IP that a host does not reach.
func farPort(a Attempt) diag.Problem {
	if a.Listener == Signed && a.Outcome == TimedOut {
		return diag.Problem{
			Host: a.From, Severity: diag.Warning, Measured: string(a.Outcome), Wanted: "an answer from " + a.At.String(),
			Summary: fmt.Sprintf("whether it reaches %s for BGP, at %s, cannot be told: there is no answer, and a BIG-IP with a BGP password gives none to a neighbor's connection without it", a.To, a.At),
			Fix:     fmt.Sprintf("nothing, if %s already has the neighbor %s (`imish -e 'show ip bgp summary'`). Else check peer_address, and the port lockdown of that self IP", a.To, a.From),
		}
	}
	return diag.Problem{
		Host: a.From, Severity: severity(a), Measured: string(a.Outcome), Wanted: "an answer from " + a.At.String(),
		Summary: fmt.Sprintf("it does not reach %s for BGP, at %s: %s", a.To, a.At, a.Outcome),
		Fix:     fmt.Sprintf("check peer_address, and that the port lockdown of that self IP allows TCP %d; then %s", a.At.Port(), cause(a)),
	}
}

func severity(a Attempt) diag.Severity {
	if a.Required {
		return diag.Error
	}
	return diag.Warning
}

// cause is where to look for why a link does not come about.
func cause(a Attempt) string {
	switch a.Outcome {
	case TimedOut:
		return fmt.Sprintf("a firewall of either (`nft list ruleset | grep %d`), or one between them, drops it", a.At.Port())
	case Refused:
		return fmt.Sprintf("a firewall of either (`nft list ruleset | grep %d`), or one between them, rejects it", a.At.Port())
	}
	return fmt.Sprintf("look at `ip route get %s` on %s, and for a firewall that rejects it", a.At.Addr(), a.From)
}

// mostListed is how many hosts are named at most.
const mostListed = 5

func listed(names []string) string { return listing.Short(names, mostListed) }

// blind tells of hosts where it could not be looked.
func blind(why map[string]string, wanted, text string) diag.Problems {
	var all diag.Problems
	for _, name := range slices.Sorted(maps.Keys(why)) {
		all = append(all, diag.Problem{
			Host: name, Severity: diag.Warning, Measured: why[name], Wanted: wanted,
			Summary: text + ": " + why[name],
			Fix:     "make that possible, or make sure by hand that the firewalls let the cluster's ports through",
		})
	}
	return all
}
