package view

import (
	"strings"
	"time"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// waits decides when to print progress messages for plan changes that are waiting for a condition, if the
// output is plain lines instead of a live terminal display. A message is printed when a wait begins, when
// its cause changes, and when it ends.
type waits map[plan.ID]*waiting

// waiting is the output state of one change that is waiting.
type waiting struct {
	printed map[string]bool // causes that were printed, without their digits
	last    string          // the text that was printed last
	latest  report.Event    // the most recent Waiting event
	timer   *time.Timer     // delays the printing of latest; nil if not running
	shown   bool            // false while a routine wait is still hidden; see shortWait
}

// shortWait is how long a routine wait may take before it is printed.
const shortWait = 5 * time.Second

// repeatDelay throttles messages that repeat an earlier one, or differ from it only in their numbers.
const repeatDelay = time.Minute

// begins records a Waiting event and reports whether to print it now. If not, a timer may call later, which then
// asks due whether to print it. If short is true, the wait is routine and stays hidden for shortWait.
func (w waits) begins(e report.Event, short bool, later func(*waiting)) bool {
	one := w[e.ID]
	if one == nil {
		one = &waiting{printed: map[string]bool{}, shown: !short}
		if short {
			one.timer = time.AfterFunc(shortWait, func() { later(one) })
		}
		w[e.ID] = one
	}
	one.latest = e
	if !one.shown {
		return false
	}
	if one.isNew() {
		return true
	}
	if one.timer == nil {
		one.timer = time.AfterFunc(repeatDelay, func() { later(one) })
	}
	return false
}

// due reports whether the latest event must be printed, after the timer has fired.
func (w *waiting) due() bool {
	w.timer, w.shown = nil, true
	if w.latest.Text == w.last {
		return false
	}
	w.isNew() // marks the cause as printed
	w.last = w.latest.Text
	return true
}

// isNew reports whether the latest event has a cause that was not printed yet, and marks its causes as printed.
// An event lists its causes with semicolons, such as one for each host. A shorter list is nothing new.
func (w *waiting) isNew() (isNew bool) {
	causes := strings.Map(func(r rune) rune { // a changed count is not a new cause
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, w.latest.Text)
	for cause := range strings.SplitSeq(causes, "; ") {
		if !w.printed[cause] {
			isNew, w.printed[cause], w.last = true, true, w.latest.Text
		}
	}
	return isNew
}

// ends forgets a wait, and reports whether it was printed.
func (w waits) ends(id plan.ID) bool {
	one := w[id]
	if one == nil {
		return false
	}
	delete(w, id)
	if one.timer != nil {
		one.timer.Stop()
	}
	return one.shown
}
