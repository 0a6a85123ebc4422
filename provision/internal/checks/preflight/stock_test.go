package preflight

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/interference"
)

// stockRows are hosts as their makers ship them, or as hardening guides leave them.
func stockRows() map[string]row {
	type facts = hostfacts.Facts
	node := func(change func(*facts), want ...string) row {
		return row{change: func(w *world) { w.on("n1", change) }, want: want}
	}
	with := func(first func(*world), r row) row {
		return row{change: func(w *world) { first(w); r.change(w) }, want: r.want}
	}
	bigIP := func(w *world) { w.bigIP(inventory.ManageManual) }
	swap := func(f *facts) { f.Swap, f.Kernel = gib, "6.12.0" }
	office := func(f *facts) { f.Routes[0].Interface, f.StrictLinks = "eth1", []string{"eth0", "eth1"} }
	return map[string]row{
		"no curl": node(func(f *facts) { f.Commands["curl"] = false },
			"FAIL package-missing n1: it lacks the package curl (there is no command curl): hosts download releases with it"),
		"no curl, and no download": with(func(w *world) { w.c.Artifacts.Pull = inventory.PullPush }, node(func(f *facts) { f.Commands["curl"] = false })),
		"a minimal RHEL": node(func(f *facts) {
			f.Commands["dnf"], f.Commands["dbus-broker"] = true, true
			f.Commands["tar"], f.Commands["iptables"], f.Commands["dbus-daemon"] = false, false, false
		}, "FAIL package-missing n1: it lacks the packages tar (releases are unpacked with it), iptables-nft (drover removes Calico's rules with it)"),
		"no CAs": node(func(f *facts) { f.Commands["update-ca-certificates"] = false },
			"FAIL package-missing n1: it lacks the package ca-certificates (there is no command update-ca-certificates): downloads over HTTPS are verified with it"),
		"a member without ipset": with(func(w *world) { w.member("n1") }, node(func(f *facts) { f.Commands["ipset"] = false },
			"WARN package-missing n1: it lacks the package ipset (there is no command ipset): drover removes Calico's address sets with it")),
		"no openssl": node(func(f *facts) { f.Commands["openssl"] = false },
			"WARN package-missing n1: it lacks the package openssl (there is no command openssl): a master signs drover's certificate with it, so that the CA's key stays there"),
		"a stripped system": node(func(f *facts) { f.MissingBase = []string{"find"} }, "FAIL package-missing n1: its base system lacks what drover calls: find"),
		"RHEL 8": node(func(f *facts) { f.Glibc, f.Kernel = "2.28", "4.18.0" },
			"FAIL glibc-old n1: it has glibc 2.28, and the releases of containerd need 2.34",
			"FAIL kernel-feature n1: its kernel is 4.18.0, and kube-proxy's mode nftables needs 5.13"),
		"RHEL 9": node(func(f *facts) { f.Glibc, f.Kernel = "2.34", "5.14.0-427.el9.x86_64" }),
		"a cloud image": node(func(f *facts) { f.Features["nft_compat"], f.Features["xt_set"] = hostfacts.No, hostfacts.No },
			"FAIL kernel-feature n1: its kernel 6.1.0 has no nft_compat, xt_set, neither built in nor as a module, which pods need"),
		"an updated kernel": node(func(f *facts) { f.Features["veth"] = hostfacts.Removed },
			"FAIL kernel-feature n1: the modules of its running kernel 6.1.0 are not on the disk, as after an update"),
		"hardened": node(func(f *facts) {
			f.FIPS, f.NoExec, f.Blocked = true, []string{"/opt/drover"}, map[string]string{"overlay": "/etc/modprobe.d/cis.conf"}
			f.Units = []hostfacts.Unit{{Name: fapolicydUnit, Active: "active"}}
		}, "FAIL fapolicyd n1: fapolicyd is on, and refuses programs that no package has brought",
			"FAIL fips-mode n1: its kernel is in FIPS mode and refuses TCP MD5, so no BGP session with a password comes up",
			"FAIL kernel-feature n1: /etc/modprobe.d/cis.conf keeps the kernel module overlay from being loaded, which pods need",
			"FAIL noexec n1: /opt/drover is on a file system with noexec, so the programs that go there cannot run"),
		"no localhost": node(func(f *facts) { f.NoLocalhost = true },
			"FAIL localhost-unknown n1: /etc/hosts has no address for localhost, on which Calico's health check listens"),
		"a second network, and no client": node(office),
		"strict on one network":           with(bigIP, node(func(f *facts) { f.StrictLinks = []string{"eth0"} })),
		"a second network": with(bigIP, node(office,
			"FAIL return-path n1: clients' packets come in on eth0 and its default route is on eth1, so its strict rp_filter drops them")),
		"no default route": with(bigIP, node(func(f *facts) { f.Routes = f.Routes[1:] },
			"WARN return-path n1: it has no default route, so it can answer clients only where a BIG-IP uses SNAT")),
		"swap on a node":          node(swap),
		"swap on an older kernel": node(func(f *facts) { f.Swap = gib }, "WARN swap-on n1: 1.0 GiB of swap are on, and a kernel before 6.3 can write pods' Secrets to it"),
		"swap on a master": {
			change: func(w *world) { w.on("m1", swap) },
			want:   []string{"WARN swap-on m1: 1.0 GiB of swap are on, so etcd can stall, and the cluster's keys can be written to it"},
		},
		"swap that the inventory forbids": with(func(w *world) { w.c.KubeNodes[0].Kubelet.Config = inventory.Settings{"failSwapOn": true} },
			node(swap, "FAIL swap-on n1: 1.0 GiB of swap are on, with which the kubelet refuses to start")),
	}
}

// The fix for a port names the firewall, and its zone, only if that has the port closed.
func TestFixNamesTheCauseThatWasSeen(t *testing.T) {
	open := func(zone, ports, from string) []hostfacts.Opening {
		return []hostfacts.Opening{{Zone: zone, Ports: ports, From: netip.MustParsePrefix(from)}}
	}
	const all, others = "0.0.0.0/0", "192.0.2.0/24"
	for _, test := range []struct {
		manager interference.Manager
		hostfacts.Firewall
		want string
	}{
		{interference.UFW, hostfacts.Firewall{Default: "ufw"}, "`ufw allow 10250,179/tcp`"},
		{interference.UFW, hostfacts.Firewall{Default: "ufw", Open: open("ufw", "10000-11000", all)}, "or one between them"},
		{interference.UFW, hostfacts.Firewall{Default: "ufw", Open: open("ufw", "10250", "10.0.0.0/8")}, "or one between them"},
		{interference.UFW, hostfacts.Firewall{Default: "ufw", Open: open("ufw", "10250", others)}, "ufw allow from $a to any port 10250 proto tcp"},
		{interference.UFW, hostfacts.Firewall{Default: "ufw", Open: open("ufw", "179", others)}, "`ufw allow 10250/tcp`"},
		{interference.Firewalld, hostfacts.Firewall{Default: "public", Bound: [][]string{{"dmz", "eth0"}}, Open: append(open("public", "10250", all), open("dmz", "179", all)...)},
			"--zone=dmz --add-port=10250/tcp`"},
		{interference.Firewalld, hostfacts.Firewall{Default: "public", Bound: [][]string{{"work", "10.0.0.0/8"}, {"dmz", "eth0"}}}, "--zone=work "},
	} {
		w := well()
		w.outcomes["m1 n1 10250"] = TimedOut
		w.on("n1", func(f *hostfacts.Facts) { f.Foreign.Manager, f.Firewall = test.manager, test.Firewall })
		if got := w.check(); len(got) != 1 || !strings.Contains(got[0].Fix, test.want) {
			t.Errorf("want %q: %#v", test.want, got)
		}
	}
}

// Calico's rules do not leave legacy iptables while they cannot be deleted there, or are all that accepts pods' traffic.
func TestWhatStopsTheMoveOfRules(t *testing.T) {
	w := well()
	w.member("m1")
	w.on("m1", func(f *hostfacts.Facts) {
		f.Commands["iptables"] = false
		f.Foreign.Add("drops iptables-legacy ip filter FORWARD")
	})
	for moves, want := range map[bool]diag.Severity{true: diag.Error, false: diag.Warning} {
		got := Check(Inputs{Cluster: w.c, Facts: w.f, MovesRules: func(string) bool { return moves }})
		if len(got) != 2 || got[0].Severity != want || got[1].Severity != want {
			t.Errorf("moves %t: %#v", moves, got)
		}
	}
}
