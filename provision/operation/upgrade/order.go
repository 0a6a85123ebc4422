package upgrade

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/versions"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// This file orders an upgrade. The new releases are unpacked on all hosts before anything is stopped. Then
// etcd is upgraded on all masters, then the API servers, then the controller managers and schedulers. The node
// components follow in waves (groups of hosts that double in size), each ending with a gate: a step that waits
// until the nodes are Ready. Deployments and DaemonSets come last.

// parts are the resources that an upgrade puts in order.
type parts struct {
	releases  map[string][]plan.ID // the steps that unpack new versions, by host
	units     map[string][]plan.ID // the systemd units of all hosts, by unit name
	hosts     []string             // the hosts with a kubelet, in the inventory's order
	workloads []plan.ID            // Deployments and DaemonSets
}

func partsOf(wanted resource.Set) parts {
	p := parts{units: map[string][]plan.ID{}, releases: map[string][]plan.ID{}}
	for i, r := range wanted.Resources {
		id := wanted.Items[i].ID
		switch r := r.(type) {
		case resource.Release:
			p.releases[r.Host] = append(p.releases[r.Host], id)
		case resource.Unit:
			p.units[r.Name] = append(p.units[r.Name], id)
			if r.Name == manifests.KubeletUnit {
				p.hosts = append(p.hosts, r.Host)
			}
		case resource.Object:
			if kind := r.Object.GetKind(); kind == "Deployment" || kind == "DaemonSet" {
				p.workloads = append(p.workloads, id)
			}
		}
	}
	return p
}

// inOrder adds the dependencies that order an upgrade. Without them everything would change at once.
func inOrder(p *operation.Proposal, in operation.Input) {
	// earlier maps each resource to those that it must wait for.
	parts, earlier := partsOf(p.Wanted), map[plan.ID][]plan.ID{}
	first, then, notReady := parts.split(p, in)
	// This gate checks nothing. It is a barrier: it waits for the steps in its Again list, which unpack the
	// releases.
	releases := resource.Gate{
		Name: "releases", What: "all hosts to have the new releases", Limit: time.Minute,
		Check: func(context.Context, *cluster.Client) error { return nil },
	}
	for _, host := range slices.Concat(first, then) { // skip NotReady nodes, where a full disk could block the upgrade
		releases.Again = append(releases.Again, parts.releases[host]...)
	}
	gates, last := []resource.Resource{releases}, []plan.ID{releases.Item().ID}
	for _, units := range [][]plan.ID{
		parts.units[manifests.EtcdUnit], parts.units[manifests.APIServerUnit],
		slices.Concat(parts.units[manifests.ControllerManagerUnit], parts.units[manifests.SchedulerUnit]),
	} {
		for _, id := range units {
			earlier[id] = last
		}
		last = units
	}
	// A wave has at most a tenth of the hosts, but at least one. The group "first" is upgraded as a whole before
	// them.
	for n, hosts := range slices.Concat([][]string{first}, waves(then, len(parts.hosts)/10)) {
		if len(hosts) == 0 {
			continue
		}
		gate := resource.Gate{
			Name: fmt.Sprintf("wave-%d", n), What: "these nodes to be Ready again: " + listing.Short(hosts, 3), Limit: readyLimit, Reported: true,
			Check: func(ctx context.Context, c *cluster.Client) error { return c.NodesReady(ctx, hosts...) },
		}
		for _, host := range hosts {
			gate.Again = append(gate.Again, upgradeNode(host, earlier, last)...)
		}
		gates, last = append(gates, gate), []plan.ID{gate.Item().ID}
	}
	for _, host := range notReady {
		upgradeNode(host, earlier, last)
	}
	for _, id := range parts.workloads {
		earlier[id] = last
	}
	p.Add(gates...)
	p.After(earlier)
}

// readyLimit is how long the nodes of a wave may take to be Ready again.
const readyLimit = 5 * time.Minute

// upgradeNode records in earlier the order of one host's node components, and returns their IDs. runc, the CNI
// plugins and containerd wait for the steps in last. The kubelet follows containerd, and kube-proxy the kubelet.
func upgradeNode(host string, earlier map[plan.ID][]plan.ID, last []plan.ID) []plan.ID {
	runc, cni := resource.ArtifactID(host, "runc"), resource.ArtifactID(host, "cni-plugins")
	containerd, kubelet := resource.UnitID(host, manifests.ContainerdUnit), resource.UnitID(host, manifests.KubeletUnit)
	proxy := resource.UnitID(host, manifests.KubeProxyUnit)
	earlier[runc], earlier[cni], earlier[containerd] = last, last, last
	earlier[kubelet], earlier[proxy] = []plan.ID{containerd}, []plan.ID{kubelet}
	return []plan.ID{runc, cni, containerd, kubelet, proxy}
}

// split divides the hosts into three groups, in upgrade order. first has the hosts that need no new release,
// and those with an interrupted upgrade, whose new versions may be broken. then has the other Ready nodes.
// notReady comes last so that it blocks no other host: the health of these nodes is no test of a new version.
func (parts parts) split(p *operation.Proposal, in operation.Input) (first, then, notReady []string) {
	for _, host := range parts.hosts {
		trouble := in.Observed.Node(host).Trouble // why the Node is not Ready; empty if it is
		switch {
		case versions.Interrupted(in.Cluster, in.Observed.Probes[host]):
			first = append(first, host)
		case trouble != "":
			notReady = append(notReady, host)
			if len(parts.releases[host]) > 0 {
				p.Warnings = append(p.Warnings, fmt.Sprintf("%s %s: it is upgraded last", host, trouble))
			}
		case len(parts.releases[host]) == 0:
			first = append(first, host)
		default:
			then = append(then, host)
		}
	}
	return first, then, notReady
}

// waves splits hosts into groups that are upgraded one after the other: one host, then twice as many each
// time, up to most.
func waves(hosts []string, most int) (out [][]string) {
	for size := 1; len(hosts) > 0; size = max(1, min(2*size, most)) {
		size = min(size, len(hosts))
		out, hosts = append(out, hosts[:size]), hosts[size:]
	}
	return out
}
