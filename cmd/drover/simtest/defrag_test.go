package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

func TestDefrag(t *testing.T) {
	t.Parallel()
	const quota, full = fleettest.EtcdQuota, pb.AlarmType_NOSPACE
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	freeKiB := func(m string, kib int) {
		f.Host(m).Machine.Handle("df", func(*hosttest.State, hosttest.Call) host.Result {
			return host.Result{Stdout: fmt.Appendf(nil, "Avail\n%d\n", kib)}
		})
	}
	for _, h := range f.Hosts {
		freeKiB(h.Name, 20<<20)
	}
	begin := f.Save()
	fill := func(objects, history int64, alarms ...pb.AlarmType) {
		f.Restore(begin)
		f.FillEtcd(objects, history, alarms...)
	}
	defrag := []string{"etcd", "defrag", "--auto-approve"}
	// kube-master-1 leads.
	all := []string{"compact", "compact", "compact", "defragment kube-master-2", "defragment kube-master-3", "defragment kube-master-1", "clear NOSPACE", "put", "delete"}
	sent := func(t *testing.T, want []string) {
		t.Helper()
		if got := f.EtcdChanges(); !slices.Equal(got, want) {
			t.Errorf("etcd got %q, want %q", got, want)
		}
	}

	t.Run("status warns from four fifths", func(t *testing.T) {
		fill(0, quota*79/100)
		said(t, f, 0, "status")
		fill(0, quota*80/100)
		says(t, said(t, f, 2, "status"), "etcd is nearly full", "80 % of its quota of 8.0 GiB", "`drover etcd defrag`")
	})
	t.Run("the leader is last", func(t *testing.T) {
		fill(0, quota, full)
		said(t, f, 0, defrag...)
		sent(t, all)
		said(t, f, 0, "status")
		says(t, said(t, f, 0, "history"), "etcd defrag")
	})
	for n := range all {
		t.Run("killed at "+all[n], func(t *testing.T) {
			fill(0, quota, full)
			runKilled(t, f.Command(drover, defrag...), func(kill func()) { f.StrikeEtcd(n+1, kill) })
			said(t, f, 0, defrag...)
			if got := strings.Join(f.EtcdChanges(), ", "); strings.Count(got, "clear NOSPACE") != 1 || !strings.HasSuffix(got, "put, delete") {
				t.Errorf("etcd got %s", got)
			}
		})
	}
	t.Run("objects fill the quota", func(t *testing.T) {
		fill(quota, 0, full)
		says(t, said(t, f, 1, defrag...), "etcd is still full", "delete objects", "quota-backend-bytes")
		sent(t, all[:6])
	})
	t.Run("a member is corrupt", func(t *testing.T) {
		fill(0, quota, full, pb.AlarmType_CORRUPT)
		says(t, said(t, f, 1, defrag...), "kube-master-1 raises CORRUPT")
		sent(t, nil)
	})
	t.Run("a disk is full", func(t *testing.T) {
		fill(1<<30, quota, full)
		freeKiB("kube-master-3", 1<<20)
		says(t, said(t, f, 1, defrag...), "kube-master-3 has 1.0 GiB free")
		sent(t, all[:4])
	})
	t.Run("the quorum needs every member", func(t *testing.T) {
		fill(0, quota, full)
		f.StopEtcd("kube-master-3")
		says(t, said(t, f, 1, defrag...), "cannot be defragmented", "kube-master-3 does not answer")
		sent(t, nil)
	})
}

// Under the alarm no node can report that it is Ready. A run that waited for that would keep the lock from the command
// that ends the alarm.
func TestNoWaitWhileEtcdIsFull(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	f.ReportNotReady("kube-node-1")
	f.FillEtcd(0, fleettest.EtcdQuota, pb.AlarmType_NOSPACE)
	says(t, said(t, f, 1, "apply", "--auto-approve"), "all nodes to be Ready", "waiting is of no use", "fix: `drover etcd defrag`")
}
