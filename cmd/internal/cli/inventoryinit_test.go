package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// strangers are machines behind real SSH servers that no inventory names. ssh knows the way
// to them and their keys; drover logs in as ops, who has sudo.
type strangers struct {
	dir, home string
	names     []string
}

func newStrangers(t *testing.T, names ...string) *strangers {
	t.Helper()
	s := &strangers{dir: t.TempDir(), home: t.TempDir(), names: names}
	if err := os.Mkdir(filepath.Join(s.home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	var config, known bytes.Buffer
	for i, name := range names {
		m := hosttest.New(t, name)
		m.HandleScript("# drover survey", func(*hosttest.State, hosttest.Call) host.Result { return strange(name, i) })
		srv := hosttest.Serve(t, m, hosttest.Config{User: "ops", WithoutSudo: true})
		short, _, _ := strings.Cut(name, ".")
		fmt.Fprintf(&config, "Host %s %s\n  HostName %s\n  Port %d\n  User ops\n  IdentityFile %s\n",
			name, short, srv.Address, srv.Port, srv.KeyFile)
		line := filepath.Join(t.TempDir(), "line")
		if err := srv.Know(line); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(line)
		if err != nil {
			t.Fatal(err)
		}
		known.Write(bytes.Replace(text, []byte(srv.Address), []byte(name), 1)) // by the name that is typed
	}
	s.write(t, "config", config.String())
	s.write(t, "known_hosts", known.String())
	return s
}

func (s *strangers) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(s.home, ".ssh", name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// strange plays the survey of such a machine, on which Docker runs.
func strange(name string, n int) host.Result {
	r := surveyed(0, 0)
	text := strings.Replace(string(r.Stdout), "hostname=m\n", "hostname="+name+"\n", 1)
	text = strings.Replace(text, "login=root\n", "login=ops\nsudo=yes\n", 1)
	network := fmt.Sprintf(`links
2: eth0: <UP> mtu 1500 \    link/ether 02:00:00:00:00:%02x brd ff:ff:ff:ff:ff:ff
3: docker0: <UP> mtu 1500 \    link/ether 02:42:00:00:00:%02x brd ff:ff:ff:ff:ff:ff
@@drover-survey@@ addresses
2: eth0    inet 10.20.0.%d/24 scope global eth0
3: docker0    inet 172.17.0.1/16 scope global docker0
@@drover-survey@@ routes
default via 10.20.0.1 dev eth0
10.100.0.0/16 via 10.20.0.2 dev eth0
@@drover-survey@@ networkend
@@drover-survey@@ resolv
`, n, n, 11+n)
	return host.Result{Stdout: []byte(strings.Replace(text, "resolv\n", network, 1))}
}

func (s *strangers) drover(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	c := exec.Command(filepath.Join(build(t), "drover"), args...)
	c.Dir, c.Env = s.dir, []string{"HOME=" + s.home, "PATH=" + os.Getenv("PATH")}
	var out, errs bytes.Buffer
	c.Stdout, c.Stderr = &out, &errs
	if err := c.Run(); err != nil && c.ProcessState == nil {
		t.Fatal(err)
	}
	return c.ProcessState.ExitCode(), out.String(), errs.String()
}

func TestInventoryInit(t *testing.T) {
	s := newStrangers(t, "kube-master-1", "kube-node-1", "kube-node-2", "kube-node-3.example.net", "kube-node-4")
	args := append([]string{"-i", "prod1", "inventory", "init"}, s.names...)
	code, stdout, stderr := s.drover(t, args...)
	want := "prod1/cluster.hcl: cluster prod1, masters: kube-master-1, nodes: 4\nnext: read it, then run `drover -i prod1 artifacts lock`\n"
	if code != 0 || stdout != want || stderr != "" {
		t.Fatalf("exit %d\n%s\n%s", code, stdout, stderr)
	}
	file := filepath.Join(s.dir, "prod1", "cluster.hcl")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	c, problems := inventory.Load(file)
	if len(problems) > 0 || len(c.ReadyToProvision()) > 0 {
		t.Fatalf("%v\n%s", problems, text)
	}
	if c.PodCIDR.String() != "10.101.0.0/16" || c.ServiceCIDR.String() != "10.102.0.0/16" ||
		c.SSH.User != "ops" || c.SSH.Become != inventory.BecomeSudo ||
		c.KubeNodes[2].Name != "kube-node-3" || c.KubeNodes[2].Address.String() != "10.20.0.14" {
		t.Errorf("%s", text)
	}
	for _, h := range c.Hosts() { // only what known_hosts has under a longer name
		if pinned := h.SSH.HostKey != ""; pinned != (h.Name == "kube-node-3") {
			t.Errorf("%s: key %q", h.Name, h.SSH.HostKey)
		}
	}
	code, stdout, stderr = s.drover(t, "validate", "prod1")
	if code != 0 || !strings.Contains(stdout, "the inventory is valid; capacity: 7 PASS, 1 WARN") {
		t.Errorf("validate: exit %d\n%s\n%s", code, stdout, stderr)
	}
	if code, stdout, _ := s.drover(t, "inventory", "fmt", "--check", "prod1"); code != 0 {
		t.Errorf("fmt: exit %d\n%s", code, stdout)
	}

	// What is commented out is an inventory as well.
	begin := bytes.Index(text, []byte("# bigip"))
	end := begin + bytes.Index(text[begin:], []byte("# }\n")) + 4
	block := strings.ReplaceAll("\n"+string(text[begin:end]), "\n# ", "\n")
	if err := os.WriteFile(filepath.Join(s.dir, "prod1", "bgp.secret"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	with := inventory.Options{Instead: map[string][]byte{file: append(text, block...)}}
	if c, problems := with.Load(file); len(problems) > 0 || len(c.BigIPs) != 1 {
		t.Errorf("%v\n%s", problems, block)
	}

	for _, out := range []string{"", "prod1/cluster.hcl"} {
		code, _, stderr := s.drover(t, append(args, "--out", out)...)
		if code != 1 || !strings.Contains(stderr, "prod1/cluster.hcl exists and is not overwritten") {
			t.Errorf("exit %d\n%s", code, stderr)
		}
	}
	if code, stdout, stderr := s.drover(t, append(args, "--out", "-", "--name", "prod1")...); code != 0 || stdout != string(text) {
		t.Errorf("exit %d\n%s\n%s", code, stdout, stderr)
	}
	if err := os.Rename(file, filepath.Join(s.dir, "prod1", "other.hcl")); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := s.drover(t, args...); code != 1 || !strings.Contains(stderr, "prod1 is an inventory already, with prod1/other.hcl") {
		t.Errorf("exit %d\n%s", code, stderr)
	}
}

// An inventory of some of the hosts would be half true, so there is none.
func TestInventoryInitWithoutAHost(t *testing.T) {
	s := newStrangers(t, "a", "b")
	config, err := os.ReadFile(filepath.Join(s.home, ".ssh", "config"))
	if err != nil {
		t.Fatal(err)
	}
	s.write(t, "config", "Host b\n  Port 1\n"+string(config)) // where nobody listens
	const nothing = "nothing was written, because the inventory would be incomplete"
	code, stdout, stderr := s.drover(t, "inventory", "init", "a", "b")
	if code != 69 || stdout != "" || !strings.Contains(stderr, nothing) ||
		!strings.Contains(stderr, "warning: b could not be asked: b: unreachable while connecting") {
		t.Errorf("exit %d\n%s\n%s", code, stdout, stderr)
	}
	s.write(t, "config", string(config))
	s.write(t, "known_hosts", "")
	code, _, stderr = s.drover(t, "inventory", "init", "a")
	if code != 77 || !strings.Contains(stderr, nothing) ||
		!strings.Contains(stderr, "its host key is not known") || !strings.Contains(stderr, "/.ssh/known_hosts") {
		t.Errorf("exit %d\n%s", code, stderr)
	}
	if files, err := os.ReadDir(s.dir); err != nil || len(files) > 0 {
		t.Errorf("%v, %v", files, err)
	}
	for want, args := range map[string][]string{
		"give the user apart":                     {"ops@a"},
		"a is given twice":                        {"a", "a"},
		"2 masters survive no more losses than 1": {"a", "b", "--master", "a", "--master", "b"},
	} {
		if code, _, stderr := s.drover(t, append([]string{"inventory", "init"}, args...)...); code != 64 || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit %d\n%s", args, code, stderr)
		}
	}
}
