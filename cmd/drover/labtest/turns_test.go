package labtest

import (
	"flag"
	"slices"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// turns has the tests that make a cluster of their own. Together they take most of an hour on two cores, so a run
// takes one turn, by its seed. Keep the turns about equally long.
var turns = [][]string{
	{"TestThreeMastersTwoNodes", "TestWrongWorlds", "TestNoHarm", "TestFanOut"},
	{"TestPuppet", "TestManualBigIP", "TestSecrets"},
	{"TestNodesComeAndGo", "TestServicesOnBigIPs", "TestCheckKnowsWhatUsersKnow"},
	{"TestMastersGrowAndAreReplaced", "TestOneOddThing", "TestDisturbedApplyGoesOn", "TestPortsBetweenHosts"},
}

// takesTurns is false if tests were asked for, by -run or DROVER_SOAK: then all of them run, with all their steps.
func takesTurns() bool { return !labkit.Soak() && flag.Lookup("test.run").Value.String() == "" }

// inItsTurn skips a test of another turn than the seed's.
func inItsTurn(t testing.TB) {
	t.Helper()
	turn := slices.IndexFunc(turns, func(names []string) bool { return slices.Contains(names, t.Name()) })
	if turn < 0 || !takesTurns() {
		return
	}
	if seed, all := labkit.Seed(t), int64(len(turns)); seed%all != int64(turn) {
		t.Skipf("another's turn: it is this one's with SEED=%d", seed-seed%all+int64(turn))
	}
}

// stepInTurn skips a step of such a test, except in the nth of every so many runs of the test.
func stepInTurn(t testing.TB, nth, of int) {
	t.Helper()
	seed, all := labkit.Seed(t), int64(len(turns))
	if now := seed / all % int64(of); takesTurns() && now != int64(nth) {
		t.Skipf("another step's turn: it is this one's with SEED=%d", seed+(int64(nth)-now)*all)
	}
}
