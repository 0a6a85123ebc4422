package simtest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A plan shows changed lines and interruptions. It reads each distinct content once; check reads none.
func TestPlanDetails(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 3})
	apply(t, f)
	for _, name := range []string{"kube-node-1", "kube-node-2"} {
		f.Host(name).Machine.Edit(func(s *hosttest.State) {
			file := s.Files[manifests.KubeletConfigPath]
			file.Content = strings.Replace(file.Content, "maxPods: 110", "maxPods: 50\nown: hunter2", 1)
			s.Files[manifests.KubeletConfigPath] = file
		})
	}
	run := func(reads int, args ...string) string {
		t.Helper()
		f.Forget()
		out := said(t, f, 2, args...)
		for _, h := range f.Hosts {
			for _, op := range h.Machine.Ops() {
				if op.Argv[0] == "drover-contents" {
					reads--
				}
			}
		}
		if reads != 0 || strings.Contains(out, "hunter2") {
			t.Errorf("%v: %d reads too many, or a secret:\n%s", args, -reads, out)
		}
		return out
	}
	run(0, "check")
	says(t, run(1, "plan", "-o", "json"), `"- maxPods: 50"`, `"interrupts": "kubectl exec`)
	saved := filepath.Join(t.TempDir(), "plan")
	says(t, run(1, "plan", "--out", saved), "kube-node-2\n  ~ file:/var/lib/kubelet/config.yaml: content differs\n"+
		"      - maxPods: 50\n      - own: ***\n      + maxPods: 110\n", "\n      interrupts: kubectl exec")
	said(t, f, 0, "apply", saved)
}
