package hostfacts

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

type local = hosttest.Local

// The script tells what this machine is, of which some can be known otherwise.
func TestThisMachine(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ahead := func() time.Time { return time.Now().Add(-300 * time.Second) } // what is compared with is behind
	f, err := Probe(t.Context(), local{Banner: "Welcome!\n@@ not a section\n"}, Scope{
		Commands: []string{"sh", "no-such-command"}, Units: []string{"kubelet.service"}, Names: []string{"localhost", "no-such-name.invalid"},
	}, ahead)
	if err != nil {
		t.Fatal(err)
	}
	if f.Host != "here" || f.OS.ID == "" || f.Kernel == "" || f.Arch == "" || f.CPUs < 1 || f.Memory < 1<<20 || f.Hostname == "" || f.Login == "" {
		t.Errorf("machine: %+v", f)
	}
	if want, err := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_max"); err == nil && fmt.Sprintln(f.Conntrack) != string(want) {
		t.Errorf("%d connections, want %s", f.Conntrack, want)
	}
	if d := f.Clock.Offset - 300*time.Second; d.Abs() > f.Clock.Error+time.Millisecond || f.Clock.Error > 20*time.Second {
		t.Errorf("clock: %+v", f.Clock)
	}
	if d := cmp.Diff(map[string]bool{"sh": true, "no-such-command": false}, f.Commands); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(map[string]bool{"localhost": true, "no-such-name.invalid": false}, f.Resolves); d != "" {
		t.Error(d)
	}
	if len(f.Disks) != 6 || f.Disks[0].Path != "/" || f.Disks[0].Mount != "/" || f.Disks[0].Size < 1<<20 || f.Disks[0].Free > f.Disks[0].Size {
		t.Errorf("disks: %+v", f.Disks)
	}
	if f.Cgroup != 1 && f.Cgroup != 2 || len(f.Features) != len(Modules())+1 {
		t.Errorf("kernel: %d, %v", f.Cgroup, f.Features)
	}
	mine := netip.MustParseAddrPort(l.Addr().String())
	for _, got := range f.Listeners {
		if got.Address == mine {
			if exe, _ := os.Executable(); got.PID != os.Getpid() || got.Exe != exe || got.Program == "" {
				t.Errorf("who listens: %+v", got)
			}
			return
		}
	}
	t.Errorf("%s is not among %+v", mine, f.Listeners)
}

// Whatever of an answer is lost, the rest is not taken for a host.
// Whose a listener is says the hierarchy in which systemd keeps its units, whichever of a
// kernel's two that is; in the other everything is at the top.
func TestListenersUnit(t *testing.T) {
	for name, groups := range map[string]string{
		"v2":                "0::/system.slice/drover-haproxy.service\n",
		"v1":                "4:memory:/x\n1:name=systemd:/system.slice/drover-haproxy.service\n0::/\n",
		"v2, hybrid kernel": "1:name=systemd:/\n0::/system.slice/drover-haproxy.service\n",
		"v1, hybrid kernel": "1:name=systemd:/system.slice/drover-haproxy.service\n0::/other\n",
	} {
		t.Run(name, func(t *testing.T) {
			proc := t.TempDir()
			if err := errors.Join(
				os.MkdirAll(proc+"/net", 0o755), os.MkdirAll(proc+"/42/fd", 0o755), os.Symlink("socket:[777]", proc+"/42/fd/3"),
				os.Symlink("/opt/two\nlines/haproxy", proc+"/42/exe"),
				os.WriteFile(proc+"/net/tcp", []byte("  sl\n 0: 0100007F:192B 00000000:0000 0A 0:0 0:0 0 0 0 777 1\n"), 0o644),
				os.WriteFile(proc+"/42/cgroup", []byte(groups), 0o644), os.WriteFile(proc+"/42/comm", []byte("haproxy\n"), 0o644),
			); err != nil {
				t.Fatal(err)
			}
			out, err := exec.Command("sh", "-c", strings.ReplaceAll(string(ListenersScript()), "/proc", proc)+"\nlisteners").Output()
			if err != nil {
				t.Fatal(err)
			}
			all, err := ParseListeners(string(out))
			if err != nil || len(all) != 1 || all[0].Unit != "drover-haproxy.service" {
				t.Errorf("%+v %v of:\n%s", all, err, out)
			}
		})
	}
}

func TestAnAnswerWithoutItsEnd(t *testing.T) {
	whole, err := os.ReadFile("testdata/host.txt")
	if err != nil {
		t.Fatal(err)
	}
	for cut := 0; cut < len(whole)-len("end")-1; cut += 5 {
		if f, err := parse(host.Result{Stdout: whole[:cut]}, time.Time{}, time.Time{}); err == nil {
			t.Fatalf("cut after %d bytes it reads as %+v", cut, f)
		}
	}
}

// A file whose last line lacks its end is told of by itself, and not with the next one.
func TestALastLineWithoutItsEnd(t *testing.T) {
	resolv := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(resolv, []byte("nameserver 10.0.0.53"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(string(Scope{Names: []string{"localhost"}}.Script()), "/etc/resolv.conf", resolv)
	res, err := local{}.Probe(t.Context(), host.Cmd{Argv: []string{"sh", "-s"}, Stdin: strings.NewReader(script)})
	if err != nil {
		t.Fatal(err)
	}
	f, err := parse(res, time.Time{}, time.Time{})
	if err != nil || !slices.Equal(f.Nameservers, []string{"10.0.0.53"}) || !f.Resolves["localhost"] {
		t.Errorf("nameservers %q, resolves %v, error %v", f.Nameservers, f.Resolves, err)
	}
}

func TestParse(t *testing.T) {
	text, err := os.ReadFile("testdata/host.txt")
	if err != nil {
		t.Fatal(err)
	}
	at := time.Unix(1_700_000_000, 0)
	got, err := parse(host.Result{Stdout: text}, at, at.Add(2*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	prefix, socket := netip.MustParsePrefix, netip.MustParseAddrPort
	want := Facts{
		OS: OS{"debian", "12", "Debian GNU/Linux 12 (bookworm)"}, Kernel: "6.1.0-13-amd64", Arch: "x86_64", CPUs: 4, Memory: 8 << 30, Swap: 1 << 20, Conntrack: 262144,
		// Told at 0.9 s and 1.3 s of the 2 s, by a clock that is 10 s ahead.
		Clock: Clock{Offset: 10*time.Second + 100*time.Millisecond, Error: 800 * time.Millisecond},
		Login: "ops", Sudo: true,
		Hostname: "n1", MachineID: "8588d02f10df320ba3bb7d04b207c938", ProductUUID: "u-1", BootID: "7388d5a7",
		NetworkSeen: true,
		Interfaces: []Interface{
			{Name: "lo", MTU: 65536, Addresses: []netip.Prefix{prefix("127.0.0.1/8"), prefix("::1/128")}},
			{Name: "eth0", MTU: 1500, MAC: "ce:a2:2f:2f:9a:4c", Addresses: []netip.Prefix{prefix("10.98.0.21/24")}},
			{Name: "ppp0", MTU: 1492, Addresses: []netip.Prefix{prefix("10.0.0.1/32")}},
		},
		Routes: []Route{
			{To: prefix("0.0.0.0/0"), Via: "10.98.0.254", Interface: "eth0"},
			{To: prefix("10.98.0.0/24"), Interface: "eth0", Proto: "kernel"},
			{Kind: "blackhole", To: prefix("10.100.1.0/26"), Proto: "bird"},
			{To: prefix("10.100.1.7/32"), Interface: "cali1"},
			{To: prefix("10.5.0.0/16"), Via: "10.98.0.1", Interface: "eth0"},
		},
		Listeners: []Listener{
			{Address: socket("0.0.0.0:22"), PID: 77, Program: "sshd", Exe: "/usr/sbin/sshd", Unit: "ssh.service"},
			{Address: socket("127.0.0.1:2381"), PID: 90, Program: "two words", Exe: "/opt/drover/etcd/3/etcd", Unit: "etcd.service"},
			{Address: socket("[::]:179"), PID: 99, Program: "bird", Pod: true},
			{Address: socket("[::1]:10250")},
		},
		Nameservers: []string{"10.255.255.53", "::1"}, Resolves: map[string]bool{"mirror": true, "registry": false},
		Disks: []Disk{
			{Path: "/", Mount: "/", Source: "overlay", Type: "overlay", Size: 264212084 << 10, Free: 54608904 << 10, Inodes: 16777216, InodesFree: 15899034},
			{Path: "/opt", Mount: "/a b", Source: "/dev/vdb", Type: "btrfs", Size: 1024, Free: 0},
		},
		ReadOnly: []string{"/etc"},
		Commands: map[string]bool{"nft": true}, MissingFiles: []string{"/usr/sbin/haproxy"}, Features: map[string]Answer{Overlay: Yes, NFTables: Unknown}, Cgroup: 2,
		Units: []Unit{
			{Name: "kubelet.service", Active: "active", Enabled: "enabled", Fragment: "/etc/systemd/system/kubelet.service", Ours: true},
			{Name: "docker.service", Active: "inactive", Enabled: "disabled", Fragment: "/lib/systemd/system/docker.service"},
		},
		Leftovers: Leftovers{Kubernetes: []string{"pki"}, CNI: []string{"10-calico.conflist"}, EtcdData: true},
		Drover:    DroverState{Member: true, Cluster: "one", Began: true, Etcd: true},
	}
	if d := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.Prefix) bool { return a == b }), cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// A member's authorities are told by what their certificates say.
func TestAuthorities(t *testing.T) {
	text, err := os.ReadFile("testdata/host.txt")
	if err != nil {
		t.Fatal(err)
	}
	ca, err := pki.NewCA("etcd-ca", time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	const garbage = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	told := strings.Replace(string(text), marker+"finish", marker+"authorities\n"+garbage+string(ca.CertPEM())+"no certificate\n"+marker+"finish", 1)
	got, err := parse(host.Result{Stdout: []byte(told)}, time.Time{}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]pki.Description{ca.Describe()}, got.Authorities); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	for _, a := range pki.CAs() {
		if !strings.Contains(string(Scope{}.Script()), a.Cert.Path) {
			t.Errorf("it does not look at %s", a.Cert.Path)
		}
	}
}

// The script writes nothing: nowhere but to its own output and to nothing at all,
// and by no command that is not known to look only.
func TestTheScriptOnlyLooks(t *testing.T) {
	for _, m := range regexp.MustCompile(`>+\s*(\S+)`).FindAllStringSubmatch(string(ListenersScript()+script), -1) {
		if to := strings.TrimRight(m[1], `;)"`); to != "/dev/null" && to != "&1" {
			t.Errorf("it writes to %s", to)
		}
	}
	// Run with these programs alone, and no others, it gets to its end.
	t.Run("with few programs", runsWithFewPrograms)
}

func runsWithFewPrograms(t *testing.T) {
	bin := t.TempDir()
	for _, name := range []string{"sh", "cat", "date", "uname", "nproc", "id", "ip", "find", "readlink", "df", "stat", "systemctl", "timeout", "getent", "grep"} {
		path := tiertest.Program(t, name)
		if err := os.Symlink(path, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.CommandContext(t.Context(), filepath.Join(bin, "sh"), "-s")
	c.Env = []string{"PATH=" + bin}
	c.Stdin = strings.NewReader(strings.Replace(string(Scope{Units: []string{"kubelet.service"}}.Script()), "PATH=$PATH:/usr/sbin:/sbin\n", "", 1))
	var out, errs strings.Builder
	c.Stdout, c.Stderr = &out, &errs
	if err := c.Run(); err != nil || strings.Contains(errs.String(), "not found") || !strings.HasSuffix(out.String(), marker+"end\n") {
		t.Errorf("%v: %s", err, errs.String())
	}
}

// Another script neither fails the survey nor, by its duration, makes the host's clock less certain.
func TestProbeWith(t *testing.T) {
	f, res, err := ProbeWith(t.Context(), local{}, Scope{}, time.Now, host.Script{Text: "marker=other; sleep 2; echo out; echo no >&2; exit 3"})
	if err != nil || f.CPUs == 0 || string(res.Stdout) != "out\n" || string(res.Stderr) != "no" || res.Exit != 3 {
		t.Fatalf("%v, %d CPUs, %+v", err, f.CPUs, res)
	}
	if f.Clock.Error >= time.Second {
		t.Errorf("the clock is known to within %s", f.Clock.Error)
	}
}
