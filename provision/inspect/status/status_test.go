package status

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/plan"
)

// A session that waits for its connection says on which port there is no answer.
func TestSessionWithoutAnAnswer(t *testing.T) {
	s := BGPSession{Host: "n", AtHost: end(bgp.Session{State: bgp.Connect, Reason: "Socket: Connection refused"})}
	got := BGPStatus{BigIPs: []BigIPStatus{{Name: "f5-a", Sessions: []BGPSession{s}}}}.Problems()
	if want := []string{"n: its session with f5-a is Connect, no answer yet on TCP 179"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func up() *BGPEnd { return &BGPEnd{State: "Established"} }

// Each kind of trouble makes exactly its own line, and nothing else does.
func TestJudge(t *testing.T) {
	well := func() Status {
		return Status{
			Cluster: "prod1", Standing: "existing",
			API: Health{OK: true}, Etcd: EtcdStatus{Health: Health{OK: true}},
			Hosts: []HostStatus{{
				Name: "n", Node: NodeStatus{Ready: true},
				Components:   []Component{{Name: "runc", Version: "1"}, {Name: "drover-haproxy", Unit: "drover-haproxy.service", State: "active"}},
				Certificates: []Expiry{{Name: "kube-proxy", DaysLeft: 30}},
			}},
			BGP: BGPStatus{BigIPs: []BigIPStatus{
				{Name: "f5-a", Manage: inventory.ManageSSH, Verified: true, Sessions: []BGPSession{{Host: "n", AtHost: up(), AtBigIP: up()}}},
				{Name: "f5-b", Manage: inventory.ManageManual, Sessions: []BGPSession{{Host: "n", AtHost: up()}}},
			}},
		}
	}
	for name, c := range map[string]struct {
		change func(*Status)
		want   []string
	}{
		"well": {func(*Status) {}, nil},
		"new": {func(s *Status) { s.Standing, s.API.OK = "new", false },
			[]string{"there is no cluster \"prod1\" yet"}},
		"a host away": {func(s *Status) {
			s.Hosts[0] = HostStatus{Name: "n", Unreachable: "timeout", Node: NodeStatus{Ready: true}}
			s.BGP.BigIPs[0].Sessions[0] = BGPSession{Host: "n", Why: hostUnreachable}
		}, []string{"n: it is unreachable: timeout"}},
		"a unit failed":    {func(s *Status) { s.Hosts[0].Components[1].State = "failed" }, []string{"n: drover-haproxy.service is failed"}},
		"a binary missing": {func(s *Status) { s.Hosts[0].Components[0].Version = "" }, []string{"n: runc is absent"}},
		"a certificate near its end": {func(s *Status) { s.Hosts[0].Certificates[0].EndsIn = "29 days" },
			[]string{"n: the certificate kube-proxy ends in 29 days"}},
		"a certificate missing": {func(s *Status) { s.Hosts[0].Certificates[0].Why = "absent" }, []string{"n: the certificate kube-proxy is absent"}},
		"an authority":          {func(s *Status) { s.Authorities = []Expiry{{Name: "ca", Why: "the CA ends"}} }, []string{"the CA ends"}},
		"a node":                {func(s *Status) { s.Hosts[0].Node = NodeStatus{Why: "is not Ready: x"} }, []string{"n: the node is not Ready: x"}},
		"no API, so no word of nodes": {func(s *Status) {
			s.API, s.Hosts[0].Node = Health{Text: "refused"}, NodeStatus{Why: "not known"}
		}, []string{"API: refused"}},
		"etcd":       {func(s *Status) { s.Etcd.Health = Health{Text: "etcd: 1 of 3"} }, []string{"etcd: 1 of 3"}},
		"a stranger": {func(s *Status) { s.Strangers = []string{"old"} }, []string{"old: it is a node of the cluster, but not in the inventory"}},
		"a difference": {func(s *Status) {
			s.Inventory = Differences{Things: 9, Pending: []Pending{{plan.ID("n/file:/y"), plan.Update, "content differs"}}}
		},
			[]string{"n: file:/y differs from the inventory: content differs"}},
		"a difference, and what follows from it": {func(s *Status) {
			s.Hosts[0].Components[1].State, s.Hosts[0].Components[1].Why = "failed", "the journal says: no"
			s.Inventory = Differences{Things: 9, Pending: []Pending{{plan.ID("n/unit:u"), plan.Restart, "reads file:/y"}, {plan.ID("n/file:/y"), plan.Update, "content differs"}}}
		},
			[]string{
				"n: file:/y differs from the inventory: content differs",
				"n: drover-haproxy.service is failed; the journal says: no",
				"inventory: 2 of 9 resources differ from it",
			}},
		"many differences": {func(s *Status) {
			s.Inventory = Differences{Things: 9, Pending: slices.Repeat([]Pending{{ID: plan.ID("n/file:/y")}}, maxCauses+1)}
		},
			[]string{"inventory: 6 of 9 resources differ from it"}},
		"a host that was reset": {func(s *Status) {
			s.Hosts[0].Components = []Component{{Name: "runc"}, {Name: "drover-haproxy", Unit: "drover-haproxy.service", State: "absent"}}
			s.Hosts[0].Certificates[0].Why = "absent"
		}, []string{"n: it has no component of the cluster"}},
		"another machine": {func(s *Status) {
			s.Refusals = []Refusal{{Host: "n", Text: "n is another machine\nfix: replace it"}}
			s.Hosts[0].Components = []Component{{Name: "runc"}, {Name: "drover-haproxy", Unit: "drover-haproxy.service", State: "absent"}}
			s.Hosts[0].Certificates[0].Why = "absent"
		}, []string{"n is another machine\nfix: replace it"}},
		"no keys": {func(s *Status) {
			s.Refusals, s.Standing = []Refusal{{Text: "no master holds the keys"}}, "unknown"
			s.API, s.Etcd.Health, s.Inventory.Why = Health{Text: assess.ErrNoKeys.Error()}, Health{Text: assess.ErrNoKeys.Error()}, assess.ErrNoKeys.Error()
		}, []string{"no master holds the keys"}},
		"a host that has not joined, of which others know nothing": {func(s *Status) {
			s.Hosts[0] = HostStatus{Name: "n", Components: []Component{{Name: "runc"}}, Node: NodeStatus{Why: NoNode}}
			s.BGP.BigIPs[0].Sessions[0] = BGPSession{Host: "n", Why: "no BIRD"}
			s.BGP.Mesh = []MeshStatus{{Host: "m", Want: 1, Down: []string{"n: none"}}, {Host: "n", Want: 1, Down: []string{"m: none"}}}
		}, []string{"n: the inventory names it, and the cluster has no such node"}},
		"calico-node does not run, so its host has no session": {func(s *Status) {
			s.Hosts[0].Network = "calico-node is not Ready: container calico-node CrashLoopBackOff"
			s.Hosts[0].Certificates[0].EndsIn, s.Hosts[0].Node = "24 hours", NodeStatus{Why: "is not Ready: no network"}
			for i := range s.BGP.BigIPs {
				s.BGP.BigIPs[i].Sessions[0] = BGPSession{Host: "n", Why: "no BIRD"}
			}
			s.BGP.Mesh = []MeshStatus{{Host: "m", Want: 1, Down: []string{"n: Connect"}}, {Host: "n", Why: "no BIRD"}}
		}, []string{
			"n: calico-node is not Ready: container calico-node CrashLoopBackOff" + "\nand so: n: the node is not Ready: no network",
			"n: the certificate kube-proxy ends in 24 hours",
		}},
		"API servers that a host does not reach, and what follows from it": {func(s *Status) {
			s.Hosts[0].UnreachedAPIs, s.Hosts[0].Node = []string{"m1", "m2"}, NodeStatus{Why: "is not Ready: silent"}
			s.Hosts = append(s.Hosts, HostStatus{Name: "o", Components: s.Hosts[0].Components, Node: NodeStatus{Ready: true}, UnreachedAPIs: []string{"m1", "m2"}})
		}, []string{
			"n, o: no connection to the API server of m1, m2: a firewall or a missing route blocks TCP 6443, there or on the way" + "\nand so: n: the node is not Ready: silent",
		}},
		"calico-node has not configured its sessions": {func(s *Status) {
			s.Hosts[0].Network = "calico-node is not Ready: its readiness probe fails"
			s.BGP.BigIPs[0].Sessions[0].AtHost = &BGPEnd{State: noSession}
			s.BGP.Mesh = []MeshStatus{{Host: "n", Want: 1, Down: []string{"m: none"}}}
		}, []string{"n: calico-node is not Ready: its readiness probe fails"}},
		"calico-node is not ready for lack of a session": {func(s *Status) {
			s.Hosts[0].Network = "calico-node is not Ready: its readiness probe fails"
			s.BGP.BigIPs[1].Sessions[0].AtHost = &BGPEnd{State: "Active", Reason: "refused"}
		}, []string{"n: its session with f5-b is Active, refused"}},
		"calico-node is not ready for lack of a session with a host": {func(s *Status) {
			s.Hosts[0].Network = "calico-node is not Ready: its readiness probe fails"
			s.BGP.Mesh = []MeshStatus{{Host: "n", Want: 2, Up: 1, Down: []string{"m: Idle"}}}
		}, []string{"n: sessions with other hosts are down: m: Idle"}},
		"what was never started, after what has stopped": {func(s *Status) {
			s.Hosts[0].Components = append(s.Hosts[0].Components,
				Component{Name: "kube-proxy", Unit: "kube-proxy.service", State: "inactive", Unstarted: true},
				Component{Name: "x", Unit: "x.service", State: "absent", Unstarted: true})
			s.Hosts = append(s.Hosts, HostStatus{Name: "o", Node: NodeStatus{Why: "is not Ready: x"},
				Components: []Component{{Name: "kubelet", Unit: "kubelet.service", State: "failed"}}})
			s.BGP.BigIPs[0].Findings = []BGPFinding{{"no-route", "n", "no route"}}
		}, []string{
			"o: kubelet.service is failed" + "\nand so: o: the node is not Ready: x", "n: f5-a: no route",
			"n: not started yet: kube-proxy.service, x.service",
		}},
		"new hosts": {func(s *Status) {
			lacking := func(name, why string) HostStatus {
				return HostStatus{
					Name: name, Node: NodeStatus{Why: why}, Certificates: []Expiry{{Name: "kube-proxy", Why: "absent"}},
					Components: []Component{
						{Name: "containerd", Unit: "containerd.service", State: "failed"},
						{Name: "kubelet", Unit: "kubelet.service", State: "absent", Unstarted: true}, {Name: "runc"},
					},
				}
			}
			s.Hosts = append([]HostStatus{lacking("a", "is not Ready: never heard of"), lacking("b", NoNode)}, s.Hosts...)
			s.BGP.BigIPs[0].Sessions = append(s.BGP.BigIPs[0].Sessions, BGPSession{Host: "a", Why: "no BIRD"})
			s.BGP.BigIPs[0].Findings = []BGPFinding{{"no-session", "a", "not a neighbor"}}
			s.BGP.Mesh = []MeshStatus{{Host: "n", Want: 2, Down: []string{"a: none", "b: none"}}}
			s.Inventory = Differences{Things: 9, Pending: []Pending{
				{plan.ID("a/file:/y"), plan.Create, ""}, {plan.ID("n/file:/y"), plan.Update, "content differs"},
			}}
		}, []string{
			"a: containerd.service is failed", "b: containerd.service is failed",
			"n: file:/y differs from the inventory: content differs",
			"a: not started yet: kubelet.service",
			fmt.Sprintf(missingNode, "b"),
			"inventory: 2 of 9 resources differ from it",
		}},
		"differences unknown": {func(s *Status) { s.Inventory.Why = "refused" }, []string{"inventory: what differs from it is not known: refused"}},
		"a BIG-IP that cannot be read": {func(s *Status) {
			s.BGP.BigIPs[0].Verified, s.BGP.BigIPs[0].Why = false, "timeout"
		}, []string{"f5-a: it could not be read: timeout"}},
		"a session down at the host": {func(s *Status) { s.BGP.BigIPs[1].Sessions[0].AtHost = &BGPEnd{State: "Active", Reason: "refused"} },
			[]string{"n: its session with f5-b is Active, refused"}},
		"BIRD does not answer": {func(s *Status) { s.BGP.BigIPs[1].Sessions[0] = BGPSession{Host: "n", Why: "no BIRD"} },
			[]string{"n: its session with f5-b is not known: no BIRD"}},
		"a finding": {func(s *Status) { s.BGP.BigIPs[0].Findings = []BGPFinding{{"no-route", "n", "no route"}} }, []string{"n: f5-a: no route"}},
		"a session of the mesh": {func(s *Status) { s.BGP.Mesh = []MeshStatus{{Host: "n", Want: 2, Up: 1, Down: []string{"m: Idle"}}} },
			[]string{"n: sessions with other hosts are down: m: Idle"}},
	} {
		s := well()
		c.change(&s)
		if d := cmp.Diff(c.want, checked(t, s)); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}

// What a host did not tell is neither absent nor without a state.
func TestStatusOfWhatWasNotTold(t *testing.T) {
	cert := pki.Certificate{Name: "kube-proxy", Cert: pki.File{Path: "/etc/kubernetes/pki/kube-proxy.crt"}}
	s := &Observation{
		Wanted: resource.Set{Resources: []resource.Resource{resource.Unit{Host: "n", Name: "kubelet.service"}, resource.Unit{Host: "n", Name: "kube-proxy.service"}, resource.Certificate{Host: "n", Cert: cert}}},
		Result: assess.Result{State: &observed.State{Probes: map[string]probe.Snapshot{"n": {
			Units: map[string]probe.Unit{"kube-proxy.service": {Load: "not-found"}}, Files: map[string]probe.File{cert.Cert.Path: {Size: 9}},
		}}}},
	}
	if d := cmp.Diff([]Component{{Name: "kube-proxy", Unit: "kube-proxy.service", State: "absent"}, {Name: "kubelet", Unit: "kubelet.service", State: "unknown"}}, s.components("n")); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if d := cmp.Diff([]Expiry{{Name: "kube-proxy", Why: "unreadable"}}, s.certificates("n"), cmp.AllowUnexported(Expiry{})); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// Units that no apply has started are told from those that have stopped, and from those of a machine that
// has lost what it had.
func TestUnstartedUnits(t *testing.T) {
	const kubelet, proxy = "kubelet.service", "kube-proxy.service"
	type units = map[string]probe.Unit
	type nodes = map[string]kube.NodeState
	absent := probe.Unit{Load: "not-found", Active: "inactive"}
	disabled := probe.Unit{Load: "loaded", Active: "inactive", Enabled: "disabled"}
	enabled := probe.Unit{Load: "loaded", Active: "inactive", Enabled: "enabled"}
	for name, test := range map[string]struct {
		units   units
		started string // of which there is a record
		nodes   nodes
		err     error
		want    []string
	}{
		"a new host":                  {units: units{kubelet: disabled, proxy: absent}, want: []string{proxy, kubelet}},
		"a new host with a Node":      {units: units{kubelet: absent}, nodes: nodes{"n": {}}, want: []string{kubelet}},
		"a new cluster":               {units: units{kubelet: disabled}, err: cluster.ErrNoCluster, want: []string{kubelet}},
		"its kubelet was started":     {units: units{kubelet: disabled, proxy: disabled}, started: kubelet, want: []string{proxy}},
		"it starts with the host":     {units: units{proxy: enabled}},
		"it runs":                     {units: units{proxy: {Load: "loaded", Active: "active"}}},
		"its state is unknown":        {},
		"its kubelet has reported":    {units: units{kubelet: absent, proxy: absent}, nodes: nodes{"n": {Kubelet: "v1"}}},
		"its kubelet may have joined": {units: units{kubelet: absent, proxy: absent}, err: errors.New("no answer")},
	} {
		snap := probe.Snapshot{Units: test.units, Files: map[string]probe.File{resource.StartedDir + "/" + test.started + ".drover": {}}}
		s := &Observation{
			Wanted: resource.Set{}.With(resource.Unit{Host: "n", Name: kubelet}, resource.Unit{Host: "n", Name: proxy}),
			Result: assess.Result{State: &observed.State{Probes: map[string]probe.Snapshot{"n": snap}}},
		}
		if d := cmp.Diff(test.want, s.hostStatus(inventory.Host{Name: "n"}, test.nodes, test.err).unstarted()); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}
