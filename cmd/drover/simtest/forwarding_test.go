package simtest

import (
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A new node announces no Service addresses until requests through it reach a pod on another host. Those that a pod
// on the node itself answers do not count.
func TestNewNodeIsAsideUntilItForwards(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	var included atomic.Bool // a Node was changed while requests were still to fail
	for _, c := range []struct {
		node, lost string
		ownPod     bool
	}{{"kube-node-2", "24", false}, {"kube-node-3", "12", true}} {
		f.Add(1)
		node := f.Host(c.node)
		if c.ownPod {
			node.PlaceDNS()
			f.Host("kube-node-1").PlaceDNS()
		}
		node.Firewall.DropsUnseen.Store(2)
		f.Watch(func(request string) {
			if left := node.Firewall.DropsUnseen.Load(); left >= 0 && left < 2 && request == "PATCH /api/v1/nodes/"+c.node {
				included.Store(true)
			}
		})
		out := said(t, f, 0, "node", "add", c.node, "--auto-approve")
		says(t, out, "block:"+c.node+"  waiting: "+c.lost+" of 24 requests from kube-master-1 through it to the service kube-dns")
		if included.Load() || f.Nodes()[c.node] != "" || strings.Contains(out, "forwards requests to pods on other hosts, because") {
			t.Errorf("%s was in service too early (%v), or is not verified now (%q):\n%s", c.node, included.Load(), f.Nodes()[c.node], out)
		}
	}
	inSync(t, f)
}

// What cannot be tested is said, and keeps no node out of service.
func TestForwardingThatCannotBeTested(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	add := func(name, why string, prepare func(*fleettest.Host)) {
		t.Helper()
		f.Add(1)
		prepare(f.Host(name))
		says(t, said(t, f, 0, "node", "add", name, "--auto-approve"), "not verified: that "+name+" forwards requests to pods on other hosts, because ", why)
		if at := f.Nodes()[name]; at != "" {
			t.Errorf("%s is %s", name, at)
		}
	}
	add("kube-node-2", "no CoreDNS pod is ready on another host", (*fleettest.Host).PlaceDNS)
	add("kube-node-3", "the policy GlobalNetworkPolicy default-deny may block them", func(h *fleettest.Host) {
		h.Firewall.DropsUnseen.Store(1)
		f.AddNetworkPolicy("default-deny")
	})
	add("kube-node-4", "kube-master-1 has no controller or an older one", func(*fleettest.Host) {
		f.Host("kube-master-1").Machine.Edit(func(s *hosttest.State) { delete(s.Files, path.Dir(manifests.ControllerProgram)) })
	})
}

// More prefixes than expected are counted and explained, and are nothing to apply.
func TestManyPrefixesAreCounted(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	f.AddBigIP("f5-a", "10.90.9.5")
	said(t, f, 0, "apply", "--auto-approve")
	f.Host("kube-node-1").LocalServices.Store(300_000)
	says(t, said(t, f, 2, "bgp", "status"), "kube-node-1: it announces 300001 prefixes, but at most 262144 are expected", "externalTrafficPolicy: Local")
	inSync(t, f)
}
