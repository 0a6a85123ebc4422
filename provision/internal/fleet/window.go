package fleet

import (
	"runtime/metrics"
	"time"
)

const (
	// windowSize is how many hosts a read-only run may connect to and probe at once, however busy the local
	// processors are.
	windowSize = 96
	// idlePace is how often a host beyond windowSize is started while no goroutine waits for a processor. It is
	// about the local processor time that one host takes.
	idlePace = 2 * time.Millisecond
)

// window limits how many hosts are in progress while drover's own machine is short of CPU: more hosts would only
// queue up, each with its buffers. It does not hold back a run that waits for distant or dead hosts. A nil window
// has no limit.
type window struct {
	slots chan struct{}
	busy  func() bool
}

func newWindow() *window { return &window{make(chan struct{}, windowSize), processorsBusy} }

// enter waits for a free slot or an idle processor. The caller calls leave when the host is done.
func (w *window) enter() (leave func()) {
	for w != nil {
		select {
		case w.slots <- struct{}{}:
			return func() { <-w.slots }
		case <-time.After(idlePace):
		}
		if !w.busy() {
			break
		}
	}
	return func() {}
}

// processorsBusy reports whether a goroutine of this process is waiting for a processor.
func processorsBusy() bool {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return runnable[0].Value.Kind() == metrics.KindUint64 && runnable[0].Value.Uint64() > 0
}
