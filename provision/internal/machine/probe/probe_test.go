package probe

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

type local = hosttest.Local

func TestProbeSeesFilesAsTheyAre(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secret := write("tree/with space.key", "secret", 0o600)
	cert := write("tree/sub/a.crt", "-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n", 0o644)
	balancer := write("tree/haproxy.cfg", "server m1 10.90.0.11:6443\n", 0o644)
	empty := write("tree/empty.drover", "", 0o644)
	escaped := write(`tree/a\x2db`, "secret", 0o600)
	single := write("single/file", "", 0o640)
	write("single/dir/below", "not asked for", 0o644)
	link := filepath.Join(dir, "tree/current")
	if err := os.Symlink("v1.2.3", link); err != nil {
		t.Fatal(err)
	}
	odd := filepath.Join(dir, `tree/it's "odd"`)
	if err := os.Symlink(`/a' -> 'b`, odd); err != nil {
		t.Fatal(err)
	}
	big := write("tree/big", strings.Repeat("x", DigestLimit+1), 0o755)

	verified := write("verified/bin", strings.Repeat("y", DigestLimit+1), 0o755)
	most, err := os.ReadFile("/proc/sys/kernel/pid_max") // a number with several digits
	if err != nil {
		t.Fatal(err)
	}
	for _, prelude := range []string{"", "Welcome to this host!\n@@ not a section\n"} {
		s, err := Probe(t.Context(), local{Banner: prelude}, Scope{
			Trees:    []string{filepath.Join(dir, "tree"), filepath.Join(dir, "verified"), filepath.Join(dir, "absent")},
			Digested: []string{filepath.Join(dir, "verified")},
			Paths:    []string{filepath.Join(dir, "single"), single, filepath.Join(dir, "single/dir"), filepath.Join(dir, "absent-file")},
			Sysctls:  []string{"kernel.ostype", "no.such.key", "kernel.pid_max"},
			Commands: []string{"sh", "no-such-command"},
		})
		if err != nil {
			t.Fatal(err)
		}
		const digestOfSecret = "sha256:2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
		if f := s.Files[secret]; f.SHA256 != digestOfSecret || f.Mode != 0o600 || f.Size != 6 {
			t.Errorf("secret file: %+v", f)
		}
		if _, read := s.Texts[secret]; read {
			t.Error("a key was read, not digested")
		}
		if got := s.Texts[balancer]; got != "server m1 10.90.0.11:6443\n" && got != "server m1 10.90.0.11:6443" {
			t.Errorf("a load balancer's configuration: %q", got)
		}
		if got, read := s.Texts[empty]; !read || got != "" {
			t.Errorf("a text without a line: %q, %v", got, read)
		}
		if f := s.Files[escaped]; f.SHA256 != digestOfSecret {
			t.Errorf("a file with a backslash in its name: %+v", f)
		}
		if got := s.Texts[cert]; !strings.HasPrefix(got, "-----BEGIN CERTIFICATE-----\nx\n") {
			t.Errorf("certificate: %q", got)
		}
		if f := s.Files[link]; f.Link != "v1.2.3" {
			t.Errorf("link: %+v", f)
		}
		if f := s.Files[odd]; f.Link != `/a' -> 'b` {
			t.Errorf("a link with quotes in its name and target: %+v", f)
		}
		if f := s.Files[big]; f.SHA256 != "" || f.Size != DigestLimit+1 {
			t.Errorf("a large file was digested: %+v", f)
		}
		if f := s.Files[verified]; f.SHA256 != fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(strings.Repeat("y", DigestLimit+1)))) {
			t.Errorf("a large file that is to be digested: %+v", f)
		}
		if f, ok := s.Files[single]; !ok || f.Mode != 0o640 {
			t.Errorf("single file: %+v", f)
		}
		if _, ok := s.Dirs[filepath.Join(dir, "single/dir")]; !ok {
			t.Error("single directory not seen")
		}
		if _, ok := s.Files[filepath.Join(dir, "single/dir/below")]; ok {
			t.Error("a single directory was descended into")
		}
		if s.Sysctls["kernel.ostype"] != "Linux" || s.Sysctls["kernel.pid_max"] != strings.TrimSpace(string(most)) || len(s.Sysctls) != 2 {
			t.Errorf("sysctls: %v", s.Sysctls)
		}
		if !s.Commands["sh"] || s.Commands["no-such-command"] {
			t.Errorf("commands: %v", s.Commands)
		}
		if s.CPUs < runtime.NumCPU() || s.Memory < 64<<20 {
			t.Errorf("%d cores, %d bytes of memory", s.CPUs, s.Memory)
		}
		if s.Hostname == "" {
			t.Errorf("machine: %+v", s)
		}
	}
}

// Text that the shells print at their start does not end up in the texts of files.
func TestProbeOfAShellThatPrints(t *testing.T) {
	real, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	bin, dir := t.TempDir(), t.TempDir()
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	want := map[string]string{}
	for _, name := range []string{"tree/a.drover", "tree/b.crt", "single.drover"} {
		path := filepath.Join(dir, name)
		want[path] = "of " + name
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(want[path]+"\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, banner := range []string{`* ACME *\n`, `* ACME * `} {
		sh := fmt.Sprintf("#!%s\nprintf '%s'\nexec %[1]s \"$@\"\n", real, banner)
		if err := os.WriteFile(filepath.Join(bin, "sh"), []byte(sh), 0o755); err != nil {
			t.Fatal(err)
		}
		got, err := Probe(t.Context(), local{}, Scope{Trees: []string{filepath.Join(dir, "tree")}, Paths: []string{filepath.Join(dir, "single.drover")}})
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, got.Texts); d != "" || got.Hostname == "" {
			t.Errorf("-want +got:\n%s\n%+v", d, got)
		}
	}
}

// A process with a proxy is only listed if a restart would remove the proxy. The address of the
// proxy is never printed.
func TestProxiesOfTheirFormerEnvironment(t *testing.T) {
	const proxy, cleared = "http://user:s3cret@proxy:3128", "HTTP_PROXY= HTTPS_PROXY= ALL_PROXY= NO_PROXY= http_proxy= https_proxy= all_proxy= no_proxy="
	for name, test := range map[string]struct {
		has                  string // environment of the process
		unit, dropIn, system string // sources of the environment after a restart
		want                 bool
	}{
		"none":                         {has: "HTTP_PROXY=", unit: cleared},
		"cleared since":                {has: "https_proxy=" + proxy, unit: "A=b " + cleared, system: "https_proxy=" + proxy, want: true},
		"gone from systemd":            {has: "HTTP_PROXY=" + proxy, unit: "A=b", system: "LANG=C\nNO_PROXY=x", want: true},
		"still from systemd":           {has: "HTTP_PROXY=" + proxy, system: "LANG=C\nHTTP_PROXY=" + proxy},
		"its unit's":                   {has: "HTTP_PROXY=" + proxy, unit: "HTTP_PROXY=" + proxy + " HTTPS_PROXY=" + proxy},
		"one cleared, another is left": {has: "https_proxy=" + proxy, unit: "HTTP_PROXY=", system: "https_proxy=" + proxy},
		"a drop-in's":                  {has: "HTTP_PROXY=" + proxy, unit: "HTTP_PROXY=" + proxy + " " + cleared, dropIn: "Environment=HTTP_PROXY=" + proxy},
		"maybe of a file":              {has: "HTTP_PROXY=" + proxy, unit: cleared, dropIn: "EnvironmentFile=/etc/environment"},
		"maybe of a file, with spaces": {has: "HTTP_PROXY=" + proxy, unit: cleared, dropIn: " EnvironmentFile = /etc/environment"},
		"a drop-in of something else":  {has: "HTTP_PROXY=" + proxy, unit: cleared, dropIn: "LimitNOFILE=5", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			running := exec.Command("sleep", "60")
			running.Env = []string{"PATH=/bin", test.has}
			if err := running.Start(); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = running.Process.Kill(); _ = running.Wait() }()
			bin := t.TempDir()
			dropIn := filepath.Join(bin, "10-more.conf")
			script := fmt.Sprintf(`#!/bin/sh
case "$*" in
*=Id,*) printf 'Id=init.scope\n\nMainPID=0\nId=idle.service\nLoadState=loaded\n\nMainPID=%d\nId=kubelet.service\nActiveState=active\n' ;;
"show --property=DropInPaths --value kubelet.service") echo '%s' ;;
"show --property=Environment --value kubelet.service") echo '%s' ;;
show-environment) echo '%s' ;;
*) exit 1 ;;
esac
`, running.Process.Pid, dropIn, test.unit, test.system)
			if err := errors.Join(os.WriteFile(filepath.Join(bin, "systemctl"), []byte(script), 0o755), os.WriteFile(dropIn, []byte("[Service]\n"+test.dropIn+"\n"), 0o644)); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			scope := Scope{Units: []string{"idle.service", "kubelet.service"}}
			res, err := local{}.Probe(t.Context(), host.Script{Text: scope.Script()}.Cmd())
			if err != nil || strings.Contains(string(res.Stdout), "s3cret") {
				t.Fatalf("%v\n%s", err, res.Stdout)
			}
			got, err := Read("n1", res.Stdout)
			if err != nil {
				t.Fatal(err)
			}
			want := map[string]Unit{"idle.service": {Load: "loaded"}, "kubelet.service": {Active: "active", Proxy: test.want}}
			if d := cmp.Diff(want, got.Units); d != "" {
				t.Errorf("-want +got:\n%s\n%s", d, res.Stderr)
			}
		})
	}
}

// After any unit was enabled, systemd reports for all units that their files have changed.
func TestWhoseFileHasChanged(t *testing.T) {
	for name, test := range map[string]struct{ before, kubelet, after, want string }{
		"none":                         {"no", "no", "no", "no"},
		"its own":                      {"no", "yes", "no", "yes"},
		"a unit was enabled":           {"yes", "yes", "yes", "no"},
		"a unit was enabled meanwhile": {"no", "yes", "yes", "no"},
		"all were read meanwhile":      {"yes", "yes", "no", "no"},
	} {
		s := parser{Snapshot{Units: map[string]Unit{}}, &interner{}, time.Time{}}
		s.units("Id=init.scope\nNeedDaemonReload=" + test.before + "\n\nId=kubelet.service\nNeedDaemonReload=" + test.kubelet + "\n\nId=init.scope\nNeedDaemonReload=" + test.after + "\n")
		if d := cmp.Diff(map[string]Unit{"kubelet.service": {Reload: test.want == "yes"}}, s.Units); d != "" {
			t.Errorf("%s: -want +got:\n%s", name, d)
		}
	}
}

func TestAnAnswerWithoutItsEndIsNoSnapshot(t *testing.T) {
	whole, err := local{}.Probe(t.Context(), host.Script{Text: Scope{}.Script()}.Cmd())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Read("n1", whole.Stdout); err != nil {
		t.Fatal(err)
	}
	for cut := 0; cut < len(whole.Stdout)-len("end")-1; cut += 7 {
		if s, err := Read("n1", whole.Stdout[:cut]); err == nil {
			t.Fatalf("cut after %d bytes it reads as %+v", cut, s)
		}
	}
}

// If the names of files cannot be parsed, the probe has failed. The files do not count as missing.
func TestNamesThatAreNotUnderstood(t *testing.T) {
	for _, name := range []string{`"/etc/kubernetes/pki/ca.key"`, `'/etc/kubernetes/pki/ca.key'`, ""} {
		_, err := Read("n1", []byte("\n@@drover@@ files\n=8180 root:root 3 3.1.1.1 "+name+"\n@@drover@@ end\n"))
		if err == nil || !strings.Contains(err.Error(), "not absolute") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWhatAMachineHas(t *testing.T) {
	for line, want := range map[string]int{"0": 1, "0-3": 4, "0-3,8": 5, "0,2-3": 3, "": 0, "3-1": 0, "x": 0, "0-x": 0} {
		if got := ranges(line); got != want {
			t.Errorf("%q: %d cores", line, got)
		}
	}
	for line, want := range map[string]int64{"MemTotal:       2048 kB": 2 << 20, "MemTotal: 2048": 0, "MemFree: 1 kB": 0, "MemTotal: x kB": 0} {
		if got := memTotal(line); got != want {
			t.Errorf("%q: %d bytes", line, got)
		}
	}
}

// silent is a host whose output lacks a section.
type silent struct {
	local
	lacks string
}

func (s silent) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	res, err := s.local.Probe(ctx, c)
	before, rest, _ := strings.Cut(string(res.Stdout), marker+s.lacks+"\n")
	if _, after, ok := strings.Cut(rest, marker); ok {
		rest = marker + after
	}
	res.Stdout = []byte(before + rest)
	return res, err
}

// If a probed section is missing in the output, the probe has failed.
func TestASectionThatIsMissing(t *testing.T) {
	scope := Scope{Trees: []string{t.TempDir()}, Digested: []string{t.TempDir()}, Units: []string{"x.service"}, Commands: []string{"sh"}}
	for _, name := range []string{"values", "files", "digests", "units", "proxies", "commands"} {
		_, err := Probe(t.Context(), silent{lacks: name}, scope)
		if want := fmt.Sprintf("here: probe the host: its output lacks the section %q", name); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
