package identity

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Who takes a kube-node's place is empty, and not the one that the cluster knows.
func TestWhoTakesAKubeNodesPlace(t *testing.T) {
	here, elsewhere := netip.MustParseAddr("10.90.0.22"), netip.MustParseAddr("10.90.0.99")
	h := inventory.Host{Name: "n2", Address: here}
	for name, test := range map[string]struct {
		machine       probe.Snapshot
		node          kube.NodeState
		remains       bool
		former, empty bool // empty: it is refused for not being so
	}{
		"an empty machine at the address there was":     {machine(), kube.NodeState{UID: "u", Address: here}, false, true, false},
		"an empty machine at another":                   {machine(), kube.NodeState{UID: "u", Address: elsewhere}, false, true, false},
		"the member":                                    {machine("note", "kubelet"), kube.NodeState{UID: "u", Address: here}, false, false, false},
		"the member, which moved":                       {machine("note", "kubelet"), kube.NodeState{UID: "u", Address: elsewhere}, false, false, false},
		"one that was let in and has yet to be noted":   {machine("kubelet"), kube.NodeState{UID: "u", Address: here}, false, false, false},
		"one that was let in and has yet to speak":      {machine("kubelet"), kube.NodeState{UID: "u"}, false, false, false},
		"one for which there is a Node already":         {machine(), kube.NodeState{UID: "u"}, false, false, false},
		"one of which the cluster knows nothing":        {machine(), kube.NodeState{}, false, false, false},
		"one whose predecessor is gone but for a rest":  {machine(), kube.NodeState{}, true, true, false},
		"one with another's credentials":                {machine("kubelet"), kube.NodeState{UID: "u", Address: elsewhere}, false, false, true},
		"one with credentials, and a rest of the other": {machine("kubelet"), kube.NodeState{}, true, false, true},
	} {
		former, problem := Former(h, test.machine, test.node, test.remains)
		if former != test.former || (problem != nil) != test.empty {
			t.Errorf("%s: %v, %v", name, former, problem)
		}
		if problem != nil && (problem.Code != "machine-not-empty" || problem.Fix == "") {
			t.Errorf("%s: %+v", name, problem)
		}
	}
}

func TestTheMachineBeforeRuns(t *testing.T) {
	const peer = "https://10.90.0.12:2380"
	was, is := netip.MustParseAddr("10.90.0.12"), netip.MustParseAddr("10.90.0.99")
	former := etcd.Member{ID: 2, Name: "m2", PeerURLs: []string{peer}}
	silent := etcd.MemberStatus{Member: former, Err: errors.New("refused")}
	other := etcd.MemberStatus{Member: etcd.Member{ID: 1, Name: "m1"}, LeaderID: 1}
	node := func(at netip.Addr, heard bool) kube.NodeState {
		return kube.NodeState{Name: "m2", UID: "u", Address: at, KubeletAlive: heard}
	}
	for name, test := range map[string]struct {
		at        netip.Addr
		member    etcd.MemberStatus
		node      kube.NodeState
		elsewhere bool
		want      string
	}{
		"its etcd answers":                      {is, etcd.MemberStatus{Member: former, LeaderID: 1}, node(was, false), true, "its etcd answers"},
		"its etcd answers, without a leader":    {is, etcd.MemberStatus{Member: former}, kube.NodeState{}, true, "its etcd answers"},
		"its kubelet is heard of":               {is, silent, node(was, true), true, "its kubelet sends heartbeats"},
		"it is silent":                          {is, silent, node(was, false), true, ""},
		"it has no Node any more":               {is, silent, kube.NodeState{}, true, ""},
		"the new one is at its address":         {was, silent, node(was, true), false, ""},
		"its kubelet is heard of anywhere else": {was, silent, node(is, true), true, "its kubelet sends heartbeats"},
	} {
		m := cluster.Machine{Name: "m2", Node: test.node, Etcd: &former}
		err := Runs(m, test.at, etcd.Status{Members: []etcd.MemberStatus{other, test.member}})
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", name, err)
		}
		if got := m.IsElsewhere(test.at); got != test.elsewhere {
			t.Errorf("%s: elsewhere %v", name, got)
		}
	}
	if err := Runs(cluster.Machine{Name: "m2", Node: node(was, true)}, is, etcd.Status{Members: []etcd.MemberStatus{other}}); err == nil {
		t.Error("a machine that is no longer a member, but whose kubelet sends heartbeats, counts as down")
	}
}
