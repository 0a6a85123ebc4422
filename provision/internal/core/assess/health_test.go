package assess

import (
	"errors"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func TestSnapshotsLabelsAndAlarms(t *testing.T) {
	now := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC)
	const unit = manifests.UnitDir + "/" + manifests.ControllerUnit
	const recent = snapshot.Dir + "/etcd-20260109T120000.000Z.db"
	files := func(a *assessor) map[string]probe.File { return a.State.Probes["m1"].Files }
	stale := func(a *assessor) { delete(files(a), recent) }
	labeled := func(a *assessor) {
		a.State.API.Nodes[0].ExcludedByOthers, a.State.API.Nodes[1].ExcludedByOthers = true, true
	}
	for name, c := range map[string]struct {
		change func(*assessor)
		want   []string
	}{
		"all is well":      {change: func(*assessor) {}},
		"an old snapshot":  {stale, []string{"the newest snapshot of etcd is 48 hours old"}},
		"no snapshot":      {func(a *assessor) { old := files(a)[unit]; clear(files(a)); files(a)[unit] = old }, []string{"no master has a snapshot"}},
		"a new timer":      {change: func(a *assessor) { stale(a); files(a)[unit] = writtenAt(now.Add(-12 * time.Hour)) }},
		"no timer":         {change: func(a *assessor) { stale(a); a.Cluster.Etcd.SnapshotEvery = 0 }},
		"no controller":    {change: func(a *assessor) { stale(a); clear(a.State.Probes["m1"].Units) }},
		"a master is away": {change: func(a *assessor) { stale(a); a.Unreachable = map[string]error{"m1": errors.New("off")} }},

		"a label":        {labeled, []string{"n1: a label keeps the BIG-IPs from sending requests there, so redundancy is gone; fix: `kubectl label node n1 node.kubernetes.io/"}},
		"in maintenance": {change: func(a *assessor) { labeled(a); a.State.API.Nodes[1].Cordoned = true }},
		"in the inventory": {change: func(a *assessor) {
			labeled(a)
			a.Cluster.KubeNodes[0].Labels = map[string]string{calico.NoServicesLabel: "true"}
		}},
		"no BIG-IP": {change: func(a *assessor) { labeled(a); a.Cluster.BigIPs = nil }},

		"etcd is full": {func(a *assessor) { a.State.Etcd.Full = true }, []string{"NOSPACE"}},
	} {
		a := healthy()
		a.Cluster.Etcd.SnapshotEvery, a.Cluster.BigIPs = 6*60*60, []inventory.BigIP{{Name: "f5"}}
		for _, name := range []string{unit, recent, snapshot.Dir + "/etcd-20260108T000000.000Z.db", snapshot.Dir + "/etcd-20300101T000000.000Z.db",
			snapshot.Dir + "/etcd-mine.db", "/root/etcd-20260109T230000.000Z.db"} {
			files(a)[name] = writtenAt(now.AddDate(0, -1, 0))
		}
		c.change(a)
		a.findHealthFaults(now)
		wantFaults(t, name, a, c.want...)
	}
}
