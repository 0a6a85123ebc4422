package labtest

import (
	"slices"
	"testing"
)

// The advice of status leads home from a master's new address, and from files that a crash has filled with zeros.
func TestMovedMasterAndCrashedNode(t *testing.T) {
	const master, node = "kube-master-3", "kube-node-1"
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 1, Routers: 1})
	c.bootstrap(t)
	t.Run("a crash", func(t *testing.T) {
		c.ssh(t, node, `set -e; systemctl kill --kill-whom=main -s STOP kubelet containerd
shred -x -n0 -z /var/lib/kubelet/pki/kubelet-client-current.pem /var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db`)
		c.Must(t, "power", "kill", node)
		c.switchOn(t, node)
		c.awaitFirstProblem(t, "its database is damaged")
		c.follow(t, operator{})
	})
	t.Run("a new address", func(t *testing.T) {
		c.moveTo(t, master, c.Net+".33")
		c.listAt(t, master, c.Net+".33")
		if ran := c.follow(t, operator{}); !slices.Equal(ran, []string{"drover reset " + master, "drover node replace " + master}) {
			t.Errorf("it took %q", ran)
		}
	})
}
