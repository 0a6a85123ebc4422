package backup

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/operation"
)

// withMasters returns the observation of a cluster whose masters have all answered.
func withMasters(names ...string) operation.Input {
	in := operation.Input{
		Cluster: &inventory.Cluster{Name: "c"}, Unreachable: map[string]error{},
		Observed: &observed.State{Result: identity.Result{Phase: identity.Existing}, Probes: map[string]probe.Snapshot{}},
	}
	for i, name := range names {
		at := netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)})
		in.Cluster.KubeMasters = append(in.Cluster.KubeMasters, inventory.Host{Name: name, Role: inventory.RoleMaster, Address: at})
		in.Observed.Probes[name] = probe.Snapshot{Host: name, Address: at}
	}
	return in
}

func TestNoSnapshotOfDoubtfulMasters(t *testing.T) {
	in := withMasters("away", "moved", "returned", "well")
	delete(in.Observed.Probes, "away")
	in.Unreachable["away"] = errors.New("no route")
	in.Observed.Probes["moved"] = probe.Snapshot{Host: "moved", Address: netip.MustParseAddr("10.9.9.9")}
	in.Observed.Etcd.Recovery.Returned = []string{"returned"}
	m, err := mastersOf(in)
	if err != nil {
		t.Fatal(err)
	}
	if out := slices.Sorted(maps.Keys(m.leftOut)); len(m.usable) != 1 || m.usable[0].Host != "well" || !slices.Equal(out, []string{"away", "moved", "returned"}) {
		t.Errorf("usable are %v, and left out %v", m.usable, out)
	}
	if p, err := (Snapshot{}).Plan(in); err != nil || p.Unreachable != nil || len(in.Unreachable) != 1 {
		t.Errorf("masters that answer do not count for the lock: %v, %v, %v", p, in.Unreachable, err)
	}
}

// A snapshot is taken of a cluster that cannot be identified. Its members cannot be compared, so nothing is pruned.
func TestWithoutCredentialsNothingIsPruned(t *testing.T) {
	for name, state := range map[string]func(*observed.State){
		"unidentified": func(s *observed.State) { s.Phase, s.Err = "", errors.New("two clusters") },
		"no keys":      func(s *observed.State) { s.Phase, s.KeysErr = "", errors.New("no keys") },
		"only begun":   func(s *observed.State) { s.Phase = identity.Beginning },
	} {
		in := withMasters("m1")
		state(in.Observed)
		if m, err := mastersOf(in); err != nil || len(m.usable) != 1 || !m.compare(t.Context(), nil, nil).InDoubt() {
			t.Errorf("%s: %+v, %v", name, m, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	away := withMasters("m1")
	clear(away.Observed.Probes)
	returned := withMasters("m1")
	returned.Observed.Etcd.Recovery.Returned = []string{"m1"}
	for _, test := range []struct {
		o    operation.Planner
		in   operation.Input
		want string
	}{
		{Snapshot{}, away, "no master could be reached"},
		{Operation{}, away, "no master could be reached"},
		{Operation{}, returned, "none of the masters that were reached can be used"},
		{Operation{}, withMasters("m1"), `there is no cluster "c" yet`},
	} {
		if _, err := test.o.Plan(test.in); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%T: %v, want %q", test.o, err, test.want)
		}
	}
}
