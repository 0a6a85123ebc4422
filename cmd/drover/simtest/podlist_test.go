package simtest

import (
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// Removing an unlisted master observes twice, because its scope grows to all hosts. It still reads the workloads once.
func TestRemovalReadsWorkloadsOnce(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 2})
	f.Drop("kube-master-3")
	f.PowerOff("kube-master-3")
	var reads atomic.Int32
	f.Watch(func(request string) {
		if request == "GET /apis/policy/v1/poddisruptionbudgets" { // listed together with all pods
			reads.Add(1)
		}
	})
	says(t, said(t, f, 1, "node", "remove", "kube-master-3", "--unreachable"), "the answer was not the cluster's name")
	if n := reads.Load(); n != 1 {
		t.Errorf("the workloads were read %d times", n)
	}
}
