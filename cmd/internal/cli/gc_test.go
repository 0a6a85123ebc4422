package cli

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

// A limit that stayed would make a run that needs more memory collect without end.
func TestTheCollectorReturnsAfterItsFirstRun(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	limit := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(limit)
	collectFrom(1<<40, 61)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for deadline := time.Now().Add(time.Minute); ; runtime.GC() {
		metrics.Read(percent)
		now := debug.SetMemoryLimit(-1)
		if percent[0].Value.Uint64() == 61 && now == limit {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("GOGC is %d and the limit %d, want 61 and %d", percent[0].Value.Uint64(), now, limit)
		}
	}
}
