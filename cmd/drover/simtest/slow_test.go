package simtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A late node is called slow. The factor that its fix names changes nothing, and reaches scripts and the lock's lease.
func TestASlowNode(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	f.Host("kube-node-1").Machine.Inject(hosttest.Fault{Do: hosttest.Hang})
	says(t, said(t, f, 69, "apply", "--auto-approve"), "kube-node-1: slow while", "raise timeout_factor",
		"Left out, and not known to match: kube-node-1.")

	rewrite(t, f, "  masters ", "  timeout_factor = 2\n  masters ")
	says(t, said(t, f, 0, "plan"), "nothing to do.")
	said(t, f, 0, "node", "cordon", "kube-node-1")
	if !slices.ContainsFunc(f.Host("kube-master-1").Machine.Ops(), func(op hosttest.Op) bool {
		return strings.Contains(op.Line, "DROVER_FACTOR=2") && op.Argv[0] == "drover-lock" && slices.Contains(op.Argv, "240")
	}) {
		t.Error("no script with the factor took the lock for 240 seconds")
	}
}
