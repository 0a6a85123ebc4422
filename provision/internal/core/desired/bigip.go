package desired

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// bigIPs adds the steps that configure BGP on each BIG-IP that drover manages by SSH, and that wait for its
// sessions. For BIG-IPs that are managed manually, it only waits for the sessions: see manualBigIP. Unreachable
// BIG-IPs are skipped.
func (b *builder) bigIPs() {
	// A node announces pod routes only after a first pod has run there. So the check of the sessions waits for a
	// test pod on each node.
	proven := []plan.ID{resource.GateID(gateWorkloads)}
	forwarding := b.forwardingTest()
	for _, h := range b.hosts(b.Cluster.KubeNodes) {
		proven = append(proven, b.add(b.verifyNode(h, forwarding, b.verifyNeeds(h))).ID)
	}
	for _, f5 := range b.Cluster.BigIPs {
		if f5.Manage == inventory.ManageManual {
			b.manualBigIP(f5)
		}
		if f5.Manage != inventory.ManageSSH || b.Unreachable(f5.Name) {
			continue
		}
		neighbors := b.add(b.neighbors(f5))
		b.add(b.sessions(f5, append([]plan.ID{neighbors.ID}, proven...)))
	}
}

// Peerings returns only the resources of the BIG-IPs. It is used when unreachable hosts are removed, to ensure
// that no BIG-IP keeps them as BGP neighbors.
func Peerings(in Inputs) []resource.Resource {
	b := newBuilder(in)
	for _, f5 := range in.Cluster.BigIPs {
		if f5.Manage == inventory.ManageSSH && !in.Unreachable(f5.Name) {
			neighbors := b.add(b.neighbors(f5))
			b.add(b.sessions(f5, []plan.ID{neighbors.ID}))
		}
	}
	return b.out
}

// Balancers returns only the resources of each host's local API load balancer (HAProxy), if it has one, so that its
// backends are exactly the current masters. If the lock file with the digests of the downloads is loaded (in.Lock),
// it also returns each host's Facter fact, which tells Puppet what drover manages there.
func Balancers(in Inputs) ([]resource.Resource, error) {
	b := newBuilder(in)
	for _, h := range b.hosts(in.Cluster.Hosts()) {
		before := len(b.out)
		if h.Role == inventory.RoleMaster && in.Cluster.API.Endpoint == "" {
			b.clusterCA(h) // on a master, only a full Build would otherwise add the CA certificate
		}
		if _, err := b.balancer(h, nil); err != nil {
			return nil, err
		}
		if in.Lock.Files == nil || len(b.out) == before {
			continue
		}
		// The fact has a digest of all resources of the host, but may only depend on those in this run.
		whole := newBuilder(in)
		whole.rendered = b.rendered
		if err := whole.all(h); err != nil {
			return nil, err
		}
		wanted := map[plan.ID]bool{}
		for _, r := range b.out[before:] {
			wanted[r.Item().ID] = true
		}
		fact := whole.fact(h)
		fact.Among = func(id plan.ID) bool { return wanted[id] }
		b.add(fact.WithDigest())
	}
	return b.out, nil
}

// BalancerFiles returns the IDs of the files of a host's local API load balancer.
func BalancerFiles(name string) []plan.ID {
	return []plan.ID{resource.FileID(name, manifests.UnitDir+"/"+manifests.HAProxyUnit), resource.FileID(name, manifests.HAProxyConfigPath)}
}

// SessionsID returns the ID of the wait for the sessions and routes of a BIG-IP.
func SessionsID(f5 string) plan.ID { return plan.NewID(f5, "bgp", "sessions") }

// NeighborsID returns the ID of the BGP configuration of a BIG-IP.
func NeighborsID(f5 string) plan.ID { return plan.NewID(f5, "bgp", "neighbors") }

// neighbors returns the step that adds the missing lines to the BGP configuration of a BIG-IP. Cluster members that
// the inventory omits (b.Kept) remain neighbors.
func (b *builder) neighbors(f5 inventory.BigIP) resource.Step {
	peering := b.Kept.Peering(b.Cluster, f5)
	return resource.Step{
		ID:   NeighborsID(f5.Name),
		Want: plan.State{"configuration": "as wanted"},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			want := peering
			if !b.NewCluster { // a new cluster has no stable UID yet
				want.UID = b.Bundle.UID()
			}
			lines, err := missingConfig(seen.Hosts[f5.Name], want)
			if err != nil && b.NewCluster {
				return nil, err
			}
			if err != nil { // only this BIG-IP is affected; the others can still be configured
				return plan.State{"configuration": "refused: " + err.Error()}, nil
			}
			if len(lines) == 0 {
				return plan.State{"configuration": "as wanted"}, nil
			}
			running := strings.Split(seen.Hosts[f5.Name].Texts[probe.RunningConfig], "\n")
			lines = slices.DeleteFunc(lines, func(l string) bool {
				return strings.HasPrefix(l, "router bgp ") && slices.Contains(running, l) // it only gives the context of the next lines
			})
			return plan.State{"configuration": bgp.Describe(lines)}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return b.configure(ctx, w, f5, peering)
		},
	}
}

// configure enters the lines that a BIG-IP lacks for a peering.
func (in Inputs) configure(ctx context.Context, w resource.Env, f5 inventory.BigIP, peering bgp.Peering) error {
	shell, err := w.Host(f5.Name)
	if err != nil {
		return err
	}
	now, err := probe.RoutingShell(ctx, shell)
	if err != nil {
		return err
	}
	peering.Reveal, peering.UID = true, in.Bundle.UID() // Reveal: include the real BGP password
	lines, err := missingConfig(now, peering)
	if err != nil {
		return err
	}
	// Do not send the password if sudo would log it, unless the inventory waives that check.
	if _, waived := in.Cluster.Preflight.Waiver("sudo-logs", f5.Name); f5.SSH.Become == inventory.BecomeSudo && f5.Password.IsSet() && !waived {
		if err := hostfacts.Unlogged(ctx, shell, "would have to be sent the BGP password"); err != nil {
			return err
		}
	}
	return bgp.Enter(ctx, shell, bgp.Paste(lines), f5.Password.Reveal())
}

// missingConfig returns the lines that are missing in the configuration of a BIG-IP.
func missingConfig(seen probe.Snapshot, want bgp.Peering) ([]string, error) {
	want, err := want.WithLiveState(seen.Texts[probe.Routes], seen.Texts[probe.Neighbors])
	if err != nil {
		return nil, err
	}
	return bgp.Delta(seen.Texts[probe.RunningConfig], want)
}

// markExcluded clears Services on each neighbor whose Node has the label exclude-from-external-load-balancers. Such
// a node does not announce Service addresses, so no such route is expected from it.
func markExcluded(ctx context.Context, access *cluster.Client, p bgp.Peering) error {
	states, err := access.NodeStates(ctx)
	if err != nil {
		return err
	}
	for _, s := range states {
		for i, n := range p.Neighbors {
			p.Neighbors[i].Services = n.Services && !(s.Excluded && s.Name == n.Name)
		}
	}
	return nil
}

// findingsError returns an error for findings that must be fixed or waited for. A ManyPrefixes finding is left
// out, because drover cannot reduce the number of Services.
func findingsError(found []bgp.Finding) error {
	words := findingTexts(found)
	if len(words) == 0 {
		return nil
	}
	if slices.ContainsFunc(found, func(f bgp.Finding) bool { return f.Kind == bgp.SessionDown }) {
		words = append(words, "if this persists, check that Calico runs there and that no firewall drops TCP port 179")
	}
	return errors.New(strings.Join(words, "; "))
}

func findingTexts(found []bgp.Finding) (words []string) {
	for _, f := range found {
		if f.Kind != bgp.ManyPrefixes {
			words = append(words, strings.TrimPrefix(f.Host+": "+f.Text, ": "))
		}
	}
	return words
}

// sessionLimit is how long sessions and routes may take after both sides are configured. BGP
// retries a refused connection after up to two minutes.
const sessionLimit = 4 * time.Minute

// sessions waits until the BIG-IP has sessions with all hosts that can be reached, and the expected
// routes.
func (b *builder) sessions(f5 inventory.BigIP, needs []plan.ID) resource.Step {
	look := func(ctx context.Context, access *cluster.Client, snap probe.Snapshot) ([]bgp.Finding, error) {
		blocks, err := access.Blocks(ctx)
		if err != nil {
			return nil, err
		}
		peering := b.Kept.Peering(b.Cluster, f5)
		for i, n := range peering.Neighbors {
			peering.Neighbors[i].Blocks, peering.Neighbors[i].Unreachable = blocks.Announced(n.Name), b.Unreachable(n.Name)
		}
		sessions, err := bgp.ParseNeighbors(snap.Texts[probe.Neighbors])
		if err != nil {
			return nil, err
		}
		routes, err := bgp.ParseRoutes(snap.Texts[probe.Routes])
		if err != nil {
			return nil, err
		}
		found := bgp.Verify(peering, sessions, routes)
		// FewPaths: the service network has fewer next hops than expected. Excluded nodes may explain that.
		if slices.ContainsFunc(found, func(f bgp.Finding) bool { return f.Kind == bgp.FewPaths }) {
			if err := markExcluded(ctx, access, peering); err != nil {
				return nil, err
			}
			found = bgp.Verify(peering, sessions, routes)
		}
		return found, nil
	}
	return resource.Step{
		ID: SessionsID(f5.Name), Needs: needs,
		Want: plan.State{"sessions and routes": "as wanted"}, Condition: true,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			found, err := look(ctx, seen.Cluster, seen.Hosts[f5.Name])
			if errors.Is(err, cluster.ErrNoCluster) {
				return nil, err
			}
			if err == nil {
				err = findingsError(found)
			}
			if err != nil {
				return plan.State{"sessions and routes": err.Error()}, nil //nolint:nilerr // the reason is the state
			}
			return plan.State{"sessions and routes": "as wanted"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			shell, err := w.Host(f5.Name)
			if err != nil {
				return err
			}
			blocked := blockage{c: b.Cluster, f5: f5, signed: b.signed(f5)}
			return wait.For(ctx, wait.Condition{
				What: fmt.Sprintf("%s to have its sessions and routes", f5.Name), Limit: sessionLimit, Every: time.Second, Obstacle: w.NoWrites,
				Check: func(ctx context.Context) error {
					snap, err := probe.RoutingShell(ctx, shell)
					if err != nil {
						return err
					}
					found, err := look(ctx, w.Cluster, snap)
					if err != nil {
						return err
					}
					return blocked.explain(ctx, w, found)
				},
			}, w.Waiting)
		},
	}
}
