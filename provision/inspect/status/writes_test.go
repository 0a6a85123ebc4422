package status

import (
	"errors"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// A webhook that refuses the kubelets' writes is one problem, with the nodes below it.
func TestOneCauseIsOneProblem(t *testing.T) {
	dead := errors.New(`Internal error occurred: failed calling webhook "w.example.com": no endpoints available`)
	s := withMasters("up", "up", "up")
	s.Etcd.OK = true
	for i := range s.Hosts {
		s.Hosts[i].Node = NodeStatus{Why: "is not Ready"}
	}
	s.running = blockedProblems([]kube.Blocked{{What: "Nodes", Own: true, Err: dead}, {What: "pods", Err: dead}}, nil)
	got := checked(t, s)
	if len(got) != 1 || strings.Count(got[0], "\nand so: ") != len(s.Hosts) ||
		!strings.HasPrefix(got[0], "API: writes to Nodes, pods are refused, because the admission webhook w.example.com fails closed and does not answer: no endpoints") {
		t.Errorf("got %q", got)
	}
	s.running = nil
	if got := checked(t, s); len(got) != len(s.Hosts) {
		t.Errorf("without a cause: %q", got)
	}
}
