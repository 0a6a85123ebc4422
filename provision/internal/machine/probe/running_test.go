package probe

import (
	"cmp"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

// machine is a directory tree, by relative name. A content that begins with "->" makes a link, and "" removes the
// entry. The programs nft and iptables-legacy print the file answers/PROGRAM-LAST_ARGUMENT.
type machine map[string]string

const (
	answering = "#!/bin/sh\nfor a; do :; done\ncat \"${0%/bin/*}/answers/${0##*/}-$a\" 2>/dev/null && exit\n" +
		"echo 'Error: No such file or directory' >&2; exit 1\n"
	calicoForward = "\t\tcounter jump cali-FORWARD\n\t\tmeta mark & 0x00010000 == 0x00010000 counter accept\n"
	dropping      = "\t\ttype filter hook forward priority filter; policy drop;\n"
	forwardDrops  = "table ip filter {\n\tchain INPUT {\n\t}\n\tchain FORWARD {\n" + dropping + "\t}\n}\n"
	replacing     = "[Service]\nExecStart=\nExecStart=/bin/sleep 9\n"
	// As systemd prints them: MainPID comes before Id, and a scope has none.
	shownUnits = "Id=init.scope\nActiveState=active\n\nMainPID=7\nId=kube-proxy.service\nActiveState=active\n\n" +
		"MainPID=6\nId=containerd.service\nActiveState=active\n\nMainPID=8\nId=kubelet.service\nActiveState=active\n\nId=init.scope\nActiveState=active"
)

// startedAt returns /proc/PID/stat of a process that started so many hundredths of a second after the boot.
func startedAt(ticks string) string {
	return "7 (a b) S" + strings.Repeat(" 0", 18) + " " + ticks + " 0 0\n"
}

func wellMachine() machine {
	return machine{
		"bin/nft":                    answering,
		"answers/nft-chains":         "table ip filter {\n\tchain FORWARD {\n\t\ttype filter hook forward priority filter; policy accept;\n\t}\n}\n",
		"answers/nft-FORWARD":        calicoForward,
		"answers/nft-nat-prerouting": "\t\tjump services\n", "answers/nft-cali-from-hep-forward": "\n",
		"opt/drover/kube-proxy/current": "->1", "opt/drover/kube-proxy/1/kube-proxy": "program",
		"opt/drover/kubelet/current": "->1", "opt/drover/kubelet/1/kubelet": "program",
		"proc/7/exe": "->../../opt/drover/kube-proxy/1/kube-proxy", "proc/8/exe": "->../../opt/drover/kubelet/1/kubelet",
		"proc/uptime": "1000.00 5.00\n", "proc/7/stat": startedAt("100"), "proc/9/stat": startedAt("100"),
		"proc/9/comm": "calico-node\n", "proc/9/cmdline": "calico-node\x00-felix\x00", "proc/9/ns/net": "->../../self/ns/net", "proc/self/ns/net": "net",
		manifests.KubeProxyConfigPath: "kind: KubeProxyConfiguration\nmode: nftables\n",
	}
}

// running returns the lines of the probe's section "running" on the machine, joined by "; ".
func (m machine) running(t *testing.T, pods netip.Prefix) string {
	t.Helper()
	root := t.TempDir()
	for _, program := range []string{"cat", "find", "grep", "readlink", "timeout", "tr"} {
		found, err := exec.LookPath(program)
		if err != nil {
			t.Fatal(err)
		}
		m["bin/"+program] = "->" + found
	}
	for name, content := range m {
		name = filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if target, link := strings.CutPrefix(content, "->"); link {
			err = cmp.Or(err, os.Symlink(target, name))
		} else if content != "" {
			err = cmp.Or(err, os.WriteFile(name, []byte(content), 0o755))
		}
		if age, bad := time.ParseDuration(strings.TrimPrefix(content, "age ")); bad == nil {
			err = cmp.Or(err, os.Chtimes(name, time.Time{}, time.Now().Add(-age)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	code, variables := Scope{Units: []string{manifests.KubeProxyUnit}, PodNetwork: pods}.running()
	script := host.Header("test", append(variables, [2]string{"root", root}, [2]string{"shown", shownUnits})...) + code + "section_running; :"
	sh := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(string(script), ":/usr/sbin:/sbin", "", 1))
	sh.Env = []string{"PATH=" + root + "/bin"}
	out, err := sh.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.NewReplacer(root, "", "\n", "; ").Replace(strings.TrimSpace(string(out)))
}

func TestWhatAHostRuns(t *testing.T) {
	const well, drops = "proxy nft; calico nft", "drops nft ip filter FORWARD; "
	const behindNM = "run/NetworkManager/no-stub-resolv.conf"
	const kubeadm = "usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"
	flushed := func(more machine) machine {
		maps.Copy(more, machine{"answers/nft-chains": "\n", "answers/nft-FORWARD": "", "answers/nft-nat-prerouting": ""})
		return more
	}
	both := func(environment string) machine {
		return machine{
			"proc/9/environ": environment, "proc/net/ip_tables_names": "filter\n", "bin/iptables-legacy": answering,
			"answers/iptables-legacy-FORWARD": "-A FORWARD -j cali-FORWARD\n",
		}
	}
	firewalld := func(rules string) machine {
		return machine{
			"answers/nft-chains":         "table inet firewalld {\n\tchain filter_FORWARD {\n\t\ttype filter hook forward priority filter + 10; policy accept;\n",
			"answers/nft-filter_FORWARD": "\t\tct status dnat accept\n\t\toifname \"eth0\" accept\n" + rules + "\t\treject with icmpx admin-prohibited\n",
		}
	}
	policy := func(rules, user string) machine {
		return machine{"answers/nft-chains": forwardDrops, "answers/nft-FORWARD": dropping + calicoForward + rules, "answers/nft-DOCKER-USER": user}
	}
	for name, test := range map[string]struct {
		changes machine
		want    string
	}{
		"well":               {nil, well},
		"another program":    {machine{"proc/8/exe": "->/bin/sh"}, "program kubelet.service /bin/sh; " + well},
		"frozen":             {machine{"proc/8/stat": "8 (kubelet) T 1\n"}, "frozen kubelet.service; " + well},
		"a process has gone": {machine{"proc/8/exe": ""}, well},
		"a drop-in":          {machine{kubeadm: replacing}, "drop-in kubelet.service /" + kubeadm + "; " + well},
		"a hidden drop-in":   {machine{kubeadm: replacing, "etc/systemd/system/kubelet.service.d/10-kubeadm.conf": "->/dev/null"}, well},
		"harmless drop-ins":  {machine{kubeadm: "[Service]\n#ExecStart=\nExecStartPre=/bin/true\n", kubeadm + ".old": replacing}, well},

		"flushed":           {flushed(machine{}), "proxy missing; calico missing"},
		"emptied chains":    {machine{"answers/nft-FORWARD": "chain FORWARD {}\n", "answers/nft-nat-prerouting": "chain x {}\n"}, "proxy missing; calico missing"},
		"just started":      {flushed(machine{"proc/7/stat": startedAt("95000"), "proc/9/stat": startedAt("95000")}), ""},
		"a pod named Felix": {flushed(machine{"proc/9/ns/net": "other"}), "proxy missing; no-felix"},
		"Calico 3.33":       {flushed(machine{"proc/9/comm": "calico\n", "proc/9/cmdline": "calico\x00component\x00felix\x00"}), "proxy missing; calico missing"},
		"no iptables":       {machine{"answers/nft-FORWARD": "", "proc/net/ip_tables_names": "raw\nfilter\n"}, "proxy nft; legacy in use"},
		"RHEL's iptables": {
			machine{"bin/iptables": answering, "proc/net/ip_tables_names": "raw\nfilter\n", "proc/9/environ": "FELIX_IPTABLESBACKEND=NFT\x00"}, "proxy nft; legacy stale; calico nft",
		},
		"both, and pinned": {both("FELIX_IPTABLESBACKEND=NFT\x00"), "proxy nft; legacy stale; calico nft"},
		"both, not pinned": {both("A=1\x00"), "proxy nft; legacy in use; calico nft"},
		"like Ubuntu": {
			machine{
				"etc/resolv.conf": "nameserver 127.0.0.53", "run/systemd/resolve/resolv.conf": "nameserver 10.0.0.53\n", "run/systemd/netif/state": "up",
				"usr/lib/systemd/logind.conf.d/a.conf": "#InhibitDelayMaxSec=5\nInhibitDelayMaxSec = 1min 30s\n", manifests.LogindPath: "InhibitDelayMaxSec=40\n",
				"etc/ufw/ufw.conf": "ENABLED=yes\n", "bin/ufw": "program", "etc/default/ufw": "DEFAULT_FORWARD_POLICY=\"REJECT\"\n",
			},
			"service resolv /run/systemd/resolve/resolv.conf; service networkd; service delay 1min 30s; manager ufw; strict; " + well,
		},
		"a stub that is not used": {machine{"etc/resolv.conf": "nameserver 10.0.0.53\n", "run/systemd/resolve/resolv.conf": "nameserver 10.0.0.54\n"}, well},
		"a stub behind a stub":    {machine{"etc/resolv.conf": "nameserver 127.0.0.53\n", "run/systemd/resolve/resolv.conf": "nameserver 127.0.0.1\n"}, well},
		"a resolver of its own":   {machine{"etc/resolv.conf": "nameserver 127.0.0.1\n", behindNM: "nameserver 10.0.0.54\n"}, well},
		"NetworkManager's dnsmasq": {
			machine{"etc/resolv.conf": "# Generated by NetworkManager\nnameserver 127.0.0.1\n", behindNM: "nameserver 10.0.0.54\n"}, "service resolv /" + behindNM + "; " + well,
		},
		"firewalld":                {firewalld(""), "manager firewalld; drops nft inet firewalld filter_FORWARD; " + well},
		"firewalld, with a policy": {firewalld("\t\tip daddr 10.100.0.0/16 accept\n"), "manager firewalld; " + well},
		"no nft":                   {machine{"bin/nft": ""}, ""},
		"nft fails":                {machine{"bin/nft": "#!/bin/sh\necho 'Error: Operation not permitted' >&2; exit 1\n"}, ""},
		"legacy, and no tool":      {machine{"answers/nft-FORWARD": "", "proc/net/ip_tables_names": "nat\nfilter\n"}, "proxy nft"},
		"Calico's own nftables":    {machine{"answers/nft-FORWARD": "", "answers/nft-filter-FORWARD": "chain x {}\n"}, "proxy nft"},
		"legacy, and dropping": {
			machine{
				"answers/nft-FORWARD": "", "proc/net/ip_tables_names": "filter\n", "bin/iptables-legacy": answering,
				"answers/iptables-legacy-FORWARD":               "-P FORWARD DROP\n-A FORWARD -j cali-FORWARD\n-A FORWARD -m mark --mark 0x10000/0x10000 -j ACCEPT\n-A FORWARD -i docker0 -j ACCEPT\n",
				"answers/iptables-legacy-cali-from-hep-forward": "-N cali-from-hep-forward\n",
			},
			"drops iptables-legacy ip filter FORWARD; proxy nft; legacy in use; calico iptables-legacy",
		},

		"a policy": {policy("", ""), drops + well},
		"what Docker leaves": {
			policy("\t\tjump DOCKER-USER\n\t\tct state related,established accept\n\t\tiifname \"docker0\" oifname != \"docker0\" accept\n", "\t\treturn\n"), drops + well,
		},
		"a rule for pods":     {policy("\t\tjump DOCKER-USER\n", "\t\tip daddr 10.100.0.0/16 accept\n"), well},
		"an unreadable chain": {policy("\t\tjump DOCKER-USER\n", ""), well},
		"only IPv6":           {machine{"answers/nft-chains": strings.Replace(forwardDrops, "ip", "ip6", 1)}, well},
	} {
		t.Run(name, func(t *testing.T) {
			m := wellMachine()
			maps.Copy(m, test.changes)
			if got := m.running(t, netip.Prefix{}); got != test.want {
				t.Errorf("got  %q\nwant %q", got, test.want)
			}
		})
	}
}

// Before Calico's rules leave legacy iptables, rules of the operator must accept what they have accepted.
func TestWhatReplacesLegacyRules(t *testing.T) {
	const from, to, own = "-A FORWARD -s 10.100.0.0/16 -j ACCEPT\n", "-A FORWARD -d 10.100.0.0/16 -j ACCEPT\n", "-A INPUT -i cali+ -m comment --comment \"100 pods\" -j ACCEPT\n"
	for rules, want := range map[string]string{
		from + to + own: "",
		to + own:        "FORWARD",
		from + own + "-A OUTPUT -d 10.100.0.0/16 -j ACCEPT\n":                 "FORWARD",
		from + to + "-A INPUT -s 10.100.0.0/16 -p tcp --dport 22 -j ACCEPT\n": "INPUT",
	} {
		m := wellMachine()
		maps.Copy(m, machine{
			"proc/net/ip_tables_names": "filter\n", "bin/iptables-legacy": answering, "answers/iptables-legacy--S": rules,
			"answers/iptables-legacy-FORWARD": "-P FORWARD DROP\n-A FORWARD -j cali-FORWARD\n",
			"answers/iptables-legacy-INPUT":   "-P INPUT ACCEPT\n-A INPUT -j cali-INPUT\n-A INPUT -j REJECT --reject-with icmp-host-prohibited\n",
		})
		drops, _, _ := strings.Cut(m.running(t, netip.MustParsePrefix("10.100.0.0/16")), "proxy nft")
		if got := strings.NewReplacer("drops iptables-legacy ip filter ", "", "; ", "").Replace(drops); got != want {
			t.Errorf("%q drops, not %q, with\n%s", got, want, rules)
		}
	}
}

func TestObstaclesOfPods(t *testing.T) {
	const (
		routes = "answers/ip-10.100.0.0_16"
		own    = "10.100.1.7 dev cali12 scope link \nblackhole 10.100.1.0/26 proto bird \n10.100.2.0/26 via 10.0.0.2 dev eth0 proto bird \n" +
			"10.100.3.0/26 via 10.0.0.3 dev eth0 proto bird \n10.100.4.0/26 via 10.100.4.0 dev vxlan.calico onlink \n"
		links      = "cali12@if3 UP ee:ee <BROADCAST,MULTICAST,UP,LOWER_UP>\nother@if4 DOWN ee:ee <BROADCAST,MULTICAST>\n"
		forwarding = "proc/sys/net/ipv4/conf/eth0/forwarding"
		database   = "io.containerd.metadata.v1.bolt/meta.db"
	)
	for name, test := range map[string]struct {
		changes machine
		want    string
	}{
		"well":               {nil, ""},
		"no ip":              {machine{"bin/ip": ""}, ""},
		"a route":            {machine{routes: own + "blackhole 10.100.2.5 \n"}, "route blackhole 10.100.2.5"},
		"a rule":             {machine{"answers/ip-show": "0:\tfrom all lookup local\n9:\tfrom all to 10.100.0.0/16 prohibit\n"}, "rule 9:\tfrom all to 10.100.0.0/16 prohibit"},
		"a link's sysctl":    {machine{forwarding: "0"}, "forwarding eth0"},
		"the host's sysctl":  {machine{forwarding: "0\n", "proc/sys/net/ipv4/ip_forward": "0\n"}, ""},
		"a link":             {machine{"answers/ip-veth": links + "cali34@if5 DOWN ee:ee <BROADCAST,MULTICAST>\n"}, "link cali34"},
		"a new pod's link":   {machine{"answers/ip-veth": "cali34@if5 DOWN ee:ee <BROADCAST>\n", "bin/sleep": "#!/bin/sh\n: >\"${0%/bin/*}/answers/ip-veth\"\n"}, ""},
		"a hidden database":  {machine{"proc/6/fd/8": "->../../../disk/" + database, "disk/" + database: "data"}, "hidden containerd"},
		"a deleted database": {machine{"proc/6/fd/8": "->/var/lib/containerd/" + database + " (deleted)"}, ""},
		"a lost plugin":      {machine{"opt/cni/bin/calico": ""}, "cni /opt/cni/bin/calico"},
		"a token that lasts": {machine{"etc/cni/net.d/calico-kubeconfig": "age 23h"}, ""},
		"an expired token":   {machine{"etc/cni/net.d/calico-kubeconfig": "age 25h"}, "token /etc/cni/net.d/calico-kubeconfig"},
		"before Calico runs": {machine{"opt/cni/bin/calico": "", "proc/9/comm": "", "proc/7/stat": startedAt("95000")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := wellMachine()
			maps.Copy(m, machine{
				"bin/ip":    "#!/bin/sh\nfor a; do :; done\ncat \"${0%/bin/*}/answers/ip-$(echo \"$a\" | tr / _)\"\n",
				"bin/sleep": "#!/bin/sh\n", routes: own, "answers/ip-veth": links, forwarding: "1\n", "proc/sys/net/ipv4/ip_forward": "1\n",
				"opt/drover/containerd/current/bin/containerd": "program", "proc/6/exe": "->../../opt/drover/containerd/current/bin/containerd",
				"var/lib/containerd/" + database: "data", "proc/6/fd/8": "->../../../var/lib/containerd/" + database,
				"etc/cni/net.d/10-calico.conflist": "{}", "etc/cni/net.d/calico-kubeconfig": "{}", "var/lib/calico/nodename": "n",
				"opt/cni/bin/calico": "program", "opt/cni/bin/calico-ipam": "program",
			})
			maps.Copy(m, test.changes)
			want := strings.TrimSuffix("proxy nft; calico nft; obstacle "+test.want, "; obstacle ")
			if got := m.running(t, netip.MustParsePrefix("10.100.0.0/16")); got != want {
				t.Errorf("got  %q\nwant %q", got, want)
			}
		})
	}
}
