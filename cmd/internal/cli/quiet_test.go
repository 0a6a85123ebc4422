package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// Who makes a cluster of five hosts reads two screens and not a line for each of some
// hundred changes. The log has them all.
func TestApplyOverFiveHostsFitsTwoScreens(t *testing.T) {
	bin := filepath.Join(build(t), "drover")
	f := fleettest.New(t, bin, fleettest.Config{Masters: 3, Nodes: 2})
	logs := t.TempDir()
	out, err := f.Command(bin, "apply", "--auto-approve", "--log-dir", logs).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if lines := bytes.Count(out, []byte("\n")); lines > 100 {
		t.Errorf("%d lines\n%s", lines, out)
	}
	for _, want := range []string{
		"  + unit:drover-haproxy.service, containerd.service, ",
		"  unit:containerd.service  created on 5 hosts (", "  cluster/ready:api  created (",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	names, err := filepath.Glob(filepath.Join(logs, "*-apply.jsonl"))
	if err != nil || len(names) != 1 {
		t.Fatalf("logs: %v, %v", names, err)
	}
	log, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	if n := bytes.Count(log, []byte(`"kind":"done"`)); n < 300 || !bytes.Contains(log, []byte(`"id":"kube-node-2/unit:containerd.service"`)) {
		t.Errorf("the log has %d changes", n)
	}
}
