package readiness

import (
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/operation/apply"
)

// Who is copied from a host that the run does not look at is known by what the cluster
// knows of that one.
func TestOthersAreKnownByTheCluster(t *testing.T) {
	s := checkerOf(&inventory.Cluster{KubeNodes: []inventory.Host{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}}, apply.Operation{})
	s.State.Probes = map[string]probe.Snapshot{"n2": {Hostname: "n2", MachineID: "b"}, "n3": {MachineID: "c"}}
	s.State.Members = []cluster.Machine{{Name: "n1", Node: kube.NodeState{Machine: "a"}}, {Name: "n2", Node: kube.NodeState{Machine: "of before"}}, {Name: "n3", Node: kube.NodeState{Machine: "c"}}}
	got := s.others(map[string]Facts{"n3": {}})
	want := map[string]preflight.Identity{"n1": {MachineID: "a"}, "n2": {Hostname: "n2", MachineID: "b"}}
	if len(got) != len(want) || got["n1"] != want["n1"] || got["n2"] != want["n2"] {
		t.Errorf("%v", got)
	}
}
