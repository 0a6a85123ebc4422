package fleetbench

import (
	"testing"

	"github.com/droverctl/drover/provision/fleettest"
)

// apply deletes the key that an earlier drover made for kube-proxy.
func TestFormerKeyOfKubeProxyIsDeleted(t *testing.T) {
	t.Parallel()
	const key = "/etc/kubernetes/pki/kube-proxy.key"
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	node := f.Host("kube-node-1")
	put(t, node, key)
	says(t, said(t, f, 2, "check"), "kube-node-1: - file:"+key)
	apply(t, f)
	if _, left := node.Machine.State().Files[key]; left {
		t.Error("it is still there")
	}
	said(t, f, 0, "check")
}
