package cli_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// Masters alone are asked, and one that answers is enough.
func TestKubeconfig(t *testing.T) {
	drover := filepath.Join(build(t), "drover")
	f := fleettest.New(t, drover, fleettest.Config{Masters: 3, Nodes: 1})
	run := func(want int, args ...string) (stdout, stderr string) {
		t.Helper()
		var out, errs bytes.Buffer
		c := f.Command(drover, args...)
		c.Stdout, c.Stderr = &out, &errs
		err, code := c.Run(), 0
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			code = exit.ExitCode()
		} else if err != nil {
			t.Fatal(err)
		}
		if code != want {
			t.Fatalf("%v: exit code %d, not %d\n%s%s", args, code, want, out.String(), errs.String())
		}
		return out.String(), errs.String()
	}
	says := func(text string, words ...string) {
		t.Helper()
		for _, w := range words {
			if !strings.Contains(text, w) {
				t.Errorf("it does not say %q:\n%s", w, text)
			}
		}
	}
	run(0, "apply", "--auto-approve")

	f.Forget()
	before := f.Connections()
	printed, _ := run(0, "kubeconfig", "-")
	says(printed, "current-context: fleet", "server: https://10.64.0.1:6443")
	if node := len(f.Hosts) - 1; f.Connections()[node] != before[node] {
		t.Error("a node was asked as well")
	}

	// The user's own file is added to, wherever standard output leads, and no secret is printed.
	printed, notes := run(0, "kubeconfig")
	says(notes, "added the context fleet to "+filepath.Join(f.Home, ".kube/config"), "kubectl --context fleet get nodes")
	if printed != "" {
		t.Errorf("it prints\n%s", printed)
	}
	if c, err := clientcmd.LoadFromFile(filepath.Join(f.Home, ".kube/config")); err != nil || c.CurrentContext != "fleet" {
		t.Errorf("the file has %+v: %v", c, err)
	}

	// One master is off, and one takes connections and never answers.
	f.PowerOff("kube-master-2")
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	inventory := filepath.Join(f.Dir, "inventory.hcl")
	text, err := os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	port := regexp.MustCompile(`(?s)("kube-master-1".*?port\s*=\s*)\d+`)
	hung := port.ReplaceAll(text, fmt.Appendf(nil, "${1}%d", silent.Addr().(*net.TCPAddr).Port))
	if err := os.WriteFile(inventory, hung, 0o600); err != nil || bytes.Equal(hung, text) {
		t.Fatalf("the port is not another one: %v", err)
	}
	began := time.Now()
	printed, _ = run(0, "kubeconfig", "-")
	says(printed, "server: https://10.64.0.3:6443")
	if took := time.Since(began); took > 8*time.Second { // ssh itself waits for longer
		t.Errorf("it took %s", took)
	}
	if err := os.WriteFile(inventory, text, 0o600); err != nil {
		t.Fatal(err)
	}
	f.PowerOff("kube-master-1")
	f.PowerOff("kube-master-3")
	_, stderr := run(69, "kubeconfig", "-")
	says(stderr, "none could be reached; tried: kube-master-1 (10.64.0.1), kube-master-2 (10.64.0.2), kube-master-3 (10.64.0.3)")
}
