package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/assess/etcdquota"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/listing"
)

// findHealthFaults adds the faults that only `drover check` and `drover status` look for.
func (a *assessor) findHealthFaults(now time.Time) {
	if a.State.Phase != identity.Existing {
		return
	}
	if err := a.State.API.Kubelets.Err; err != nil {
		a.warnUnobserved(fmt.Sprintf("the kubelets' certificate requests could not be read: %v", err))
	}
	if err := a.State.API.Balancing.Err; err != nil {
		a.warnUnobserved(fmt.Sprintf("the Services of type LoadBalancer could not be read: %v", err))
	}
	var faults []string
	if a.State.Etcd.Full && !a.inspect { // `drover status` reads the alarms of each member
		faults = append(faults, etcdquota.AlarmWithFix)
	}
	a.Outages = append(a.bigIPFaults(), a.State.API.Balancing.Faults(a.Cluster, now)...)
	risks := append(exclusionFaults(a.Result), snapshotFaults(a.Result, now)...)
	a.Risks = append(a.Risks, risks...)
	faults = slices.Concat(faults, KubeletFaults(a.Result, now), a.Outages, risks)
	a.Faults, a.Warnings = append(a.Faults, faults...), append(a.Warnings, faults...)
}

// exclusionFaults names the nodes that a label of another client keeps from announcing Service addresses to the BIG-IPs. A node that is
// cordoned as well is in maintenance.
func exclusionFaults(r Result) []string {
	excluded := map[string]bool{}
	for _, n := range r.State.API.Nodes {
		if n.ExcludedByOthers && !n.Cordoned {
			excluded[n.Name] = true
		}
	}
	var names []string
	for _, h := range r.Cluster.KubeNodes {
		if _, wanted := h.Labels[calico.NoServicesLabel]; excluded[h.Name] && !wanted {
			names = append(names, h.Name)
		}
	}
	if len(names) == 0 || len(r.Cluster.BigIPs) == 0 {
		return nil
	}
	node := "NODE"
	if len(names) == 1 {
		node = names[0]
	}
	return []string{diag.FixInline.Join(fmt.Sprintf("%s: a label keeps the BIG-IPs from sending requests there, so redundancy is gone", listing.Short(names, namedHosts)),
		fmt.Sprintf("`kubectl label node %s %s-`, or set it in the inventory", node, calico.NoServicesLabel))}
}

// NewestSnapshot returns the newest snapshot of etcd on the masters that were probed, or nil. The observation must have
// been made with observed.Request.Health.
func (r Result) NewestSnapshot(now time.Time) *snapshot.Kept {
	var masters []probe.Snapshot
	for _, m := range r.Cluster.KubeMasters {
		masters = append(masters, r.State.Probes[m.Name])
	}
	return snapshot.Newest(masters, now)
}

// snapshotFaults reports that the controller's timer takes no snapshots. Time counts only since the last of the
// controllers' unit files was written, which have the interval. A master that was not probed may have a newer snapshot.
func snapshotFaults(r Result, now time.Time) []string {
	every := r.Cluster.Etcd.SnapshotEvery.Duration()
	unprobed := func(m inventory.Host) bool { return r.Unreachable[m.Name] != nil }
	if every <= 0 || !controllerRuns(r) || slices.ContainsFunc(r.Cluster.KubeMasters, unprobed) {
		return nil
	}
	var since time.Time
	for _, m := range r.Cluster.KubeMasters {
		if at := r.State.Probes[m.Name].Files[manifests.UnitDir+"/"+manifests.ControllerUnit].Modified(); at.After(since) {
			since = at
		}
	}
	if since.IsZero() || now.Sub(since) < snapshot.Overdue(every) {
		return nil
	}
	what := "no master has a snapshot of etcd"
	if newest := r.NewestSnapshot(now); newest != nil {
		if now.Sub(newest.Taken) < snapshot.Overdue(every) {
			return nil
		}
		what = fmt.Sprintf("the newest snapshot of etcd is %s old", listing.Count(int(now.Sub(newest.Taken).Hours()), "hour"))
	}
	return []string{diag.FixInline.Join(what+", as the timer fails", "`journalctl -u "+manifests.ControllerName+
		"` on the masters says why, such as less than 15 % of the disk free; `drover etcd snapshot` takes one now")}
}
