package status

import (
	"context"

	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// isHeld reports whether a node is known to have kube.HoldTaint.
func (o *Observation) isHeld(ctx context.Context, name string) (held bool) {
	if api := o.State.API.Snapshot; api != nil {
		_, held, _ = api.Unverified(ctx, name) // a snapshot has the Nodes already
	}
	return held
}

// markHeld sets Node.Held of the hosts, and returns a problem for each such node that is Ready. One that is not has a
// more basic problem. Only the first few are asked for a gateway, as many share one.
func (o *Observation) markHeld(ctx context.Context, hosts []HostStatus) (ps problems) {
	const held = "%s: it is held by the taint " + kube.HoldTaint + " and takes no pods, because its pod network has not passed its test"
	for i := range hosts {
		h := &hosts[i]
		h.Node.Held = o.isHeld(ctx, h.Name)
		if !h.Node.Held || !h.Node.Ready || h.Unreachable != "" {
			continue
		}
		var gateway *diagnostics.Gateway
		if node, _ := o.Cluster.Host(h.Name); len(ps) < maxCauses && o.Source.Fleet.Connected(h.Name) {
			gateway, _ = diagnostics.FindGateway(ctx, o.Source.Fleet.Reader(h.Name), o.Cluster, node)
		}
		if gateway == nil { // it follows the faults of hosts and of BGP, which may be the cause
			ps.add(harmLater, "`drover apply` tests it again, and says what fails", held, h.Name)
			continue
		}
		blocks, _ := o.State.API.Snapshot.Blocks(ctx) // they are only an example
		ps.add(harmHost, gateway.Fix(blocks.Announced(h.Name)), held+": %s", h.Name, gateway.Cause())
	}
	return ps
}
