package view

import (
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// Progress shows the progress of a run on standard error: as a live table of hosts (the board) on a terminal, as
// plain lines elsewhere, or as JSON. In plain output, similar changes are folded into batches that share a line.
// It implements report.Sink and is safe for concurrent use.
type Progress struct {
	view  View
	start time.Time
	live  *live // nil for plain and JSON output

	mu    sync.Mutex
	fold  fold  // the batches of plain output
	waits waits // the waiting changes of plain output
}

// Progress starts the progress display for the changes of a plan.
func (v View) Progress(p plan.Plan) *Progress {
	now, pending := time.Now(), p.Pending()
	shown := v.progress(now, changesBoard(now, pending))
	shown.fold = foldOf(pending)
	return shown
}

// Hosts starts the progress display for one activity per host. verb names the activity, such as "looked at" in
// "3 of 5 hosts looked at".
func (v View) Hosts(verb string, names []string) *Progress {
	now := time.Now()
	return v.progress(now, hostsBoard(now, verb, names))
}

func (v View) progress(start time.Time, b *board) *Progress {
	p := &Progress{view: v, start: start, waits: waits{}}
	if v.Screen != nil && v.Log != LogJSON {
		p.live = newLive(v.Screen, b)
	}
	return p
}

// Event shows an event.
func (p *Progress) Event(e report.Event) {
	if p.live == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.view.emit(e, p.plain(e))
		return
	}
	text := p.line(e.Time, p.text(e))
	if p.view.Keep != nil { // the run's log
		p.view.Keep.Event(e)
	}
	e.Text = p.view.clean(e.Text)
	switch e.Kind {
	case report.Done, report.Waiting: // the live table already shows these events
		text = ""
	}
	p.live.event(e, text)
}

// line prefixes a text with the elapsed time. An empty text stays empty.
func (p *Progress) line(at time.Time, text string) string {
	if text == "" {
		return ""
	}
	return p.view.clean(fmt.Sprintf("%7.1fs  %s\n", at.Sub(p.start).Seconds(), text))
}

// plain returns the lines for an event when there is no live display. Repeated events are grouped; the
// JSON output and the run's log have all of them.
func (p *Progress) plain(e report.Event) string {
	if e.Kind == report.Waiting {
		// A change in a batch is routine, so its wait is printed only if it lasts.
		if p.waits.begins(e, p.fold.of[e.ID] != nil, p.waitsLong) {
			return p.line(e.Time, p.text(e))
		}
		return ""
	}
	text := ""
	if e.Kind == report.Stopping { // from now on, each change gets its own line
		text = p.unfold(e.Time)
	}
	if b := p.fold.of[e.ID]; b != nil && e.Kind == report.Started {
		b.begins(e.ID, func() { p.batchLong(b) })
	}
	// covered means that the batch's line includes this change. A change whose wait was printed still gets its own
	// line, which shows that the wait is over.
	batch, covered := p.fold.ended(e)
	if waited := isEnd(e.Kind) && p.waits.ends(e.ID); waited || !covered {
		text += p.line(e.Time, p.text(e))
	}
	return text + p.line(e.Time, batch)
}

// batchLong reports the hosts on which a slow batch is still running.
func (p *Progress) batchLong(b *batch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(b.open) == 0 || p.view.Log == LogJSON {
		return
	}
	for id := range b.open {
		if p.fold.of[id] != b { // grouping has ended
			return
		}
	}
	fmt.Fprint(p.view.Err, p.line(time.Now(), b.name+"  still under way on "+fitting(b.openHosts())))
}

// unfold ends the grouping and returns the lines of partly finished batches.
func (p *Progress) unfold(now time.Time) string {
	text := ""
	for _, done := range p.fold.rest() {
		text += p.line(now, done)
	}
	p.fold = fold{}
	return text
}

// waitsLong is called by a timer to print what a long-waiting change is still waiting for.
func (p *Progress) waitsLong(w *waiting) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waits[w.latest.ID] != w || p.view.Log == LogJSON { // it has ended, or the JSON log already has the event
		return
	}
	if w.due() {
		fmt.Fprint(p.view.Err, p.line(time.Now(), p.text(w.latest)))
	}
}

// Aside hides the live display while do prompts the operator.
func (p *Progress) Aside(do func()) {
	if p.live != nil {
		p.live.step(1) // hide the board; -1 shows it again
		defer p.live.step(-1)
	}
	do()
}

// Close ends the display. Later output appears below it.
func (p *Progress) Close() {
	if p.live != nil {
		p.live.close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.waits {
		p.waits.ends(id)
	}
	if p.view.Log != LogJSON {
		fmt.Fprint(p.view.Err, p.unfold(time.Now()))
	}
}

// text returns the line for an event, or "" for those that get none, such as a start or a skipped change.
func (p *Progress) text(e report.Event) string {
	switch e.Kind {
	case report.Done:
		return fmt.Sprintf("%s  %s (%s)", e.ID, past(e.Action), e.Took.Round(10*time.Millisecond))
	case report.Waiting:
		return fmt.Sprintf("%s  waiting: %s", e.ID, e.Text)
	case report.Failed:
		return fmt.Sprintf("%s  FAILED: %v", e.ID, e.Err)
	case report.Left: // deferred, because it would disrupt service now
		return fmt.Sprintf("%s  LEFT: %v", e.ID, e.Err)
	case report.Cut: // interrupted when the run was stopped
		return fmt.Sprintf("%s  CUT OFF: %v", e.ID, e.Err)
	case report.Stopping:
		return fmt.Sprintf("%v: %s", e.Err, e.Text)
	case report.Note:
		return e.Text
	case report.Warning:
		return "warning: " + e.Text
	}
	return ""
}
