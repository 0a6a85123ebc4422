package simtest

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

func TestMembersThatDifferOrCannotStart(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	begin := f.Save()
	fails := func(name, unit, journal string) {
		if unit == "etcd.service" {
			f.StopEtcd(name)
		}
		f.Host(name).Machine.Edit(func(s *hosttest.State) {
			u := s.Units[unit]
			u.Active, u.FailStart = false, journal
			s.Units[unit] = u
		})
	}
	scene := func(name string, do func(*testing.T)) {
		f.Restore(begin)
		t.Run(name, do)
	}
	// Without --confirm, a recovery ends after its plan.
	planned := func(t *testing.T, survivor string) string {
		out, _ := f.Command(drover, "etcd", "recover", "--survivor", survivor).CombinedOutput()
		says(t, string(out), survivor+" becomes the only member", "--confirm")
		return string(out)
	}
	scene("they agree", func(t *testing.T) {
		before := f.EtcdHashes()
		said(t, f, 0, "check")
		if said(t, f, 0, "apply", "--auto-approve"); f.EtcdHashes() != before {
			t.Error("a run with nothing to do has hashed")
		}
		says(t, said(t, f, 0, "status"), "3 members hold the same data")
		says(t, said(t, f, 1, "etcd", "recover", "--survivor", "kube-master-1"), "nothing to recover")
	})
	scene("a log is behind", func(t *testing.T) {
		fails("kube-master-3", "etcd.service", "panic: tocommit(9) is out of range [lastIndex(3)].")
		const fix = "`drover reset kube-master-3`, then `drover node replace kube-master-3`"
		says(t, said(t, f, 2, "status"), fix, "not compared: kube-master-3")
		says(t, said(t, f, 2, "check"), fix)
		says(t, said(t, f, 1, "apply", "--auto-approve"), "\n    etcd cannot start", fix)
	})
	scene("another unit fails at each start", func(t *testing.T) {
		fails("kube-node-1", "kube-proxy.service", "Error: no")
		for _, command := range []string{"status", "check"} {
			if out := said(t, f, 2, command); !strings.Contains(out, "it fails at each start") || strings.Contains(out, "fix: `drover apply`") {
				t.Error(out)
			}
		}
	})
	scene("two are damaged", func(t *testing.T) {
		fails("kube-master-1", "etcd.service", "panic: invalid database")
		fails("kube-master-3", "etcd.service", "panic: invalid database")
		says(t, said(t, f, 2, "status"), "`drover etcd recover --survivor kube-master-2`")
		planned(t, "kube-master-2")
	})
	scene("one is damaged and one is gone", func(t *testing.T) {
		fails("kube-master-2", "etcd.service", "panic: invalid database")
		f.PowerOff("kube-master-3")
		defer f.PowerOn("kube-master-3")
		says(t, said(t, f, 69, "status"), "bring back kube-master-3 first", "`drover etcd recover --survivor kube-master-1 --lost kube-master-3`")
	})
	differ := func(t *testing.T) {
		says(t, said(t, f, 2, "status"), "hold different data", "`drover etcd recover --survivor kube-master-1`", "`drover etcd recover --survivor kube-master-2`")
		says(t, said(t, f, 1, "node", "remove", "kube-master-1", "--auto-approve"), "no master joins, leaves")
		says(t, said(t, f, 1, "reset", "kube-master-1"), "no master joins, leaves")
		says(t, said(t, f, 1, "certs", "rotate", "encryption", "--auto-approve"), "no master gets other keys")
		says(t, planned(t, "kube-master-1"), "what only kube-master-2, kube-master-3 had")
		says(t, planned(t, "kube-master-2"), "what only kube-master-1 had")
	}
	scene("one has noticed a difference", func(t *testing.T) {
		fails("kube-master-1", "etcd.service", `{"level":"fatal","error":"1 found data inconsistency with peers"}`)
		differ(t)
		says(t, said(t, f, 0, "etcd", "snapshot"), "and no older one was pruned", "kube-master-1 (out of service)")
	})
	edit := func(path string) {
		f.Host("kube-master-2").Machine.Edit(func(s *hosttest.State) {
			file := s.Files[path]
			file.Content += "# edited\n"
			s.Files[path] = file
		})
	}
	scene("they cannot be compared", func(t *testing.T) {
		f.FailEtcdHashes(true)
		defer f.FailEtcdHashes(false)
		edit("/etc/systemd/system/etcd.service")
		says(t, said(t, f, 1, "apply", "--auto-approve"), "whether all of etcd's members agree is not known")
	})
	scene("none has noticed it", func(t *testing.T) {
		f.PartEtcd("kube-master-1")
		differ(t)
		says(t, said(t, f, 0, "etcd", "snapshot"), "it holds the data of kube-master-1, and no older one was pruned")

		edit("/etc/systemd/system/etcd.service")
		says(t, said(t, f, 1, "apply", "--auto-approve"), "hold different data")
		edit("/etc/kubernetes/pki/bundle.drover")
		says(t, said(t, f, 1, "apply", "--auto-approve"), "no master gets other keys")
		says(t, said(t, f, 0, "etcd", "snapshot"), "no older one was pruned")
	})
}

// A command without a plan to show still warns.
func TestSnapshotSaysThatKeysWereRead(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3})
	f.PowerOff("kube-master-1") // it would sign within its probe
	f.Host("kube-master-2").Machine.HandleScript("# drover trust", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Exit: 1, Stderr: []byte("it cannot sign")}
	})
	says(t, said(t, f, 0, "etcd", "snapshot"), "private keys had to be read")
}
