package simtest

import (
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// Who gives the name of a machine that was removed, and not reset, to another is told of
// it; who brings that machine itself back is not.
func TestNameOfAMachineThatWasNotReset(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	f.PowerOff("kube-node-2")
	says(t, said(t, f, 0, "node", "remove", "kube-node-2", "--unreachable", "--auto-approve"),
		"it cannot rejoin by itself, because its kubelet creates no Node. If another machine joins under that name, both would run as the same node")
	const warned = "another machine that was kube-node-2 was removed on "
	f.PowerOn("kube-node-2")
	saysNot(t, said(t, f, 2, "plan"), warned)
	f.Replace("kube-node-2")
	says(t, said(t, f, 2, "plan"), warned)
	says(t, said(t, f, 0, "node", "add", "kube-node-2", "--auto-approve"), warned, "and not reset since: if it boots again, both machines run as the same node")
	still(t, f, map[string]string{"kube-node-1": "", "kube-node-2": ""})
	saysNot(t, said(t, f, 0, "plan"), warned) // it is done
}
