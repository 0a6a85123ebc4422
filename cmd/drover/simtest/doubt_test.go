package simtest

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// One connection that came to nothing does not make a host unreachable, whatever flag is
// given: what drover made there would stay, and be in use.
func TestOneFailedConnectionIsNotBelieved(t *testing.T) {
	t.Parallel()
	for name, drop := range map[string]func(*fleettest.Fleet){
		"named":                func(*fleettest.Fleet) {},
		"not in the inventory": func(f *fleettest.Fleet) { f.DropKnown("kube-node-2") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
			drop(f)
			f.Host("kube-node-2").Server.Refuse(1, "")
			out := said(t, f, 0, "node", "remove", "kube-node-2", "--auto-approve", "--unreachable")
			says(t, out, "kube-node-2/reset:drover  deleted")
			saysNot(t, out, "is removed without being reset")
			if kubeletsFiles(f, "kube-node-2") {
				t.Error("it was not reset")
			}
			still(t, f, map[string]string{"kube-node-1": ""})
		})
	}
}

// Without that flag nobody is waited for: that it cannot be reached is told at once.
func TestWhoCannotBeReachedIsToldAtOnce(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	f.Host("kube-node-2").Server.Refuse(1, "")
	says(t, said(t, f, 69, "node", "remove", "kube-node-2", "--auto-approve"), "kube-node-2 cannot be reached", "use --unreachable to proceed anyway")
	still(t, f, map[string]string{"kube-node-1": "", "kube-node-2": ""})
}

// An etcd whose data is elsewhere, as by a flag data-dir, is well: a reset would delete it.
func TestDataOfEtcdElsewhere(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	f.Hosts[0].Machine.Edit(func(s *hosttest.State) {
		for path := range s.Files {
			if strings.HasPrefix(path, "/var/lib/etcd/member") {
				delete(s.Files, path)
			}
		}
	})
	if out := told(t, f, 1, "apply", "--auto-approve"); !strings.Contains(out, "Do not reset this host") || strings.Contains(out, "drover reset") {
		t.Errorf("apply says:\n%s", out)
	}
}

// Without a quorum what the cluster holds cannot be seen, which is not that it is absent.
func TestWithoutAQuorumNothingIsToBeCreated(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	for _, master := range []string{"kube-master-2", "kube-master-3"} {
		f.StopEtcd(master)
		f.StopAPI(master) // as an API server is without a quorum
	}
	f.StopAPI("kube-master-1")
	if out := told(t, f, 2, "plan"); !strings.Contains(out, "cannot be seen now") || strings.Contains(out, "to create") {
		t.Errorf("plan says:\n%s", out)
	}
}

// What an API that was away says of nodes may be of before: they are believed when they have spoken
// since.
func TestAfterAnOutageNodesSpeakFirst(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	f.StopAPI("kube-master-1")
	f.Hosts[0].Machine.Edit(func(s *hosttest.State) {
		u := s.Units["kube-apiserver.service"]
		u.Active = false
		s.Units["kube-apiserver.service"] = u
	})
	says(t, told(t, f, 0, "apply", "--auto-approve"), "may be old: it has heard nothing of that since it is back")
}
