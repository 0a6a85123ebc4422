package simtest

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// reportCount reports a count, and fails when it is too high. It is not for times or memory, which depend on the machine.
func reportCount(b *testing.B, have float64, unit string, most float64) {
	b.Helper()
	b.ReportMetric(have, unit)
	if have > most {
		b.Errorf("%g %s: more than %g", have, unit, most)
	}
}

// besides runs the floor and what is measured beside it in turns, so that whatever
// else the machine does disturbs both, and returns the quickest of each. Meanwhile
// the fleet collects no garbage: real hosts would not do it on drover's processors.
func besides(floor, other func() took) (took, took) {
	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	least, best := floor(), other()
	for range 2 {
		if t := floor(); t.Wall < least.Wall {
			least = t
		}
		if t := other(); t.Wall < best.Wall {
			best = t
		}
	}
	return least, best
}
