package desired

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// Only a state file with another policy is deleted, and only after the kubelet has stopped.
func TestStateOfAnotherPolicyIsDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		policy, systemctl, printed string
		left                       int
	}{
		"the same":           {"none", "echo $*", "", 2},
		"another":            {"static", "echo $*", "stop kubelet.service\n", 1},
		"no word of a shell": {"*' $(echo)\n", "echo $*", "stop kubelet.service\n", 1},
		"it does not stop":   {"static", "exit 1", "", 2},
	} {
		t.Run(name, func(t *testing.T) {
			hosttest.Programs(t, map[string]string{"systemctl": test.systemctl})
			dir := t.TempDir()
			for _, p := range kubeletPolicies {
				if err := os.WriteFile(filepath.Join(dir, filepath.Base(p.file)), []byte(`{"policyName":"none"}`), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			var h inventory.Host
			h.Kubelet.Config = map[string]any{"cpuManagerPolicy": test.policy}
			script := strings.ReplaceAll(string(resetPolicies(h)), manifests.KubeletDir, dir)
			res, err := hosttest.Local{}.Probe(t.Context(), host.Cmd{Argv: []string{"sh", "-ec", script}})
			if left, _ := os.ReadDir(dir); err != nil || string(res.Stdout) != test.printed || len(left) != test.left || (res.Exit != 0) != (test.systemctl == "exit 1") {
				t.Errorf("%v, %v: printed %q, left %v", err, res.Err(), res.Stdout, left)
			}
		})
	}
}
