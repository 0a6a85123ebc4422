package view_test

import (
	"bytes"
	"flag"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests/goldentest"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/plan"
)

var update = flag.Bool("update", false, "write what the tests got as what they want")

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	goldentest.Check(t, *update, filepath.Join("testdata", name), got)
}

// well is a cluster in which all is.
func well(masters, nodes int) status.Status {
	ends := time.Date(2027, 11, 23, 0, 0, 0, 0, time.UTC)
	s := status.Status{
		SchemaVersion: 1, Cluster: "prod1", Standing: "existing", Strangers: []string{}, Problems: []string{},
		API:         status.Health{OK: true, Text: "ready"},
		Authorities: []status.Expiry{{Name: "ca", NotAfter: ends, DaysLeft: 3649}, {Name: "etcd/ca", NotAfter: ends, DaysLeft: 3649}},
		Etcd: status.EtcdStatus{
			Health: status.Health{OK: true, Text: "healthy"},
			Quorum: fmt.Sprintf("%[1]d of %[1]d members answer; quorum is %d", masters, masters/2+1), Leader: "kube-master-2",
			Members: []status.EtcdMember{},
			Snapshot: &status.EtcdSnapshot{
				Host: "kube-master-2", Path: "/var/lib/drover/etcd-snapshots/etcd-20261123T000000.000Z.db", Taken: ends.AddDate(-1, 0, 0), AgeSeconds: 3 * 60 * 60,
			},
		},
		Inventory: status.Differences{Things: 328, Pending: []status.Pending{}},
		BGP: status.BGPStatus{SchemaVersion: 1, Cluster: "prod1", Mesh: []status.MeshStatus{}, Others: []status.OtherSession{}, BigIPs: []status.BigIPStatus{
			{Name: "f5-a", Address: netip.MustParseAddr("10.90.0.5"), AS: 64512, Manage: inventory.ManageSSH, Verified: true, Findings: []status.BGPFinding{}},
			{Name: "f5-b", Address: netip.MustParseAddr("10.90.0.6"), AS: 64600, Manage: inventory.ManageManual, Why: "it is managed by hand", Findings: []status.BGPFinding{}},
		}},
	}
	add := func(name string, role inventory.Role, units ...string) {
		h := status.HostStatus{
			Name: name, Role: role, Node: status.NodeStatus{Ready: true},
			Certificates: []status.Expiry{{Name: "kube-proxy", NotAfter: ends, DaysLeft: 364}},
			Components:   []status.Component{{Name: "runc", Version: "1.3.6"}},
		}
		for _, u := range units {
			h.Components = append(h.Components, status.Component{Name: u, Version: "1.37.2", Unit: u + ".service", State: "active"})
		}
		s.Hosts = append(s.Hosts, h)
		s.BGP.Mesh = append(s.BGP.Mesh, status.MeshStatus{Host: name, Up: masters + nodes - 1, Want: masters + nodes - 1})
		for i := range s.BGP.BigIPs {
			session := status.BGPSession{Host: name, AtHost: &status.BGPEnd{State: "Established", Since: "17:14:32", Prefixes: 1}}
			if s.BGP.BigIPs[i].Verified {
				session.AtBigIP = &status.BGPEnd{State: "Established", Since: "00:20:45", Prefixes: 2}
			}
			s.BGP.BigIPs[i].Sessions = append(s.BGP.BigIPs[i].Sessions, session)
		}
	}
	for i := range masters {
		add(fmt.Sprintf("kube-master-%d", i+1), inventory.RoleMaster, "containerd", "etcd", "kube-apiserver", "kubelet", "kube-proxy")
	}
	for i := range nodes {
		add(fmt.Sprintf("kube-node-%d", i+1), inventory.RoleNode, "containerd", "kubelet", "kube-proxy")
	}
	return s
}

// hurt is the same with one of each kind of trouble.
func hurt(s status.Status) status.Status {
	last, other := len(s.Hosts)-1, len(s.Hosts)-2
	s.Hosts[0].Node.CertificateRequests = 2
	name := s.Hosts[last].Name
	s.Hosts[last].Components[2].State = "failed"
	s.Hosts[last].Node = status.NodeStatus{Why: "is not Ready: Kubelet stopped posting node status.", Cordoned: true}
	s.Hosts[last].Certificates[0].DaysLeft, s.Hosts[last].Certificates[0].EndsIn = 12, "12 days"
	s.Hosts[other] = status.HostStatus{
		Name: s.Hosts[other].Name, Role: inventory.RoleNode, Unreachable: "unreachable while connecting: i/o timeout",
		Node: status.NodeStatus{Ready: true}, Components: []status.Component{}, Certificates: []status.Expiry{},
	}
	f5 := &s.BGP.BigIPs[0]
	f5.Sessions[last].AtHost = &status.BGPEnd{State: "Active", Reason: "Socket: Connection refused"}
	f5.Sessions[last].AtBigIP = &status.BGPEnd{State: "none"}
	f5.Sessions[other].AtHost, f5.Sessions[other].Why = nil, "the host is unreachable"
	f5.Findings = []status.BGPFinding{{Kind: "no-session", Host: name, Text: "10.90.0.22 is not among the neighbors"}}
	s.BGP.Mesh[0] = status.MeshStatus{Host: s.BGP.Mesh[0].Host, Up: s.BGP.Mesh[0].Want - 1, Want: s.BGP.Mesh[0].Want, Down: []string{name + ": Connect"}}
	s.BGP.Mesh[other] = status.MeshStatus{Host: s.Hosts[other].Name, Why: "the host is unreachable"}
	s.BGP.Others = []status.OtherSession{{Host: "kube-master-1", Peer: "192.0.2.9", BGPEnd: status.BGPEnd{State: "Established", Since: "12:00:00"}}}
	s.Strangers = []string{"kube-node-old"}
	s.Inventory.Pending = []status.Pending{
		{ID: plan.NewID(name, "unit", "kubelet.service"), Action: plan.Update, Reason: "active is failed, not active"},
	}
	s.Inventory.Unseen = 2
	s.Refusals = []status.Refusal{{Host: "kube-master-1", Text: "kube-master-1 belongs to the cluster \"prod2\""}}
	s.Problems = append([]string{"kube-node-old: it is a node of the cluster, but not in the inventory"}, s.BGP.Problems()...)
	return s
}

func TestStatus(t *testing.T) {
	down := well(3, 2)
	down.API = status.Health{Text: "no API server answers: kube-apiserver on kube-master-1: refused\nkube-apiserver on kube-master-2: refused"}
	down.Etcd = status.EtcdStatus{Health: status.Health{Text: "etcd: list members: refused"}, Members: []status.EtcdMember{}}
	down.Inventory = status.Differences{Why: "looking at x: refused", Pending: []status.Pending{}}
	down.Problems = []string{diag.FixInline.Join("etcd: "+down.Etcd.Text, "`drover apply`"), "API: " + down.API.Text}
	for name, s := range map[string]status.Status{
		"status-well.txt":     well(3, 2),
		"status-hurt.txt":     hurt(well(3, 2)),
		"status-many.txt":     well(3, 197),
		"status-manyhurt.txt": hurt(well(3, 197)),
		"status-down.txt":     down,
		"status-new.txt":      {Cluster: "prod1", Standing: "new", Problems: []string{"there is no cluster \"prod1\" yet: `drover apply` makes it"}},
	} {
		var out bytes.Buffer
		if err := (view.View{Out: &out}).Status(s, view.Text); err != nil {
			t.Fatal(err)
		}
		golden(t, name, out.Bytes())
	}
	var out bytes.Buffer
	if err := (view.View{Out: &out}).Status(hurt(well(1, 2)), view.JSON); err != nil {
		t.Fatal(err)
	}
	golden(t, "status.json", out.Bytes())
}

// Of many hosts, one whose calico-node is not ready is not counted as well.
func TestStatusOfAHostWithoutNetwork(t *testing.T) {
	s := well(3, 197)
	s.Hosts[5].Network = "calico-node is not Ready"
	var out bytes.Buffer
	if err := (view.View{Out: &out}).Status(s, view.Text); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "\nkube-node-3  node  Ready") || !strings.Contains(out.String(), "\n199 of 200 hosts well\n") {
		t.Errorf("got\n%s", out.String())
	}
}

func TestBGP(t *testing.T) {
	for name, s := range map[string]status.Status{"bgp-well.txt": well(3, 2), "bgp-hurt.txt": hurt(well(3, 2))} {
		var out bytes.Buffer
		if err := (view.View{Out: &out}).BGP(s.BGP, view.Text); err != nil {
			t.Fatal(err)
		}
		golden(t, name, out.Bytes())
	}
}

func TestReset(t *testing.T) {
	var out bytes.Buffer
	change := func(id plan.ID, action plan.Action, before plan.State) plan.Change {
		return plan.Change{Item: plan.Item{ID: id}, Action: action, Before: before}
	}
	err := (view.View{Out: &out}).Reset(plan.Plan{Cluster: "prod1", Changes: []plan.Change{
		change("kube-master-1/reset:drover", plan.Delete, plan.State{"unit": "8", "component": "9", "file": "44", "data": "59", "container": "4", "note": "2"}),
		change("kube-node-1/reset:drover", plan.Delete, plan.State{"unit": "1", "network": "1"}),
		change("kube-node-2/reset:drover", plan.NoOp, nil),
		change("f5-a/bgp:neighbors", plan.Delete, plan.State{"to remove": "router bgp 64512\n no neighbor prod1 peer-group"}),
		change("f5-b/bgp:neighbors", plan.NoOp, nil),
	}})
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "reset.txt", out.Bytes())

	bare := change("m1/reset:drover", plan.NoOp, nil)
	bare.Content = "/var/lib/drover/etcd-snapshots\n/var/log/kubernetes/audit"
	for name, test := range map[string]struct {
		changes []plan.Change
		want    string
	}{
		"no host was reached": {nil, ""},
		"backups stay": {[]plan.Change{bare}, "  m1  bare: nothing of drover's is there\n\n" +
			"kept, unless --with-backups is given:\n  m1:/var/lib/drover/etcd-snapshots\n  m1:/var/log/kubernetes/audit\nnothing to do.\n"},
		"a Node is left": {[]plan.Change{change("n1/reset:drover", plan.NoOp, nil), change("cluster/node:n1", plan.Delete, plan.State{"Node": "there"})},
			"  n1  bare: nothing of drover's is there, but the cluster still has its Node\n"},
		"etcd goes on": {[]plan.Change{
			change("cluster/etcd-member:m1 1", plan.Delete, plan.State{"member": "goes on"}), change("m1/reset:drover", plan.Delete, plan.State{"file": "1"}),
			change("cluster/etcd-member:m2 2", plan.Delete, plan.State{"member": "goes on"}), change("m2/reset:drover", plan.Delete, plan.State{"lock": "2"}),
		}, "  m1    1 file\n  m2    2 run traces\n  etcd  goes on\n"},
	} {
		out.Reset()
		err := (view.View{Out: &out}).Reset(plan.Plan{Changes: test.changes})
		if _, text, _ := strings.Cut(out.String(), "removes it:\n"); err != nil || text != test.want {
			t.Errorf("%s: %v\n%s", name, err, out.String())
		}
	}
}
