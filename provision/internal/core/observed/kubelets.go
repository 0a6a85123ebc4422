package observed

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Kubelets is what the API shows of the kubelets' certificates and logs. It is read only with Request.Health.
type Kubelets struct {
	// Waiting are the kubelets that wait for a certificate. Recorded has the address that drover's controller knows
	// of each host; it is read only if one waits. Both are unknown if Err is set.
	Waiting  []kube.Waiting
	Recorded map[string]string
	Err      error
	// Logs has a result for each node that was drawn, in the order of the inventory.
	Logs []Logs
}

// Logs is the result of asking a master's API server for a log on a node.
type Logs struct {
	Master  string
	Node    inventory.Host
	Failure kube.LogsFailure
}

const (
	// drawnNodes is how many nodes are asked for a log.
	drawnNodes = 2
	// logsLimit is enough to see a failure before and after a kubelet's heartbeat. Without a failure nothing waits.
	logsLimit = 25 * time.Second
)

// askKubelets reads the kubelets' certificate requests, and tries the logs of a few nodes through one master. Both are
// drawn anew each time, so that repeated calls try all ways. It does not wait for the list of Nodes, so a node may
// turn out not to be Ready.
func (c *collector) askKubelets(ctx context.Context, access *cluster.Client) (out Kubelets) {
	api, err := access.API(ctx)
	if err != nil {
		return Kubelets{Err: err}
	}
	limit := logsLimit
	if end, ok := ctx.Deadline(); ok { // leave time for the rest of the command
		limit = min(limit, time.Until(end)/2/time.Duration(wait.FactorOf(ctx)))
	}
	trying, cancel := wait.WithTimeout(ctx, limit)
	defer cancel()
	go func() {
		select {
		case <-c.unitFails: // the logs would fail because of that unit, and take long to
			cancel()
		case <-trying.Done():
		}
	}()
	for _, m := range draw(c.Probes, c.Cluster.KubeMasters, manifests.APIServerUnit, 1) {
		for _, h := range draw(c.Probes, c.Cluster.Hosts(), manifests.KubeletUnit, drawnNodes) {
			out.Logs = append(out.Logs, Logs{Master: m.Name, Node: h})
		}
	}
	var asked sync.WaitGroup
	for i, l := range out.Logs {
		asked.Go(func() {
			if api, err := access.APIOf(trying, l.Master); err == nil {
				out.Logs[i].Failure = api.TryLogs(trying, l.Node.Name)
			}
		})
	}
	if out.Waiting, out.Err = api.WaitingKubelets(ctx); len(out.Waiting) > 0 {
		out.Recorded, out.Err = api.HostAddresses(ctx)
	}
	asked.Wait()
	return out
}

// draw returns at most n random hosts on which a unit is active, in the order of hosts.
func draw(probes map[string]probe.Snapshot, hosts []inventory.Host, unit string, n int) (drawn []inventory.Host) {
	var places []int
	for _, i := range rand.Perm(len(hosts)) { //nolint:gosec // a sample, not a secret
		if len(places) < n && probes[hosts[i].Name].Units[unit].Active == "active" {
			places = append(places, i)
		}
	}
	slices.Sort(places)
	for _, i := range places {
		drawn = append(drawn, hosts[i])
	}
	return drawn
}
