package identity

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func TestLostMastersAreLeftOut(t *testing.T) {
	c := &inventory.Cluster{KubeMasters: []inventory.Host{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}}}
	first := Recovery{UID: "u", Number: 1, When: time.Unix(1, 0).UTC(), Survivor: "m1", Lost: map[string]netip.Addr{"m2": {}, "m3": {}}}
	second := Recovery{UID: "u", Number: 2, When: time.Unix(0, 0).UTC(), Survivor: "m2", Lost: map[string]netip.Addr{"m1": {}}}
	foreign := first
	foreign.UID = "another"
	host := func(data bool, records ...Recovery) probe.Snapshot {
		s := probe.Snapshot{Texts: map[string]string{membership.Path: "uid=u\n"}, Dirs: map[string]probe.File{}}
		if data {
			s.Dirs[etcdWAL] = probe.File{}
		}
		for _, r := range records {
			s.Texts[RecoveryPath] = string(r.Text())
		}
		return s
	}
	type hosts = map[string]probe.Snapshot
	for name, tt := range map[string]struct {
		seen             hosts
		silent, returned []string
	}{
		"no recovery":                       {seen: hosts{"m1": host(true)}},
		"the lost do not answer":            {hosts{"m1": host(true, first)}, []string{"m2", "m3"}, nil},
		"one is back, and one is empty":     {hosts{"m1": host(true, first), "m2": host(true), "m3": {}}, nil, []string{"m2"}},
		"only a node knows":                 {hosts{"n1": host(false, first), "m2": host(true), "m3": host(true)}, nil, []string{"m2", "m3"}},
		"a host has missed a join":          {hosts{"m1": host(true, first), "m2": host(true, first.Joined("m2"))}, []string{"m3"}, nil},
		"a member has lost its record":      {hosts{"m1": host(true, first.Joined("m2", "m3")), "m2": host(true)}, nil, nil},
		"the first survivor is lost":        {hosts{"m1": host(true, first), "m2": host(true, second)}, nil, []string{"m1"}},
		"the record is of a former cluster": {seen: hosts{"m1": host(true, foreign), "m2": host(true)}},
	} {
		t.Run(name, func(t *testing.T) {
			for range 20 { // in any order of the map
				silent, returned := LatestRecovery(maps.Clone(tt.seen)).LeftOut(c, tt.seen)
				if !slices.Equal(silent, tt.silent) || !slices.Equal(returned, tt.returned) {
					t.Fatalf("silent %v, returned %v", silent, returned)
				}
			}
		})
	}
}
