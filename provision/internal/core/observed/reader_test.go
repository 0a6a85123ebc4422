package observed

import (
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A host that cannot be read has an error, and no result that could be taken for "nothing there".
func TestEach(t *testing.T) {
	machine := hosttest.New(t, "m")
	machine.Handle("uptime", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Stdout: []byte("3 days")} })
	found, failed := Each(&Reader{source: connected(t, "m", machine)}, []string{"m", "away"}, func(h fleet.Reader) (string, error) {
		res, err := h.Probe(t.Context(), host.Cmd{Argv: []string{"uptime"}})
		return string(res.Stdout), err
	})
	if len(found) != 1 || found["m"] != "3 days" || len(failed) != 1 || failed["away"] == nil {
		t.Errorf("%v, %v", found, failed)
	}
}

// A cluster that cannot be asked has neither an empty etcd nor no pods.
func TestReaderWithoutACluster(t *testing.T) {
	c := &collector{State: &State{}}
	Source{Cluster: &inventory.Cluster{}}.afterProbes(t.Context(), c)
	if pods, e := c.reader.Pods(t.Context()), c.reader.Etcd(t.Context()); pods.Err == nil || e.Disputed == nil || c.API.NodesErr == nil {
		t.Errorf("pods: %v; etcd: %v; nodes: %v", pods.Err, e.Disputed, c.API.NodesErr)
	}
}

func TestRequireMasters(t *testing.T) {
	for name, refused := range map[string]bool{"m2": true, "n1": false} {
		s := State{Masters: []string{"m1", "m2"}, Unreachable: map[string]error{name: &LeftOutError{Host: name}}}
		if err := s.RequireMasters(); (err != nil) != refused {
			t.Errorf("%s is left out: %v", name, err)
		}
	}
}
