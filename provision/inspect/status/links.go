package status

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/wait"
)

// link is a connection that a host needs to a master.
type link struct {
	from string
	to   inventory.Host
	port uint16
	// refused means that the connection was turned down, as it also is if nothing listens.
	refused bool
}

// links returns the connections to try: between etcd's members, and from each host to the running API servers. With an
// API endpoint, hosts do not connect to the masters directly.
func (o *Observation) links() (all []link) {
	is := func(h inventory.Host, unit string, states ...string) bool {
		return o.Source.Fleet.Connected(h.Name) && o.Unreachable[h.Name] == nil && slices.Contains(states, o.State.Probes[h.Name].Units[unit].Active)
	}
	member := func(h inventory.Host) bool { return is(h, manifests.EtcdUnit, "active", "activating") } // it starts until it has a quorum
	for _, h := range o.Cluster.Hosts() {
		for _, m := range o.Cluster.KubeMasters {
			if h.Role == inventory.RoleMaster && h.Name != m.Name && member(h) && member(m) {
				all = append(all, link{from: h.Name, to: m, port: manifests.EtcdPeerPort})
			}
			if o.Cluster.API.Endpoint == "" && is(h, manifests.KubeletUnit, "active") && is(m, manifests.APIServerUnit, "active") {
				all = append(all, link{from: h.Name, to: m, port: manifests.APIServerPort})
			}
		}
	}
	return all
}

// brokenLinks dials the links through SSH, and returns those that fail twice. The error is that of a link that could not
// be tried, unless sshd forbids forwarding: Status.Unasked names such hosts.
func (o *Observation) brokenLinks(ctx context.Context) (broken []link, _ error) {
	all := o.links()
	names := make([]string, len(all))
	for i, l := range all {
		names[i] = l.from
	}
	fails, closedPort := make([]bool, len(all)), netip.MustParseAddrPort("127.0.0.1:1")
	errs := o.Source.Fleet.Each(names, func(i int, name string) error {
		ctx, cancel := wait.WithTimeout(ctx, diagnostics.Limit)
		defer cancel()
		for range 2 {
			outcome, err := connectivity.Ask(ctx, o.Source.Fleet.Reader(name), netip.AddrPortFrom(all[i].to.Address, all[i].port))
			if errors.As(err, new(*host.TunnelError)) { // forbidden; the others are outcomes
				return nil
			}
			if err != nil || outcome == preflight.Connected {
				return err
			}
			all[i].refused = outcome == preflight.Refused
		}
		// A hanging sshd looks like a blocked port. To rule that out, dial a closed local port, which a
		// working sshd reports as refused at once.
		outcome, err := connectivity.Ask(ctx, o.Source.Fleet.Reader(name), closedPort)
		if outcome == preflight.TimedOut {
			return errors.New(name + ": its sshd does not answer")
		}
		fails[i] = outcome == preflight.Refused
		return err
	})
	for i, l := range all {
		if fails[i] {
			broken = append(broken, l)
		}
	}
	return broken, cmp.Or(errs...)
}

// noteLinks notes broken links at their hosts. It leaves out those that fail because of the unit at the far end.
func (s Status) noteLinks(broken []link) {
	hosts := map[string]*HostStatus{}
	for i := range s.Hosts {
		hosts[s.Hosts[i].Name] = &s.Hosts[i]
	}
	for _, l := range broken {
		from, to := hosts[l.from], hosts[l.to.Name]
		switch m, listed := s.Etcd.member(to.Name); {
		case l.port == manifests.APIServerPort:
			if server := to.unit(manifests.APIServerUnit); !server.Silent && (server.Works() || !l.refused) {
				from.UnreachedAPIs = append(from.UnreachedAPIs, to.Name)
			}
		case listed && !m.silent, !l.refused && !to.unit(manifests.EtcdUnit).Silent:
			from.UnreachedPeers = append(from.UnreachedPeers, to.Name)
		}
	}
}

// peerProblems names the masters whose etcd cannot reach others. A link that fails in either direction is named once,
// at the master that has more such links.
func (s Status) peerProblems() (ps problems) {
	cut := map[string][]string{}
	for _, h := range s.Hosts {
		for _, peer := range h.UnreachedPeers {
			if !slices.Contains(cut[h.Name], peer) {
				cut[h.Name], cut[peer] = append(cut[h.Name], peer), append(cut[peer], h.Name)
			}
		}
	}
	rank := harmCause
	if s.Etcd.OK {
		rank = harmMember
	}
	masters, _ := s.masters()
	slices.SortStableFunc(masters, func(a, b string) int { return len(cut[b]) - len(cut[a]) })
	for i, name := range masters {
		if peers := slices.DeleteFunc(cut[name], func(p string) bool { return slices.Contains(masters[:i], p) }); len(peers) > 0 {
			ps.add(rank, "mend the network between them, and restart nothing; `sudo nft list ruleset` and `ip route` show the rules and routes of a host",
				"%s: it is cut off from %s: a firewall or a missing route blocks etcd's link, TCP %d", name, strings.Join(peers, ", "), manifests.EtcdPeerPort)
		}
	}
	return ps
}
