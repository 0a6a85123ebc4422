package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
)

// world is a cluster with the facts of its hosts.
type world struct {
	c *inventory.Cluster
	f map[string]hostfacts.Facts
	// How links end that do not come about, by "FROM TO PORT", and hosts that could
	// not be asked; else all is well.
	outcomes           map[string]Outcome
	mute, deaf         map[string]string
	forbids            map[string]bool // hosts whose sshd forwards nothing
	a                  map[string][]pki.Description
	p                  map[string]Puppet
	logins             map[string]error
	downloads, issuers []Failure
}

// well is a master and two nodes, bare, on which nothing stands in the way.
func well() *world {
	w := &world{
		c: &inventory.Cluster{
			Name:    "one",
			PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16"),
			KubeMasters: []inventory.Host{{Role: inventory.RoleMaster, Name: "m1", Address: netip.MustParseAddr("10.90.0.11")}},
			KubeNodes: []inventory.Host{
				{Role: inventory.RoleNode, Name: "n1", Address: netip.MustParseAddr("10.90.0.21")},
				{Role: inventory.RoleNode, Name: "n2", Address: netip.MustParseAddr("10.90.0.22")},
			},
		},
		f: map[string]hostfacts.Facts{}, outcomes: map[string]Outcome{}, mute: map[string]string{}, deaf: map[string]string{},
	}
	for i, h := range w.c.Hosts() {
		f := hostfacts.Facts{
			Host: h.Name, OS: hostfacts.OS{ID: "debian", Version: "12", Name: "Debian 12"}, Kernel: "6.1.0", Arch: "x86_64",
			Hostname:  h.Name,
			MachineID: fmt.Sprint("id", i), ProductUUID: fmt.Sprint("uuid", i), BootID: fmt.Sprint("boot", i),
			Cgroup:      2,
			Commands:    map[string]bool{},
			Features:    map[string]hostfacts.Answer{hostfacts.Overlay: hostfacts.Yes, hostfacts.Conntrack: hostfacts.Yes, hostfacts.NFTables: hostfacts.Unknown, hostfacts.IPForward: hostfacts.Yes},
			NetworkSeen: true,
			Interfaces: []hostfacts.Interface{
				{Name: "lo", MTU: 65536, Addresses: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}},
				{Name: "eth0", MTU: 1500, MAC: fmt.Sprintf("52:54:00:00:00:0%d", i), Addresses: []netip.Prefix{netip.PrefixFrom(h.Address, 24), netip.MustParsePrefix("fe80::1/64")}},
			},
			Routes: []hostfacts.Route{
				{To: netip.MustParsePrefix("0.0.0.0/0"), Via: "10.90.0.1", Interface: "eth0"},
				{To: netip.MustParsePrefix("10.90.0.0/24"), Interface: "eth0", Proto: "kernel"},
			},
			Nameservers: []string{"10.0.0.53"},
			Listeners:   []hostfacts.Listener{{Address: netip.MustParseAddrPort("0.0.0.0:22"), PID: 1, Program: "sshd", Unit: "ssh.service"}},
		}
		for _, p := range ospackage.Of(w.c) {
			f.Commands[p.Command] = true
		}
		for _, room := range requiredSpace {
			f.Disks = append(f.Disks, hostfacts.Disk{Path: room.path, Mount: room.path, Source: "/dev" + room.path, Size: 100 * gib, Free: room.warn, Inodes: 1e6, InodesFree: inodesWarn})
		}
		w.f[h.Name] = f
	}
	return w
}

// on changes the facts of one host.
func (w *world) on(host string, change func(f *hostfacts.Facts)) {
	f := w.f[host]
	change(&f)
	w.f[host] = f
}

// member makes a host part of the cluster.
func (w *world) member(host string) {
	w.on(host, func(f *hostfacts.Facts) {
		f.Drover = hostfacts.DroverState{Member: true, Cluster: "one", Began: true, Etcd: true}
	})
}

// routes adds lines of `ip route` to a host.
func (w *world) routes(host, text string) {
	more, err := hostfacts.ParseRoutes(text)
	if err != nil {
		panic(err)
	}
	w.on(host, func(f *hostfacts.Facts) { f.Routes = append(f.Routes, more...) })
}

func (w *world) disk(host, path string, change func(d *hostfacts.Disk)) {
	w.on(host, func(f *hostfacts.Facts) {
		for i := range f.Disks {
			if f.Disks[i].Path == path {
				change(&f.Disks[i])
			}
		}
	})
}

func (w *world) listen(host, at string, l hostfacts.Listener) {
	l.Address = netip.MustParseAddrPort(at)
	w.on(host, func(f *hostfacts.Facts) { f.Listeners = append(f.Listeners, l) })
}

func (w *world) unit(host string, u hostfacts.Unit) {
	w.on(host, func(f *hostfacts.Facts) { f.Units = append(f.Units, u) })
}

func (w *world) check() diag.Problems {
	reach := Reach{CannotConnect: w.mute, CannotListen: w.deaf, NoForwarding: w.forbids}
	for _, l := range Links(w.c, w.f, func(string) bool { return true }) {
		a := Attempt{l, Connected}
		if o, ok := w.outcomes[fmt.Sprintf("%s %s %d", l.From, l.To, l.At.Port())]; ok {
			a.Outcome = o
		}
		reach.Attempts = append(reach.Attempts, a)
	}
	return Check(Inputs{Cluster: w.c, Facts: w.f, Authorities: w.a, Puppet: w.p, Reach: reach, NewBigIPs: []string{"new"}, ServicesLogins: w.logins,
		Downloads: w.downloads, Issuers: w.issuers, Now: today()})
}

// bigIP adds one.
func (w *world) bigIP(manage inventory.Manage) {
	w.c.BigIPs = append(w.c.BigIPs, inventory.BigIP{Name: "f5", PeerAddress: netip.MustParseAddr("10.90.0.5"), Manage: manage})
}

func today() time.Time { return time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC) }

// authority makes a host hold one that ends in so many days.
func (w *world) authority(host, name string, days int) {
	if w.a == nil {
		w.a = map[string][]pki.Description{}
	}
	w.a[host] = append(w.a[host], pki.Description{CommonName: name, CA: true, NotAfter: today().AddDate(0, 0, days)})
}

// words are how severities are shown.
func words() map[diag.Severity]string {
	return map[diag.Severity]string{diag.Error: "FAIL", diag.Warning: "WARN"}
}

// lines are problems, a line each.
func lines(problems diag.Problems) []string {
	out := []string{}
	for _, p := range problems {
		line := fmt.Sprintf("%s %s %s: %s", words()[p.Severity], p.Code, p.Host, p.Summary)
		if p.Waived != "" {
			line += " [waived: " + p.Waived + "]"
		}
		out = append(out, line)
	}
	return out
}

// Each row changes a world on which nothing stands in the way, and says what is
// found then: at and on either side of each threshold.
func TestChecks(t *testing.T) {
	nginx := hostfacts.Listener{PID: 812, Program: "nginx", Exe: "/usr/sbin/nginx", Unit: "nginx.service"}
	found := map[string]bool{}
	for name, test := range rows(nginx) {
		t.Run(name, func(t *testing.T) {
			w := well()
			test.change(w)
			got := w.check()
			want := append([]string{}, test.want...)
			if d := cmp.Diff(want, lines(got)); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
			for _, p := range got {
				found[p.Code] = true
				if p.Measured == "" || p.Wanted == "" || p.Fix == "" || p.At == nil || strings.Contains(p.Fix, "%!") {
					t.Errorf("incomplete: %+v", p)
				}
			}
		})
	}
	for _, c := range checks {
		if !found[c.id] {
			t.Errorf("no row has %s find something", c.id)
		}
	}
}

// What waivers may name is what checks there are.
func TestTheInventoryKnowsAllChecks(t *testing.T) {
	var ids []string
	for _, c := range checks {
		ids = append(ids, c.id)
	}
	slices.Sort(ids)
	if d := cmp.Diff(inventory.PreflightChecks, ids); d != "" {
		t.Errorf("-inventory +checks:\n%s", d)
	}
}

// What fails is told first, and what is waived last, with the reason.
func TestWaivers(t *testing.T) {
	w := well()
	for _, h := range []string{"m1", "n1", "n2"} {
		w.on(h, func(f *hostfacts.Facts) { f.Cgroup = 1 })
	}
	w.on("n2", func(f *hostfacts.Facts) { f.Nameservers = nil })
	w.c.Preflight.Waivers = []inventory.Waiver{
		{Check: "cgroup-v1", Hosts: []string{"m1"}, Reason: "it is small"},
		{Check: "dns-broken", Reason: "no pod needs it"},
	}
	want := []string{
		"FAIL cgroup-v1 n1: it has control groups of version 1, with which the kubelet refuses to start",
		"FAIL cgroup-v1 n2: it has control groups of version 1, with which the kubelet refuses to start",
		"FAIL cgroup-v1 m1: it has control groups of version 1, with which the kubelet refuses to start [waived: it is small]",
		"WARN dns-broken n2: /etc/resolv.conf names no name server, so pods there can only resolve cluster names [waived: no pod needs it]",
	}
	if d := cmp.Diff(want, lines(w.check())); d != "" || !w.check().HasErrors() {
		t.Errorf("-want +got:\n%s", d)
	}
	w.c.Preflight.Waivers[0].Hosts = nil // all
	if w.check().HasErrors() {
		t.Errorf("all is waived: %s", lines(w.check()))
	}
}

// A cluster that runs has everything that would stand in the way of another.
func TestAClusterThatRuns(t *testing.T) {
	w := well()
	for _, h := range w.c.Hosts() {
		w.member(h.Name)
		w.authority(h.Name, "kubernetes", 3650)
		w.on(h.Name, func(f *hostfacts.Facts) {
			f.Leftovers = hostfacts.Leftovers{Kubernetes: []string{"admin.conf", "pki"}, CNI: []string{calicoCNIConfig}, EtcdData: true}
			f.Interfaces = append(f.Interfaces, hostfacts.Interface{Name: "cali12", MTU: 1500, MAC: "ee:ee:ee:ee:ee:ee", Addresses: []netip.Prefix{netip.MustParsePrefix("10.100.1.1/32")}})
			f.Routes = append(f.Routes,
				hostfacts.Route{To: netip.MustParsePrefix("10.100.1.5/32"), Interface: "cali12"},
				hostfacts.Route{To: netip.MustParsePrefix("10.100.1.0/26"), Proto: "bird"},
				hostfacts.Route{To: netip.MustParsePrefix("10.100.2.0/26"), Via: "10.90.0.12", Interface: "eth0", Proto: "bird"})
			for i := range f.Disks {
				f.Disks[i].Free /= 2
			}
		})
		for _, u := range slices.DeleteFunc(Units(), func(u string) bool { return u == fapolicydUnit }) {
			w.unit(h.Name, hostfacts.Unit{Name: u, Active: "active", Enabled: "enabled", Fragment: "/etc/systemd/system/" + u, Ours: true})
		}
		for _, p := range ports(w.c, subject{h, w.f[h.Name]}) {
			w.listen(h.Name, netip.AddrPortFrom(p.at, p.number).String(), hostfacts.Listener{Program: "p", Unit: "kubelet.service"})
		}
		w.listen(h.Name, "[::]:179", hostfacts.Listener{Program: "bird", Exe: "/usr/sbin/bird", Pod: true})
		w.listen(h.Name, "127.0.0.1:2379", hostfacts.Listener{Program: "etcd", Exe: "/opt/drover/etcd/3.6.16/etcd"})
		w.listen(h.Name, "127.0.0.1:16443", hostfacts.Listener{Program: "haproxy", Exe: "/usr/sbin/haproxy", Unit: manifests.HAProxyUnit})
	}
	if got := w.check(); len(got) > 0 {
		t.Errorf("%s", strings.Join(lines(got), "\n"))
	}
}

// A host that joins must differ from those of the cluster, which are not surveyed.
func TestOthers(t *testing.T) {
	w := well()
	delete(w.f, "m1")
	delete(w.f, "n2")
	got := Check(Inputs{Cluster: w.c, Facts: w.f, Others: map[string]Identity{
		"m1": {Hostname: "n1", MachineID: "other"}, "n2": {Hostname: "n2", MachineID: "id1"},
	}})
	want := []string{
		"FAIL machine-id-twice n1: its machine-id id1 is also that of n2: they are copies of one machine, or one machine with two addresses",
		"WARN hostname-twice n1: its host name n1 is also that of m1: logs and Puppet would take one for the other",
	}
	if d := cmp.Diff(want, lines(got)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

func TestNames(t *testing.T) {
	c := &inventory.Cluster{}
	c.API.Endpoint, c.Artifacts.Registry = "k8s.example.net:6443", "10.90.0.252:5000"
	c.Artifacts.Mirror, c.Artifacts.Pull = "http://mirror.example.net:8080/k8s", inventory.PullHosts
	if d := cmp.Diff([]string{"k8s.example.net", "mirror.example.net"}, Names(c)); d != "" {
		t.Error(d)
	}
	c.Artifacts.Pull, c.Artifacts.Registry = inventory.PullPush, "k8s.example.net"
	if d := cmp.Diff([]string{"k8s.example.net"}, Names(c)); d != "" {
		t.Error(d)
	}
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
