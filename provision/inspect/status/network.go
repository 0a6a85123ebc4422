package status

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// This file diagnoses network problems for `drover status`: calico-node pods that are not ready, and hosts that
// cannot connect to an API server.

// seeLog precedes the command in HostStatus.Network.
const seeLog = "; see its log: "

// networkTrouble returns, by node, why its calico-node pod is not ready. It skips nodes without a kubelet heartbeat,
// whose pod status is outdated.
func (o *Observation) networkTrouble(ctx context.Context) (map[string]string, error) {
	ctx, cancel := wait.WithTimeout(ctx, diagnostics.Limit)
	defer cancel()
	api, err := o.State.API.Snapshot.API(ctx)
	if err != nil {
		return nil, err
	}
	set := desired.CalicoNode()
	pods, err := api.UnreadyPods(ctx, "", set)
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
	return out, err
}

// blockingRules describes firewall rules that block the API port. It checks only the first few hosts, as most have
// the same rules.
func (o *Observation) blockingRules(ctx context.Context, broken []link) (ps problems) {
	const most = 3
	unreached := map[string]bool{}
	for _, l := range broken {
		if l.port == manifests.APIServerPort {
			unreached[l.from] = true
		}
	}
	hosts := slices.Sorted(maps.Keys(unreached))
	for _, name := range hosts[:min(len(hosts), most)] {
		for _, r := range diagnostics.OutgoingRules(ctx, o.Source.Fleet.Reader(name), manifests.APIServerPort) {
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
