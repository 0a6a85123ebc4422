package remove

import (
	"errors"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
)

// A node that the inventory does not list is removed where it was found to be, and not where
// another machine is.
func TestUnlistedNodeToRemove(t *testing.T) {
	at := netip.MustParseAddr("10.90.0.29")
	other := &observed.OtherMachineError{Address: at, Is: `n3 of the cluster "d"`}
	for name, test := range map[string]struct {
		why     error
		refused string
	}{
		"another machine is there":        {other, "and not n9: name n9 in the inventory, with its address, to remove it"},
		"it is off":                       {errors.New("no route to host"), ""},
		"the inventory has another there": {errors.New("at 10.90.0.29 is n12 now"), ""},
	} {
		r := newRemoving(operation.Input{Unreachable: map[string]error{}}, planner{})
		r.in.Cluster = &inventory.Cluster{Name: "c"}
		r.in.Observed = &observed.State{
			Machines:    map[string]observed.Lookup{"n9": {Machine: cluster.Machine{Name: "n9", Address: at, Node: kube.NodeState{Name: "n9"}}}},
			Unreachable: map[string]error{"n9": test.why},
		}
		n, err := r.toRemove("n9")
		switch {
		case test.refused != "":
			if err == nil || !strings.Contains(err.Error(), test.refused) {
				t.Errorf("%s: %v", name, err)
			}
		case err != nil || n.Reached || n.Address != at || r.p.Unreachable["n9"] != test.why:
			t.Errorf("%s: %+v, %v, %v", name, n, err, r.p.Unreachable)
		}
	}
}

// --without-room reaches the capacity check, and turns no check off.
func TestChecks(t *testing.T) {
	for _, without := range []bool{false, true} {
		got := newRemoving(operation.Input{}, planner{Options: Options{WithoutRoom: without}}).p.Checks
		if want := []operation.Check{operation.Capacity{WithoutRoom: without}, operation.Preflight{}}; !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// A node whose heartbeats have stopped may still run its pods, if it has just let drover log in.
func TestSlowNodeIsNotGone(t *testing.T) {
	for _, slow := range []bool{false, true} {
		r := newRemoving(operation.Input{Unreachable: map[string]error{}}, planner{})
		r.p.Leaving = []removal.Node{{Machine: cluster.Machine{Name: "n1"}}}
		r.gone["n1"] = &host.UnreachableError{Host: "n1", Err: errors.New("timed out"), Slow: slow}
		if refused, _ := r.unreachable(); (len(refused) == 1 && strings.Contains(refused[0].Summary, "n1 is slow, not gone")) != slow {
			t.Errorf("slow %t: %v", slow, refused)
		}
	}
}
