package labtest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
	"github.com/droverctl/drover/inventory/tiertest"
)

// Kubernetes 1.37 has 462 conformance tests. These two run them all, with stand-ins for their images.

func TestConformance(t *testing.T) {
	conforms(t, 427, "-procs=5", "--label-filter=Conformance && !Serial && !Disruptive && !Slow")
}

func TestConformanceSerial(t *testing.T) {
	conforms(t, 35, "-procs=3", "--label-filter=Conformance && (Serial || Disruptive || Slow)") // ginkgo runs serial tests alone
}

// conforms makes a cluster whose two hosts take pods, and runs the tests that ginkgo's flags select. So many have to pass.
func conforms(t *testing.T, want int, flags ...string) {
	c := begin(t, conformanceLab, shape{Masters: 1, Nodes: 1, MastersTakePods: true}, "--serve", "conformance")
	c.bootstrap(t)
	c.kubectl(t, "label", "node", "kube-master-1", "node.kubernetes.io/exclude-from-external-load-balancers-")
	dir := t.TempDir()
	r := labkit.Run(t, "", tiertest.Component(t, "conformance", "ginkgo"), append(flags,
		"--no-color", "--silence-skips", "--timeout=45m", "--output-dir", dir, "--json-report", "report.json", tiertest.Component(t, "conformance", "e2e.test"), "--",
		"-kubeconfig", c.kubeconfig(), "-provider", "skeleton", "-kubectl-path", c.kubectlPath, "-num-nodes", "2", "-disable-log-dump")...)
	var suites []struct {
		SpecReports []struct {
			ContainerHierarchyTexts           []string
			LeafNodeType, LeafNodeText, State string
			Failure                           struct{ Message string }
		}
	}
	report, err := os.ReadFile(filepath.Join(dir, "report.json"))
	if err != nil || json.Unmarshal(report, &suites) != nil || len(suites) != 1 {
		t.Fatal(err, r)
	}
	passed := 0
	for _, s := range suites[0].SpecReports {
		switch {
		case s.State == "passed" && s.LeafNodeType == "It":
			passed++
		case s.State != "passed" && s.State != "skipped" && s.State != "pending":
			t.Errorf("%s: %v %s\n%.3000s", s.State, s.ContainerHierarchyTexts, s.LeafNodeText, s.Failure.Message)
		}
	}
	t.Logf("%d conformance tests passed in %s", passed, r.Took)
	if passed != want || r.Code != 0 {
		t.Errorf("want %d; ginkgo's exit code is %d", want, r.Code)
	}
}
