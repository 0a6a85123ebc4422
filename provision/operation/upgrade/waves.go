package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// This file upgrades the node components in waves. The hosts of a wave are cordoned together. Then each is drained,
// upgraded and uncordoned at its own pace. The next wave begins when all of them are Ready.

// readyLimit is how long a node may take to be Ready again.
const readyLimit = 5 * time.Minute

// nodePrograms returns the programs that are upgraded in waves.
func nodePrograms() []string {
	return []string{"containerd", "runc", "cni-plugins", "kubelet", "kube-proxy"}
}

// split divides the hosts into three groups, in upgrade order. first has the hosts that need no new release,
// and those with an interrupted upgrade, whose new versions may be broken. then has the other Ready nodes, workers first.
// notReady comes last so that it blocks no other host: the health of these nodes is no test of a new version.
func (u *upgrading) split(parts parts) (first, then, notReady []string) {
	var masters []string
	for _, host := range parts.hosts {
		node, probe := u.in.Observed.Node(host), u.in.Observed.Probes[host]
		switch changes := parts.gets(host, nodePrograms()...); {
		case node.CordonedFor == kube.Upgrade, slices.ContainsFunc(nodePrograms(), func(p string) bool { return versions.Untried(probe, p) }):
			first = append(first, host)
		case node.Trouble != "":
			notReady = append(notReady, host)
			if changes {
				u.p.Warnings = append(u.p.Warnings, fmt.Sprintf("%s %s: it is upgraded last", host, node.Trouble))
			}
		case !changes:
			first = append(first, host)
		case u.isMaster(host):
			masters = append(masters, host)
		default:
			then = append(then, host)
		}
	}
	return first, append(then, masters...), notReady
}

// down returns how many nodes are not Ready, besides those that an upgrade has cordoned.
func down(nodes []kube.NodeState) (n int) {
	for _, node := range nodes {
		if node.Trouble != "" && node.CordonedFor != kube.Upgrade {
			n++
		}
	}
	return n
}

// waves splits hosts into groups that are upgraded one after the other: one host, the canary, and then most at a time.
func waves(hosts []string, most int) [][]string {
	if len(hosts) == 0 {
		return nil
	}
	return slices.AppendSeq([][]string{hosts[:1]}, slices.Chunk(hosts[1:], max(1, most)))
}

// inWaves adds the waves, after the steps in last. The group first is upgraded as a whole before them. It returns what
// comes last then.
func (u *upgrading) inWaves(parts parts, first, then []string, last []plan.ID) ([]plan.ID, error) {
	limit := cmp.Or(u.MaxUnavailable, intstr.FromString("10%"))
	most, err := intstr.GetScaledValueFromIntOrPercent(&limit, len(u.in.Cluster.Hosts()), false)
	if err != nil {
		return nil, fmt.Errorf("--max-unavailable: %w", err)
	}
	most = max(1, most-down(u.in.Observed.API.Nodes)) // those are unavailable too
	var steps []resource.Resource                     // added at once, because each addition copies the set
	var drained [][]string
	all := waves(then, most)
	for n, hosts := range slices.Concat([][]string{first}, all) {
		if len(hosts) == 0 {
			continue
		}
		gate := resource.Gate{
			Name: fmt.Sprintf("wave-%d", n), What: "these nodes to be Ready again: " + listing.Short(hosts, 3), Limit: readyLimit, Reported: true,
			Pullers: hosts, Check: func(ctx context.Context, c *cluster.Client) error { return c.NodesReady(ctx, hosts...) },
		}
		emptied := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !u.drains(parts, host) })
		var cordons []plan.ID
		for _, host := range emptied {
			step := cordon(host, last)
			steps, cordons = append(steps, step), append(cordons, step.ID)
		}
		for _, host := range hosts {
			before, drains := last, slices.Contains(emptied, host)
			if drains {
				step := u.drain(host, cordons)
				steps, before = append(steps, step), []plan.ID{step.ID}
			}
			done := u.node(host, before)
			if drains || u.in.Observed.Node(host).CordonedFor == kube.Upgrade {
				step := uncordon(host, done)
				steps, done = append(steps, step), append(slices.Clone(done), step.ID)
			}
			gate.Again = append(gate.Again, done...)
		}
		if len(emptied) > 0 {
			drained = append(drained, emptied)
		}
		steps, last = append(steps, gate), []plan.ID{gate.Item().ID}
	}
	u.p.Add(steps...)
	u.unqueue(then)
	if len(all) > 0 {
		how := map[bool]string{true: "drained and upgraded", false: "upgraded without a drain"}[len(drained) > 0]
		u.p.Notes = append(u.p.Notes, fmt.Sprintf("nodes are %s in %s of at most %d; %s is the first, alone",
			how, listing.Count(len(all), "wave"), most, then[0]))
	}
	return last, u.checkDrains(drained)
}

// unqueue takes the node components of hosts out of the queues that limit how many restart at once. The waves do that.
func (u *upgrading) unqueue(hosts []string) {
	units := map[plan.ID]bool{}
	for _, host := range hosts {
		for _, program := range nodePrograms() {
			units[resource.UnitID(host, program+".service")] = true
		}
	}
	for i, item := range u.p.Wanted.Items {
		if units[item.ID] {
			u.p.Wanted.Items[i].Serial = ""
		}
	}
}

// drains reports whether a host is drained. Kubernetes supports a new minor version of the kubelet only without pods, and
// pods keep the shim of the containerd that started them.
func (u *upgrading) drains(parts parts, host string) bool {
	program := map[string]string{versions.Kubernetes: "kubelet", versions.Containerd: "containerd"}[u.minor.Component]
	has, _ := versions.Installed(u.in.Observed.Probes[host], program)
	return !u.NoDrain && parts.gets(host, program) && !versions.IsPatch(has, u.minor.To)
}

// checkDrains adds what is known to stop the drains of the waves, with the pods where they are now.
func (u *upgrading) checkDrains(waves [][]string) error {
	if len(waves) == 0 {
		return nil
	}
	if u.pods.Err != nil && u.interrupted() {
		return nil // the upgrade itself has stopped the API. Each drain checks its pods again.
	}
	if u.pods.Err != nil {
		return fmt.Errorf("it is not known whether the nodes can be drained: %w", u.pods.Err)
	}
	load, all := u.pods.Load.AfterUpgrade(), slices.Concat(waves...)
	u.p.Problems = append(u.p.Problems, u.Drain.Check(load, all...)...)
	for _, wave := range waves {
		if pods := load.WithoutRoom(wave...); len(pods) > 0 && u.Drain.Settle {
			u.p.Problems = append(u.p.Problems, diag.Problem{
				Summary: fmt.Sprintf("there is no room for these pods while drover drains %s: %s", listing.Short(wave, 3), listing.Short(pods, 3)),
				Fix:     "add a node or lower --max-unavailable; with --no-drain, the pods stay where they are", Override: "--without-room",
			})
			break
		}
	}
	// Where the pods are now says little: one wave may move them all to the nodes of the next.
	var services []string
	for _, service := range u.services.Losing(load.WithoutBudget(all...)) {
		services = append(services, service.String())
	}
	if len(services) > 0 {
		u.p.Warnings = append(u.p.Warnings, "a wave may evict all pods of these Services at once, because they have no PodDisruptionBudget: "+listing.Short(services, 5))
	}
	return nil
}

// cordon returns the step that cordons a node for the upgrade.
func cordon(node string, needs []plan.ID) resource.Step {
	s := removal.Cordon(node, true, needs...)
	s.ReadState = func(ctx context.Context, seen resource.Observation) (plan.State, error) {
		state, err := seen.Cluster.NodeState(ctx, node)
		return plan.State{"schedulable": map[bool]string{true: "no", false: "yes"}[state.Cordoned]}, err
	}
	s.Perform = func(ctx context.Context, w resource.Env, _ plan.Change) error {
		return persist(ctx, w, "the API to cordon "+node, func(ctx context.Context, api *kube.Client) error { return api.CordonToUpgrade(ctx, node) })
	}
	return s
}

// drain returns the step of `drover node drain`, without its limit of one node at a time.
func (u *upgrading) drain(node string, cordons []plan.ID) resource.Step {
	how := u.Drain
	how.Balanced = lbservices.Devices(u.in.Cluster)
	if n := u.in.Observed.Node(node); n.Cordoned && n.CordonedFor != kube.Upgrade {
		how.IfStuck = removal.LeftCordoned // as it was
	}
	s := removal.Drained(node, removal.NoHostCheck, how, cordons...)
	s.Serial = ""
	return s
}

// uncordon returns the step that has a node take pods again after the changes in done, once it and its Calico are ready. A
// node that was cordoned before the upgrade stays so.
func uncordon(node string, done []plan.ID) resource.Step {
	const key = "cordoned for the upgrade"
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "uncordon", node), Again: done, Want: plan.State{key: "no"}, OnlyWaits: true,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			state, err := seen.Cluster.NodeState(ctx, node)
			return plan.State{key: map[bool]string{true: "yes", false: "no"}[state.CordonedFor == kube.Upgrade]}, err
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return persist(ctx, w, node+" and its Calico to be ready", func(ctx context.Context, api *kube.Client) error {
				state, err := api.NodeState(ctx, node)
				if err != nil || state.CordonedFor != kube.Upgrade {
					return err
				}
				if state.Trouble != "" {
					return fmt.Errorf("%s %s", node, state.Trouble)
				}
				pods, err := api.UnreadyPods(ctx, node, desired.CalicoNode())
				if err != nil {
					return err
				}
				if len(pods) > 0 {
					return fmt.Errorf("%s %s", pods[0].Name, pods[0].Why)
				}
				return api.Cordon(ctx, node, false)
			}, node)
		},
	}
}

// persist calls do until it succeeds. The API servers have just been restarted, and one may still send clients away.
// It goes on while the hosts in pullers pull images.
func persist(ctx context.Context, w resource.Env, what string, do func(context.Context, *kube.Client) error, pullers ...string) error {
	return wait.For(ctx, wait.Condition{What: what, Limit: readyLimit, Advanced: w.Pulling(pullers...), Obstacle: w.NoWrites, Check: w.Cluster.WithAPI(do)}, w.Waiting)
}
