package labkit

import (
	"flag"
	"slices"
	"testing"
)

// Turns divides a suite's slow tests, by name, into groups of about equal duration. A run has one group, which its seed
// selects. Tests that are asked for, by -run or DROVER_SOAK, run whatever their turn, with all their steps.
type Turns [][]string

func takesTurns() bool { return !Soak() && flag.Lookup("test.run").Value.String() == "" }

// test skips a test of another turn than the seed's.
func (turns Turns) test(t testing.TB) {
	t.Helper()
	turn := slices.IndexFunc(turns, func(names []string) bool { return slices.Contains(names, t.Name()) })
	if turn < 0 || !takesTurns() {
		return
	}
	if seed, all := Seed(t), int64(len(turns)); seed%all != int64(turn) {
		t.Skipf("another's turn: it is this one's with SEED=%d", seed-seed%all+int64(turn))
	}
}

// Step skips a step of one of the tests, except in the nth (from 0) of every so many runs of that test.
func (turns Turns) Step(t testing.TB, nth, of int) {
	t.Helper()
	seed, all := Seed(t), int64(len(turns))
	if now := seed / all % int64(of); takesTurns() && now != int64(nth) {
		t.Skipf("another step's turn: it is this one's with SEED=%d", seed+(int64(nth)-now)*all)
	}
}
