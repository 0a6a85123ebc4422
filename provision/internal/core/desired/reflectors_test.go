package desired

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/droverctl/drover/provision/plan"
)

// The mesh is turned off only after the sessions with the reflectors exist, and the reflectors pass routes on.
func TestRouteReflectorsPrecedeTheEndOfTheMesh(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.hcl")
	err := os.WriteFile(path, []byte(`
cluster "c" {
  masters      = ["m"]
  pod_cidr     = "10.100.0.0/16"
  service_cidr = "10.101.0.0/16"
}
calico {
  topology         = "route_reflectors"
  route_reflectors = ["m"]
}
kube_master "m" { address = "10.0.0.1" }
kube_node "n" { address = "10.0.0.2" }
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	needs := map[plan.ID][]plan.ID{}
	for _, c := range planOf(t, build(t, path)).Changes {
		needs[c.ID] = c.Needs
	}
	const peer, mesh = "cluster/object:BGPPeer drover-route.reflectors", "cluster/object:BGPConfiguration default"
	if !slices.Contains(needs["cluster/node:m"], peer) || slices.Contains(needs["cluster/node:n"], peer) {
		t.Errorf("the reflector's Node needs %q, and the other Node %q", needs["cluster/node:m"], needs["cluster/node:n"])
	}
	if !slices.Contains(needs[mesh], "cluster/node:m") {
		t.Errorf("the end of the mesh needs %q", needs[mesh])
	}
}
