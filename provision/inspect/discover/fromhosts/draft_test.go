package fromhosts_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/discover/fromhosts"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// hosts are machines with one interface each.
func hosts(names ...string) []fromhosts.Host {
	var all []fromhosts.Host
	for i, n := range names {
		a := netip.AddrFrom4([4]byte{10, 20, 0, byte(11 + i)})
		all = append(all, fromhosts.Host{Given: n, Address: a, Port: 22, Facts: hostfacts.Facts{
			Hostname:   fmt.Sprintf("Machine%d.example.net", i),
			Login:      "root",
			Interfaces: []hostfacts.Interface{{Name: "eth0", MTU: 1500, Addresses: []netip.Prefix{netip.PrefixFrom(a, 24)}}},
		}})
	}
	return all
}

// write makes an inventory and loads it.
func write(t *testing.T, in fromhosts.Inputs) (fromhosts.Draft, *inventory.Cluster) {
	t.Helper()
	in.Cluster = "prod1"
	d, err := fromhosts.Write(in)
	if err != nil {
		t.Fatal(err)
	}
	c, problems := inventory.Options{Instead: map[string][]byte{"a.hcl": d.Text}}.Load("a.hcl")
	if len(problems) > 0 {
		t.Fatalf("%v\n%s", problems, d.Text)
	}
	return d, c
}

func TestMasters(t *testing.T) {
	for _, c := range []struct {
		hosts, named, want []string
		note               string
	}{
		{hosts: []string{"kube-node-1", "kube-master-1"}, want: []string{"kube-master-1"}},
		{hosts: []string{"cp1", "cp2", "cp3", "cpu-box"}, want: []string{"cp1", "cp2", "cp3"}},
		{hosts: []string{"k8s-control-01.example.net", "web"}, want: []string{"k8s-control-01"}},
		{hosts: []string{"a", "b"}, want: []string{"a"}, note: "a is the master because it is the first host"},
		{hosts: []string{"a", "b"}, named: []string{"b"}, want: []string{"b"}},
		{hosts: []string{"10.20.0.11", "10.20.0.12"}, named: []string{"10.20.0.12"}, want: []string{"machine1"}},
		{hosts: []string{"m", "master-1", "master-2"}, want: []string{"master-1"}, note: "2 masters survive no more losses than 1"},
	} {
		d, loaded := write(t, fromhosts.Inputs{Hosts: hosts(c.hosts...), Masters: c.named})
		if !slices.Equal(d.Masters, c.want) || !slices.Equal(loaded.Masters, c.want) || len(d.Masters)+len(d.Nodes) != len(c.hosts) {
			t.Errorf("%v, named %v: masters %v, nodes %v", c.hosts, c.named, d.Masters, d.Nodes)
		}
		told := strings.Join(d.Notes, "\n")
		if !strings.Contains(told, c.note) || (c.note == "") != (told == "") || !strings.Contains(string(d.Text), c.note) {
			t.Errorf("%v: notes %q", c.hosts, told)
		}
	}
	_, err := fromhosts.Write(fromhosts.Inputs{Hosts: hosts("a"), Masters: []string{"c"}})
	if err == nil || !strings.Contains(err.Error(), "--master c is none of the given hosts") {
		t.Error(err)
	}
}

func TestNetworks(t *testing.T) {
	prefix := netip.MustParsePrefix
	for _, c := range []struct {
		routes         []string
		pods, services string
	}{
		{nil, "10.100.0.0/16", "10.101.0.0/16"},
		{[]string{"0.0.0.0/0", "10.100.7.0/24"}, "10.101.0.0/16", "10.102.0.0/16"},
		{[]string{"10.0.0.0/8"}, "172.16.0.0/16", "172.18.0.0/16"}, // Docker has the one between
		{[]string{"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"}, "100.64.0.0/16", "100.65.0.0/16"},
	} {
		all := hosts("a", "b")
		for _, r := range c.routes {
			all[1].Facts.Routes = append(all[1].Facts.Routes, hostfacts.Route{To: prefix(r), Via: "10.20.0.1"})
		}
		if _, got := write(t, fromhosts.Inputs{Hosts: all}); got.PodCIDR != prefix(c.pods) || got.ServiceCIDR != prefix(c.services) {
			t.Errorf("%v: pods %s, services %s", c.routes, got.PodCIDR, got.ServiceCIDR)
		}
	}
	all := hosts("a")
	all[0].Facts.Nameservers = []string{"10.100.0.53"}
	docker := hostfacts.Interface{Name: "docker0", Addresses: []netip.Prefix{prefix("10.101.0.1/16")}}
	all[0].Facts.Interfaces = append(all[0].Facts.Interfaces, docker)
	if _, got := write(t, fromhosts.Inputs{Hosts: all}); got.PodCIDR != prefix("10.102.0.0/16") {
		t.Errorf("pods %s", got.PodCIDR)
	}
	for _, r := range []string{"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"} {
		all[0].Facts.Routes = append(all[0].Facts.Routes, hostfacts.Route{To: prefix(r)})
	}
	if _, err := fromhosts.Write(fromhosts.Inputs{Hosts: all}); err == nil || !strings.Contains(err.Error(), "are free for pods and services") {
		t.Error(err)
	}
}

// Of several addresses the one is taken that the host was reached at, else the one on the
// way out; the file tells the others.
func TestAddress(t *testing.T) {
	all := hosts("a", "b")
	for i := range all {
		f := &all[i].Facts
		second := netip.MustParsePrefix(fmt.Sprintf("10.30.0.1%d/24", i))
		f.Interfaces = append(f.Interfaces, hostfacts.Interface{Name: "eth1", MTU: 9000, Addresses: []netip.Prefix{second}})
		f.Routes = []hostfacts.Route{{To: netip.MustParsePrefix("0.0.0.0/0"), Interface: "eth1"}}
	}
	all[1].Address = netip.Addr{} // behind a jump host
	d, c := write(t, fromhosts.Inputs{Hosts: all})
	if c.KubeMasters[0].Address.String() != "10.20.0.11" || c.KubeNodes[0].Address.String() != "10.30.0.11" {
		t.Errorf("%s", d.Text)
	}
	for _, want := range []string{
		`"10.20.0.11" # MTU 1500; on eth0; it also has 10.30.0.10 on eth1`,
		`"10.30.0.11" # MTU 9000; on eth1; it also has 10.20.0.12 on eth0`,
	} {
		if !strings.Contains(string(d.Text), want) {
			t.Errorf("no %q in\n%s", want, d.Text)
		}
	}
	all[0].Facts.Interfaces = nil
	if _, err := fromhosts.Write(fromhosts.Inputs{Hosts: all}); err == nil || !strings.Contains(err.Error(), "a has no IPv4 address") {
		t.Error(err)
	}
}
