package fleet

import (
	"sync"
	"time"
)

const (
	// windowSize is how many responsive hosts a read-only command, such as plan, connects to and reads at once.
	// This is enough to keep two CPUs busy; a larger window would only use more memory for buffers.
	windowSize = 128
	// slowHost is the time after which a host no longer counts towards windowSize, so that distant or dead
	// hosts do not delay the others.
	slowHost = 500 * time.Millisecond
)

// window is a semaphore that limits how many hosts are processed at once. A nil window has no limit.
type window chan struct{}

// enter blocks until it gets a slot. The slot is freed when leave is called, or after slowHost at the latest.
func (w window) enter() (leave func()) {
	if w == nil {
		return func() {}
	}
	w <- struct{}{}
	free := sync.OnceFunc(func() { <-w })
	slow := time.AfterFunc(slowHost, free)
	return func() {
		slow.Stop()
		free()
	}
}
