package architecture

import (
	"slices"
	"strings"
	"testing"
)

// floors has the folders of provision, from the top. Each imports only from itself and from those after it.
// Package provision itself is above them all.
var floors = []string{
	// commands
	"inspect", "operation", "controller",
	// core
	"internal/core",
	// systems
	"internal/kubernetes", "internal/fleet", "internal/checks", "internal/etcd", "internal/puppet", "internal/bigip",
	"internal/artifact", "internal/machine", "internal/pki", "internal/wait",
	// data and interfaces, for all floors
	"plan", "host", "listing",
}

// floorOf returns how far below the top a package of provision is. It returns false for a folder that is not in floors.
func floorOf(name string) (int, bool) {
	i := slices.IndexFunc(floors, func(folder string) bool { return within(name, "provision/"+folder) })
	return i, i >= 0 || name == "provision"
}

// isFake reports whether a package is a fake or a helper of tests.
func isFake(name string) bool { return strings.HasSuffix(name, "test") }

// pointsDown reports whether an import between two packages of provision keeps the order of the floors. A fake may
// import from any floor, and no floor imports a fake.
func pointsDown(from, to string) bool {
	if isFake(from) || isFake(to) {
		return isFake(from)
	}
	upper, fromKnown := floorOf(from)
	lower, toKnown := floorOf(to)
	return fromKnown && toKnown && upper <= lower
}

func TestFloors(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"", "/operation/apply", true},
		{"/operation/apply", "/internal/core/desired", true},
		{"/operation/etcd/recovery", "/operation/etcd/recovery/restore", true},
		{"/internal/core/desired", "/internal/core/resource", true},
		{"/internal/core/desired", "/internal/etcd", true},
		{"/internal/etcd/snapshot", "/internal/machine/probe", true},
		{"/internal/etcd/etcdtest", "/sim/hosttest", true},
		{"/operation/apply", "", false},
		{"/operation/etcd/defrag", "/operation/etcd/recovery", false},
		{"/internal/core/observed", "/operation/etcd/recovery/restore", false},
		{"/internal/core/assess", "/inspect/status", false},
		{"/internal/puppet", "/internal/core/resource", false},
		{"/internal/machine/probe", "/internal/etcd", false},
		{"/internal/fleet/lock", "/internal/fleet/ssh", false},
		{"/plan", "/internal/wait", false},
		{"/internal/etcd", "/internal/etcd/etcdtest", false},
		{"/internal/core/engine", "/sim/hosttest", false},
		{"/internal/new", "/host", false},
		{"", "/internal/new", false},
	} {
		from, to := "provision"+c.from, "provision"+c.to
		if got := allowed(from, to); got != c.want {
			t.Errorf("%s may import %s: got %t", from, to, got)
		}
	}
}
