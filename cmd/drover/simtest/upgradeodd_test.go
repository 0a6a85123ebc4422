package simtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// The canary that a paused upgrade has left cordoned counts as room for the pods of the next node.
func TestPausedUpgradeHasRoom(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 2})
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-a", Node: "kube-node-2", Set: "web"})
	declare(t, f, "1.37.2", "")
	f.BrokenRelease = "kubelet 1.37.2"
	said(t, f, 1, "upgrade", "--auto-approve")
	f.BrokenRelease = ""
	said(t, f, 0, "upgrade", "--auto-approve")
}

// A node with a full disk answers, but an upgrade takes it for one that is away.
func TestMinorUpgradesWithAFullNode(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 2})
	full := &f.Host("kube-node-2").Full
	declare(t, f, "1.37.2", "containerd { version = \"2.3.8\" }\n")
	full.Store(true)
	says(t, said(t, f, 69, "upgrade", "--auto-approve", "--all"), "make room")
	if has := links(f.Host("kube-node-1")); has["containerd/current"] != "2.3.8" || has["kubelet/current"] != "1.37.2" {
		t.Fatalf("the other node has %v", has)
	}
	full.Store(false)
	said(t, f, 0, "upgrade", "--auto-approve", "--all")

	full.Store(true)
	declare(t, f, "1.36.7", "containerd { version = \"2.3.8\" }\n")
	order := restarts(f)
	says(t, said(t, f, 69, "upgrade", "--auto-approve", "--back"), "kube-node-2 is left out, and its kubelet", "make room")
	if len(order()) > 0 {
		t.Errorf("it restarted %q", order())
	}
}

// A node that is away does not end a command after its first plan. One that the way back cannot leave behind stops it
// before any other is drained. Later, only that node is drained for what is a patch release to the others.
func TestMinorUpgradesWithoutANode(t *testing.T) {
	t.Parallel()
	f := earlier(t, fleettest.Config{Masters: 1, Nodes: 2})
	declare(t, f, "1.37.2", "etcd { version = \"3.7.4\" }\n")
	f.PowerOff("kube-node-2")
	said(t, f, 69, "upgrade", "--auto-approve", "--all")
	if has := links(f.Host("kube-master-1")); has["etcd/current"] != "3.7.4" || has["kubelet/current"] != "1.37.2" {
		t.Fatalf("the master has %v", has)
	}
	f.PowerOn("kube-node-2")
	declare(t, f, "1.37.3", "etcd { version = \"3.7.4\" }\n")
	if out := said(t, f, 0, "upgrade", "--auto-approve"); !strings.Contains(out, "drain:kube-node-2") || strings.Contains(out, "drain:kube-node-1") {
		t.Error(out)
	}

	f.PowerOff("kube-node-2")
	order := restarts(f)
	if says(t, said(t, f, 69, "upgrade", "--auto-approve", "--back"), "kube-node-2 is left out, and its kubelet"); slices.ContainsFunc(order(), func(unit string) bool { return strings.Contains(unit, "kube") }) {
		t.Errorf("it restarted %q", order())
	}
}
