package desired

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/core/resource"
)

// The state of the CRI plugin, as containerd 2.2.9 reports it, decides whether containerd counts as
// started.
func TestContainerdWithoutItsCRIPlugin(t *testing.T) {
	const loaded = "Type:          io.containerd.grpc.v1\nID:            cri\nRequires:     \n               io.containerd.cri.v1\n"
	for name, test := range map[string]struct {
		said string
		exit string
		want string
	}{
		"it has loaded":      {loaded, "0", ""},
		"a wrong setting":    {loaded + "Error:        \n               Code:        Unknown\n               Message:     invalid plugin config: no `runtime \"x\"\n", "0", "did not load: invalid plugin config: no `runtime \"x\"\n"},
		"disabled":           {"", "0", "did not load: it is disabled\n"},
		"it does not answer": {"", "1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			opt := t.TempDir()
			ctr := filepath.Join(opt, "containerd/current/bin/ctr")
			if err := errors.Join(os.MkdirAll(filepath.Dir(ctr), 0o755), os.WriteFile(filepath.Join(opt, "said"), []byte(test.said), 0o600),
				os.WriteFile(ctr, []byte("#!/bin/sh\ncat "+opt+"/said\necho a warning >&2\nexit "+test.exit+"\n"), 0o755)); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command("sh", "-s")
			cmd.Stdin = strings.NewReader("set -e\n" + strings.ReplaceAll(string(criLoads()), resource.OptDir, opt) + "echo goes on\n")
			out, err := cmd.CombinedOutput()
			if good := test.want == ""; good != (err == nil) || good != (string(out) == "goes on\n") || !strings.Contains(string(out), test.want) {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
