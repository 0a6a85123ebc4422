package preflight

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/listing"
)

// This file evaluates the connectivity tests.

// Outcome is the result of a connection attempt.
type Outcome string

// The common outcomes. Any other value is an error message from the host.
const (
	Connected Outcome = "connected"
	Refused   Outcome = "connection refused"
	TimedOut  Outcome = "no answer"
	NoRoute   Outcome = "no route to host"
)

// Attempt is a tested link, a TCP connection that a host needs to another host or a BIG-IP, with its outcome.
type Attempt struct {
	Link
	Outcome Outcome
}

// Reach holds the results of the connectivity tests.
type Reach struct {
	Attempts []Attempt
	// CannotConnect and CannotListen map hosts to the reason why they could not open test connections or start a temporary listener.
	CannotConnect, CannotListen map[string]string
	// NoForwarding holds the hosts whose sshd forbids TCP forwarding.
	NoForwarding map[string]bool
}

// portUnreachable reports failed links, once per destination port and outcome. The problem is attributed to the
// destination host, or to the source host if the destination is a BIG-IP. That is the host for which the inventory can
// waive it.
func portUnreachable(r checkInput) diag.Problems {
	type end struct {
		host, bigIP string
		at          netip.AddrPort
		outcome     Outcome
		known       bool
	}
	from := map[end][]Attempt{}
	var ends []end
	for _, a := range r.Reach.Attempts {
		// Peer and Signed are BIG-IPs without and with a BGP password. A BIG-IP may refuse a host that is not its BGP
		// neighbor yet, so a refusal is no sign of a network problem.
		toBigIP := a.Listener == Peer || a.Listener == Signed
		if a.Outcome == Connected || toBigIP && a.Outcome == Refused {
			continue
		}
		e := end{host: a.To, at: a.At, outcome: a.Outcome, known: a.Listener == KnowsSource}
		if toBigIP {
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
			all = append(all, bigIPProblem(from[e][0]))
		} else {
			all = append(all, r.hostPortProblem(from[e]))
		}
	}
	for _, s := range r.hosts {
		if s.Role == inventory.RoleMaster && r.Reach.NoForwarding[s.Name] {
			all = append(all, diag.Problem{
				Host: s.Name, Measured: "AllowTcpForwarding no", Wanted: "AllowTcpForwarding local",
				Summary: "its sshd forbids TCP forwarding, which drover needs to reach a master's API server and etcd",
				Fix:     "write `AllowTcpForwarding local` into its sshd_config, at least for the user that drover logs in as, and reload sshd",
			})
		}
	}
	all = append(all, untested(r.Reach.CannotConnect, "a tunnel through its sshd", "its connections to other hosts could not be tested")...)
	return append(all, untested(r.Reach.CannotListen, "a port to listen on", "connections to its ports could not be tested")...)
}

// hostPortProblem returns the problem for failed attempts to reach one port of a host.
func (r checkInput) hostPortProblem(from []Attempt) diag.Problem {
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
	if fix := r.openPorts(from); fix != "" {
		p.Fix = fix
	}
	if a.Outcome == Refused && a.Listener == Unknown { // the port may just not be open yet
		p.Severity = diag.Warning
		p.Summary += ", so nothing listens there, or a firewall rejects it"
	}
	if a.Listener == KnowsSource {
		p.Severity = diag.Warning
		p.Summary += ", which proves nothing: Calico there has them as peers already, and ignores connections without the BGP password"
		p.Fix = "nothing, unless the sessions stay down; then " + p.Fix
	}
	return p
}

// openPorts returns the fix for failed attempts at one port if firewalld or ufw there has it closed, and otherwise "".
// It opens all ports that the host needs: some are not tested until another host joins. A port that the operator has
// limited to some sources stays limited.
func (r checkInput) openPorts(failed []Attempt) string {
	a := failed[0]
	from, _ := r.Cluster.Host(a.From)
	to, _ := r.Cluster.Host(a.To)
	s := subject{to, r.Facts[a.To]}
	link, _ := s.ownInterface()
	firewall, manager := s.facts.Firewall, s.facts.Foreign.Manager
	zone := firewall.Zone(from.Address, link.Name)
	switch closes, limited := firewall.Closes(zone, a.At.Port(), from.Address); {
	case manager == "" || !closes:
		return ""
	case limited:
		var addresses []string
		for _, f := range failed {
			h, _ := r.Cluster.Host(f.From)
			addresses = append(addresses, h.Address.String())
		}
		return fmt.Sprintf("%s there has this port open only to other addresses: %s", manager, manager.AllowPortFrom(zone, a.At.Port(), addresses))
	}
	var closed []string
	for _, p := range ports(r.Cluster, s) {
		if closes, limited := firewall.Closes(zone, p.number, from.Address); closes && !limited && p.at != loopback && p.number != manifests.ProxyHealthPort {
			closed = append(closed, fmt.Sprint(p.number))
		}
	}
	return fmt.Sprintf("%s there has the cluster's ports closed: %s", manager, manager.AllowPorts(zone, closed))
}

// bigIPProblem returns the problem for a host that cannot reach a BIG-IP.
func bigIPProblem(a Attempt) diag.Problem {
	if a.Listener == Signed && a.Outcome == TimedOut {
		return diag.Problem{
			Host: a.From, Severity: diag.Warning, Measured: string(a.Outcome), Wanted: "an answer from " + a.At.String(),
			Summary: fmt.Sprintf("cannot test whether it reaches %s for BGP, at %s: there is no answer, but a BIG-IP with a BGP password ignores unsigned connections from its neighbors", a.To, a.At),
			Fix:     fmt.Sprintf("nothing, if %s already has the neighbor %s (`imish -e 'show ip bgp summary'`). Else check peer_address, and the port lockdown of that self IP", a.To, a.From),
		}
	}
	return diag.Problem{
		Host: a.From, Severity: severity(a), Measured: string(a.Outcome), Wanted: "an answer from " + a.At.String(),
		Summary: fmt.Sprintf("it does not reach %s for BGP, at %s: %s", a.To, a.At, a.Outcome),
		Fix:     fmt.Sprintf("check peer_address, and that the port lockdown of that self IP allows TCP %d; then %s", a.At.Port(), cause(a)),
	}
}

// severity returns Error if the cluster cannot start without the link, and otherwise Warning.
func severity(a Attempt) diag.Severity {
	if a.Required {
		return diag.Error
	}
	return diag.Warning
}

// cause suggests why a connection failed.
func cause(a Attempt) string {
	switch a.Outcome {
	case TimedOut:
		return fmt.Sprintf("a firewall of either (`nft list ruleset | grep %d`), or one between them, drops it", a.At.Port())
	case Refused:
		return fmt.Sprintf("a firewall of either (`nft list ruleset | grep %d`), or one between them, rejects it", a.At.Port())
	case NoRoute:
		return fmt.Sprintf("look at `ip route get %s` on %s, and for a firewall that rejects it", a.At.Addr(), a.From)
	}
	return "the log of sshd on " + a.From + " may say why it could not connect"
}

// maxListed is the maximum number of names in a message.
const maxListed = 5

func listed(names []string) string { return listing.Short(names, maxListed) }

// untested returns a warning for each host that could not be tested.
func untested(why map[string]string, wanted, text string) diag.Problems {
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
