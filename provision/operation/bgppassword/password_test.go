package bgppassword

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// changed is a cluster with three manual BIG-IPs. The inventory changes the passwords of a and c.
func changed() operation.Input {
	c := &inventory.Cluster{Name: "prod"}
	for _, name := range []string{"a", "b", "c"} {
		c.BigIPs = append(c.BigIPs, inventory.BigIP{Name: name, ASNumber: 64512, Manage: inventory.ManageManual, Password: inventory.NewSecret("s3cret")})
	}
	state := &observed.State{API: observed.API{Peers: map[string]calico.Peering{"a": {Differs: true}, "b": {Signed: true}, "c": {Signed: true, Differs: true}}}}
	state.Phase = identity.Existing
	c.KubeNodes = []inventory.Host{{Name: "n1"}, {Name: "not-joined"}}
	state.API.Nodes = []kube.NodeState{{Name: "n1"}}
	in := operation.Input{Cluster: c, Observed: state}
	in.Desired.Cluster = c
	in.Desired.Unreachable = func(string) bool { return true } // as for every command without targets
	return in
}

func TestEachStepNeedsTheOneBefore(t *testing.T) {
	p, err := Operation{BigIPs: []string{"c", "b", "a", "c"}, Mesh: Random()}.Plan(changed())
	if err != nil {
		t.Fatal(err)
	}
	needs := map[plan.ID][]plan.ID{}
	for _, item := range p.Wanted.Items {
		needs[item.ID] = item.Needs
	}
	want := map[plan.ID][]plan.ID{
		"n1/bgp:b":                             nil, // its sessions are only waited for
		"cluster/bgp-password:c":               nil,
		"cluster/bgp-password:a":               {"cluster/bgp-password:c"},
		"cluster/bgp-password:drover-bgp-mesh": {"cluster/bgp-password:a"},
	}
	if d := cmp.Diff(want, needs); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if said := strings.Join(p.Warnings, "\n"); !strings.Contains(said, "enter on c, below `router bgp 64512`: `neighbor prod password …`") || strings.Contains(said, "s3cret") {
		t.Errorf("want what to enter, without the password: %s", said)
	}
}

func TestRefusals(t *testing.T) {
	for want, change := range map[string]func(*operation.Input){
		"there is no cluster yet":          func(in *operation.Input) { in.Observed.Phase = identity.New },
		"read the cluster's BGP passwords": func(in *operation.Input) { in.Observed.API.PeersErr = errors.New("no answer") },
		`the inventory has no bigip "c"`:   func(in *operation.Input) { in.Cluster.BigIPs = in.Cluster.BigIPs[:2] },
		"route reflectors and no mesh":     func(in *operation.Input) { in.Cluster.Calico.Topology = inventory.TopologyRouteReflectors },
		"while c cannot be reached": func(in *operation.Input) {
			in.Cluster.BigIPs[2].Manage, in.Unreachable = inventory.ManageSSH, map[string]error{"c": errors.New("no answer")}
		},
	} {
		in := changed()
		change(&in)
		if _, err := (Operation{BigIPs: []string{"a", "c"}, Mesh: Random()}).Plan(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
