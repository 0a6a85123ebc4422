package fleet

import (
	"sync"
	"time"
)

const (
	// windowSize is how many responsive hosts a read-only run works on at once. That keeps two processors
	// busy; more hosts would only wait, each with its buffers.
	windowSize = 128
	// slowHost is the time after which a host no longer counts towards windowSize, so that distant or dead
	// hosts do not delay the others.
	slowHost = 500 * time.Millisecond
)

// window limits how many hosts are in progress. A nil window has no limit.
type window chan struct{}

// enter waits for a free slot, at most for slowHost. leave frees the slot.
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
