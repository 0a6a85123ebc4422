package cluster

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

func TestMembersAreKnownToEtcdOrTheAPI(t *testing.T) {
	ip := netip.MustParseAddr
	members := []etcd.Member{
		{Name: "m2", PeerURLs: []string{"https://10.90.0.12:2380"}},
		{Name: "m1", PeerURLs: []string{"https://10.90.0.11:2380"}},
		{ID: 7, PeerURLs: []string{"https://10.90.0.13:2380"}, Learner: true}, // it never started
		{Name: "named", PeerURLs: []string{"https://m.example.net:2380"}},
	}
	nodes := []kube.NodeState{
		{Name: "m1", Address: ip("10.90.9.11"), Master: true}, {Name: "named", Address: ip("10.90.0.14")},
		{Name: "n1", Address: ip("10.90.0.21")}, {Name: "never-joined"}, {Name: "m0", Address: ip("10.90.0.10"), Master: true},
	}
	got := Merge(ofEtcd(members), ofNodes(nodes))
	want := []Machine{
		{Name: "m0", Address: ip("10.90.0.10"), Master: true, Node: nodes[4]},
		{Name: "m1", Address: ip("10.90.0.11"), Master: true, Node: nodes[0], Etcd: &members[1]}, // the address that etcd uses
		{Name: "m2", Address: ip("10.90.0.12"), Master: true, Etcd: &members[0]},
		{Name: "n1", Address: ip("10.90.0.21"), Node: nodes[2]},
		{Name: "named", Address: ip("10.90.0.14"), Master: true, Node: nodes[1], Etcd: &members[3]},
		{Name: "never-joined", Node: nodes[3]},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
}
