package simtest

import (
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The factor changes nothing, and gives a busy node longer. If that is still late, it is called slow.
func TestASlowNode(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	rewrite(t, f, "  masters ", "  timeout_factor = 2\n  masters ")
	says(t, said(t, f, 0, "plan"), "nothing to do.")

	f.Host("kube-node-1").Machine.Inject(hosttest.Fault{Do: hosttest.Hang})
	says(t, said(t, f, 69, "apply", "--auto-approve"), "kube-node-1: slow while", "no response within 40s", "raise timeout_factor",
		"Left out, and not known to match: kube-node-1.")
}
