package status

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/evidence"
	"github.com/droverctl/drover/provision/internal/preflight"
	"github.com/droverctl/drover/provision/internal/reach"
	"github.com/droverctl/drover/provision/listing"
)

// This file diagnoses network problems for `drover status`: calico-node pods that are not ready, and hosts that
// cannot connect to an API server.

// seeLog precedes the command in HostStatus.Network.
const seeLog = "; see its log: "

// networkTrouble returns, by node, why its calico-node pod is not ready. It skips nodes without a kubelet heartbeat,
// whose pod status is outdated.
func (o *Observation) networkTrouble(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, evidence.Limit)
	defer cancel()
	api, err := o.State.API.Snapshot.API(ctx)
	if err != nil {
		return nil
	}
	set := desired.CalicoNode()
	pods, _ := api.UnreadyPods(ctx, "", set) // after an error there are none
	out := map[string]string{}
	for _, p := range pods {
		if !o.State.Node(p.Node).KubeletAlive {
			continue
		}
		out[p.Node] = set.Name + " " + p.Why
		if p.Container != "" {
			out[p.Node] += seeLog + fmt.Sprintf("`kubectl -n %s logs %s -c %s`", p.Namespace, p.Name, p.Container)
		}
	}
	return out
}

// unreachedAPIs returns, by host, the masters whose running API server that host cannot connect to. The test dials
// from each host through SSH, so it needs TCP forwarding in sshd. Nothing is tested if the inventory sets an API
// endpoint, because hosts then do not connect to the masters directly.
func (o *Observation) unreachedAPIs(ctx context.Context) map[string][]string {
	if o.Cluster.API.Endpoint != "" {
		return nil
	}
	var masters []inventory.Host
	for _, m := range o.Cluster.KubeMasters {
		if o.State.Probes[m.Name].Units[manifests.APIServerUnit].Active == "active" {
			masters = append(masters, m)
		}
	}
	type pair struct {
		host   string
		master inventory.Host
	}
	var pairs []pair
	var names []string
	for _, h := range o.Cluster.Hosts() {
		if o.Source.Fleet.Connected(h.Name) && o.Unreachable[h.Name] == nil && o.State.Probes[h.Name].Units[manifests.KubeletUnit].Active == "active" {
			for _, m := range masters {
				pairs, names = append(pairs, pair{h.Name, m}), append(names, h.Name)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, evidence.Limit)
	defer cancel()
	fails, closedPort := make([]bool, len(pairs)), netip.MustParseAddrPort("127.0.0.1:1")
	o.Source.Fleet.Each(names, func(i int, name string) error {
		outcome, err := reach.Ask(ctx, o.Source.Fleet.Reader(name), netip.AddrPortFrom(pairs[i].master.Address, manifests.APIServerPort))
		if err != nil || outcome == preflight.Connected {
			return err
		}
		// A hanging sshd looks like a blocked port. To rule that out, dial a closed local port, which a
		// working sshd reports as refused at once.
		outcome, err = reach.Ask(ctx, o.Source.Fleet.Reader(name), closedPort)
		fails[i] = err == nil && outcome == preflight.Refused
		return err
	})
	out := map[string][]string{}
	for i, p := range pairs {
		if fails[i] {
			out[p.host] = append(out[p.host], p.master.Name)
		}
	}
	return out
}

// blockingRules describes firewall rules that block the API port. It checks only the first few hosts, as most have
// the same rules.
func (o *Observation) blockingRules(ctx context.Context, unreached map[string][]string) (ps problems) {
	const most = 3
	hosts := slices.Sorted(maps.Keys(unreached))
	for _, name := range hosts[:min(len(hosts), most)] {
		for _, r := range evidence.OutgoingRules(ctx, o.Source.Fleet.Reader(name), manifests.APIServerPort) {
			ps.add(harmHost, fmt.Sprintf("there, `sudo nft delete rule %s handle %s` removes it until it is set again", r.Chain, r.Handle),
				"%s: its firewall has the rule `%s`", name, r.Text)
		}
	}
	return ps
}

// unreachedProblems returns one line for each group of hosts that cannot reach the same API servers.
func (s Status) unreachedProblems() (ps problems) {
	var order []string
	hosts := map[string][]string{}
	for _, h := range s.Hosts {
		if len(h.UnreachedAPIs) == 0 {
			continue
		}
		masters := strings.Join(h.UnreachedAPIs, ", ")
		if hosts[masters] == nil {
			order = append(order, masters)
		}
		hosts[masters] = append(hosts[masters], h.Name)
	}
	for _, masters := range order {
		ps.add(harmHost, "open that port; `sudo nft list ruleset` shows the rules of a host",
			"%s: no connection to the API server of %s: a firewall or a missing route blocks TCP %d, there or on the way",
			listing.Short(hosts[masters], maxCauses), masters, manifests.APIServerPort)
	}
	return append(ps, s.rules...)
}

// waitsForPeer reports whether a host's BIRD (Calico's BGP daemon) has a session that is down, which can fail
// the readiness probe of calico-node. A session that BIRD does not list is ignored: calico-node has not
// configured it, so the peer is not at fault.
func (b BGPStatus) waitsForPeer(host string) bool {
	for _, f5 := range b.BigIPs {
		for _, s := range f5.Sessions {
			if s.Host == host && s.AtHost != nil && !s.AtHost.Up() && s.AtHost.State != noSession {
				return true
			}
		}
	}
	return slices.ContainsFunc(b.Mesh, func(m MeshStatus) bool {
		isDown := func(peer string) bool { return !strings.HasSuffix(peer, ": "+noSession) }
		return m.Host == host && slices.ContainsFunc(m.Down, isDown)
	})
}
