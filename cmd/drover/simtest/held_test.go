package simtest

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// tainted fails unless that many Nodes have the taint of a node that is not verified.
func tainted(t *testing.T, f *fleettest.Fleet, want int) {
	t.Helper()
	all := strings.Join(f.Objects(), "\n")
	if got := strings.Count(all, "effect:NoSchedule key:drover.io/unproven"); got != want {
		t.Errorf("%d Nodes are tainted, want %d:\n%s", got, want, all)
	}
}

// A new node is held from the making of its Node. Only its proof ends that.
func TestNewNodeIsHeld(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	f.AddBigIP("f5-a", "10.90.9.5")
	said(t, f, 0, "apply", "--auto-approve")
	tainted(t, f, 0)
	f.Add(1)
	apply := []string{"apply", "--auto-approve", "--lock-wait", "1m"}
	killedAt(t, f, hosttest.Fault{Match: "POST /api/v1/nodes", When: hosttest.After}, apply...)
	tainted(t, f, 1)
	unanswered(t, f, apply...)
	said(t, f, 0, "node", "uncordon", "kube-node-2")
	still(t, f, map[string]string{"kube-node-1": "", "kube-node-2": "excluded"})
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-a", Node: "kube-node-1", Set: "web"})
	says(t, said(t, f, 1, "node", "remove", "kube-node-1", "--auto-approve"), "would find no room: web/web-a")
	says(t, said(t, f, 2, "status"), "Ready, HELD", "kube-node-2: it is held", "`drover apply` tests it again")
	said(t, f, 0, "bgp", "status") // no Service route is expected of it
	f.Host("kube-node-2").PutBehindGateway()
	says(t, said(t, f, 2, "status"), "the gateway 10.64.0.254", "such as 10.128.0.128/26 to 10.64.1.2")
	said(t, f, 0, apply...)
	tainted(t, f, 0)

	f.Replace("kube-node-2") // apply gives the Node that exists to the empty machine
	unanswered(t, f, apply...)
	tainted(t, f, 1)
	said(t, f, 0, apply...)
	tainted(t, f, 0)
	still(t, f, map[string]string{"kube-node-1": "", "kube-node-2": ""})
	inSync(t, f)
}

// The second wave needs the room of the first, which was killed before its proof.
func TestHeldNodeIsTheFirstWave(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	f.Supplant("kube-node-1", "10.64.9.1")
	f.Supplant("kube-node-2", "10.64.9.2")
	replace := []string{"node", "replace", "kube-node-1", "kube-node-2", "--auto-approve", "--lock-wait", "1m"}
	unanswered(t, f, replace...)
	tainted(t, f, 1)
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-a", Node: "kube-node-2", Set: "web"})
	says(t, said(t, f, 0, replace...), "wave 1 of 2: kube-node-1")
	tainted(t, f, 0)
	inSync(t, f)
}
