package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// board is the state of the live progress display on a terminal: a row per host, and the total progress. It follows
// either the changes of a plan, or one activity per host, such as reading the host's state.
type board struct {
	start    time.Time
	hosts    []*row // in the order of the plan, or of their first events
	byName   map[string]*row
	verb     string // per-host activity, as in "3 of 5 hosts looked at"; "" when showing a plan's changes
	stopping bool   // the run is being stopped, and starts no more changes
}

// row is the progress of one host.
type row struct {
	name                         string
	total, done, failed, skipped int    // numbers of changes
	at                           []step // running changes, oldest first
	trouble                      string // what failed first, and why
	ended                        bool   // the activity on the whole host has ended
}

// step is a change that is under way.
type step struct {
	id      plan.ID
	since   time.Time
	waiting string // what the change is waiting for, if anything
}

// changesBoard returns a board for the changes of a plan.
func changesBoard(start time.Time, pending []plan.Change) *board {
	b := &board{start: start, byName: map[string]*row{}}
	for _, c := range pending {
		b.row(c.ID.Host()).total++
	}
	return b
}

// hostsBoard returns a board for one activity per host, such as reading the host's state.
func hostsBoard(start time.Time, verb string, hosts []string) *board {
	b := &board{start: start, byName: map[string]*row{}, verb: verb}
	for _, name := range hosts {
		b.row(name)
	}
	return b
}

// row returns the row of a host, and adds it if there is none.
func (b *board) row(name string) *row {
	r := b.byName[name]
	if r == nil {
		r = &row{name: name}
		b.byName[name] = r
		b.hosts = append(b.hosts, r)
	}
	return r
}

// event updates the board with an event of the run.
func (b *board) event(e report.Event) {
	if e.Kind == report.Stopping {
		b.stopping = true
	}
	if e.On() == "" { // the event concerns no host
		return
	}
	r := b.row(e.On())
	i := slices.IndexFunc(r.at, func(s step) bool { return s.id == e.ID })
	switch e.Kind {
	case report.Started, report.HostStarted:
		r.at = append(r.at, step{id: e.ID, since: e.Time})
		return
	case report.Waiting:
		if i < 0 { // no start event: a readiness condition that was met when planning is being rechecked
			r.at, i = append(r.at, step{id: e.ID, since: e.Time}), len(r.at)
		}
		r.at[i].waiting = firstLine(e.Text)
		return
	case report.Done:
		r.done++
	case report.Failed:
		r.failed++
		r.trouble = cmp.Or(r.trouble, "FAILED: "+e.ID.What())
	case report.Cut: // interrupted when the run was stopped
		r.failed++
		r.trouble = cmp.Or(r.trouble, "CUT OFF: "+e.ID.What())
	case report.Skipped, report.Left: // not started: a dependency failed, the run stopped, or it was deferred
		r.skipped++
	case report.HostDone:
		r.ended = true
	case report.HostFailed:
		r.ended = true
		r.failed++
	}
	if i >= 0 {
		r.at = slices.Delete(r.at, i, i+1)
	}
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return strings.ReplaceAll(line, "\t", " ")
}

// ANSI colors.
const (
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	plain  = "\x1b[m"
)

// spare is the number of screen lines that the board leaves free, including the cursor's line. Lines that
// scrolled off the screen could not be redrawn.
const spare = 2

// frame renders the board so that it fits on the screen.
func (b *board) frame(now time.Time, width, height int, color bool) []string {
	rows := b.rows(max(0, height-spare-1))
	lines := append([]string{b.head(now, width)}, rowLines(rows, now, width, color)...)
	if len(rows) < len(b.hosts) && height > spare+1 {
		lines = append(lines, ansi.Truncate("  "+b.others(len(rows)), max(1, width-1), "..."))
	}
	return lines[:min(len(lines), max(1, height-spare))]
}

// rowLines returns a line for each row, with the names in a column.
func rowLines(rows []*row, now time.Time, width int, color bool) []string {
	name := 0
	for _, r := range rows {
		name = max(name, min(len(r.name), width/3))
	}
	var lines []string
	for _, r := range rows {
		text, paint := r.text(now)
		line := ansi.Truncate(fmt.Sprintf("  %-*s  %s", name, ansi.Truncate(r.name, name, "..."), text), max(1, width-1), "...")
		if color && paint != "" {
			line = paint + line + plain
		}
		lines = append(lines, line)
	}
	return lines
}

// rows returns the hosts that get a line: all if they fit, otherwise those with running changes.
func (b *board) rows(room int) []*row {
	if len(b.hosts) <= room && b.verb == "" {
		return b.hosts
	}
	var working []*row
	for _, r := range b.hosts {
		if len(r.at) > 0 {
			working = append(working, r)
		}
	}
	if len(working) < len(b.hosts) {
		room-- // for the summary
	}
	return working[:min(len(working), max(0, room))]
}

// head returns the line with the total progress.
func (b *board) head(now time.Time, width int) string {
	all, over, failed := 0, 0, 0
	for _, r := range b.hosts {
		all, over, failed = all+r.total, over+r.done+r.failed+r.skipped, failed+r.failed
	}
	what := "changes"
	if b.verb != "" {
		what, all, over = "hosts "+b.verb, len(b.hosts), 0
		for _, r := range b.hosts {
			if r.ended {
				over++
			}
		}
	}
	text := fmt.Sprintf("%7.1fs  %d of %d %s", now.Sub(b.start).Seconds(), over, all, what)
	if failed > 0 {
		text += fmt.Sprintf(", %d failed", failed)
	}
	if b.stopping {
		text += ", stopping"
	}
	text = ansi.Truncate(text, max(1, width-1), "...")
	if room := min(40, width-len(text)-5); room >= 10 && all > 0 {
		full := room * min(over, all) / all // over exceeds all if a rechecked condition fails
		text += "  [" + strings.Repeat("#", full) + strings.Repeat("-", room-full) + "]"
	}
	return text
}

// machines returns the rows of real hosts, without the row for cluster-wide resources.
func (b *board) machines() []*row {
	return slices.DeleteFunc(slices.Clone(b.hosts), func(r *row) bool { return r.name == plan.ClusterHost })
}

// others returns the line that counts hosts by state when not all have a row.
func (b *board) others(shown int) string {
	working, done, failed, idle := 0, 0, 0, 0
	machines := b.machines()
	for _, r := range machines {
		switch {
		case len(r.at) > 0:
			working++
		case r.failed > 0:
			failed++
		case r.over():
			done++
		default:
			idle++
		}
	}
	text := fmt.Sprintf("%d hosts: %d at work", len(machines), working)
	if working > shown {
		text += fmt.Sprintf(" (%d not shown)", working-shown)
	}
	return text + fmt.Sprintf(", %d done, %d failed, %d waiting", done, failed, idle)
}

// over reports whether all work on the host has ended, successfully or not.
func (r *row) over() bool { return r.ended || r.total > 0 && r.done+r.failed+r.skipped >= r.total }

// text returns the progress of a host, and its color.
func (r *row) text(now time.Time) (text, paint string) {
	if r.total == 0 && len(r.at) > 0 { // an activity instead of changes: show only its duration
		return seconds(now.Sub(r.at[0].since)), ""
	}
	count := fmt.Sprintf("%*d/%d  ", len(fmt.Sprint(r.total)), r.done, r.total)
	switch {
	case len(r.at) > 0:
		s := r.at[0]
		text = fmt.Sprintf("%s %s", s.id.What(), seconds(now.Sub(s.since)))
		if s.waiting != "" {
			text, paint = text+"  waiting: "+s.waiting, yellow
		}
		if more := len(r.at) - 1; more > 0 {
			text = fmt.Sprintf("(+%d) %s", more, text)
		}
	case r.failed > 0:
		text, paint = r.trouble, red
	case r.over() && r.skipped > 0:
		text, paint = "left", yellow
	case r.over():
		text, paint = "done", green
	default:
		text = "waiting for others"
	}
	return count + text, paint
}

func seconds(d time.Duration) string { return d.Truncate(time.Second).String() }

// maxSummaryRows is the maximum number of host rows in the summary.
const maxSummaryRows = 20

// summary returns the lines that replace the board at the end: the result of each host or, with many
// hosts, of the unfinished ones.
func (b *board) summary(now time.Time, width int, color bool) []string {
	if b.verb != "" {
		return nil
	}
	var bad []*row
	for _, r := range b.hosts {
		if r.done < r.total {
			bad = append(bad, r)
		}
	}
	shown := b.hosts
	if len(b.hosts) > maxSummaryRows {
		shown = bad[:min(len(bad), maxSummaryRows)]
	}
	var rows []*row
	for _, r := range shown {
		one := *r
		if one.done == one.total {
			one.at = nil // hide rechecks of readiness conditions
		}
		rows = append(rows, &one)
	}
	lines := rowLines(rows, now, width, color)
	if len(shown) < len(b.hosts) {
		well := 0
		machines := b.machines()
		for _, r := range machines {
			if r.done == r.total {
				well++
			}
		}
		lines = append(lines, ansi.Truncate(fmt.Sprintf("  %d hosts: %d done, %d not", len(machines), well, len(machines)-well), max(1, width-1), "..."))
	}
	return lines
}
