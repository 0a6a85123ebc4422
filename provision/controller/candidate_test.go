package controller

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A leader that resigns leaves the next election to the others. One that only lost its Lease stands again at once.
func TestACandidateThatResignsPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c, start := &candidate{pause: time.Minute}, time.Now()
		var terms []time.Duration
		c.stand(ctx, func(term context.Context) {
			switch terms = append(terms, time.Since(start)); len(terms) {
			case 2:
				c.resign()
				<-term.Done()
			case 3:
				cancel()
			}
		})
		if want := []time.Duration{0, 0, time.Minute}; !slices.Equal(terms, want) {
			t.Errorf("terms began after %v, want %v", terms, want)
		}
	})
}
