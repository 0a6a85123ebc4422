package view

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan/report"
)

// Report prints the final summary of a run. Besides done or failed, a change can be Cut (interrupted), Left
// (deferred, because it would disrupt service) or Skipped (a dependency failed, or the run was stopped).
func (v View) Report(r report.Report) error {
	count := map[report.Kind]int{}
	for _, o := range r.Outcomes {
		count[o.Kind]++
	}
	took := r.Took.Round(100 * time.Millisecond)
	// Notes on unreachable hosts and on manually configured BIG-IPs (ByHand) follow the result.
	end := leftOut(r.Unreachable)
	for _, why := range listing.First(r.LeftOut, maxFailures) {
		end += "\nleft out: " + v.inline(why)
	}
	end += byHandAtTheEnd(r.ByHand)
	failed := count[report.Failed] + count[report.Cut]
	switch {
	case r.Stopped != nil && len(r.Outcomes) == 0:
		return v.Line("nothing was done: " + v.inline(r.Stopped.Error()))
	case count[report.Done] == len(r.Outcomes):
		return v.Line(fmt.Sprintf("done: %s in %s.", listing.Count(len(r.Outcomes), "change"), took) + end)
	case r.Stopped != nil:
		return v.Line(v.stopped(r, count, took) + end)
	case failed == 0:
		return v.Line(fmt.Sprintf("not all done: of %s %d are done, %d must not be done now, and %d that need them were left; %s.%s",
			listing.Count(len(r.Outcomes), "change"), count[report.Done], count[report.Left], count[report.Skipped], took, deferredText(r)) + end)
	}
	return v.Line(fmt.Sprintf("not done: of %s %d failed, and %d that need them were left; %s. Fix what failed and run it again: it goes on from here.",
		listing.Count(len(r.Outcomes), "change"), failed, count[report.Skipped]+count[report.Left], took) + v.causes(r) + end)
}

// maxFailures is how many failed or interrupted changes are repeated at the end of a run. maxFailureLines
// limits the lines of all failures together.
const maxFailures, maxFailureLines = 5, 10

// causes repeats the failures briefly, because Puppet's reports keep only the end of the output.
func (v View) causes(r report.Report) string {
	failed := slices.DeleteFunc(slices.Clone(r.Outcomes), func(o report.Outcome) bool { return o.Kind != report.Failed || o.Err == nil })
	failures := listing.FirstFunc(failed, maxFailures, func(o report.Outcome) string {
		lines := strings.Split(strings.TrimSpace(v.clean(o.Err.Error())), "\n")
		text := fmt.Sprintf("failed: %s: %s", o.Change.ID, shortened(lines[0]))
		for _, l := range lines[1:min(len(lines), maxFailureLines/min(len(failed), maxFailures))] {
			text += "\n    " + shortened(l)
		}
		return text
	})
	return strings.Join(append([]string{""}, failures...), "\n  ")
}

// leftOut returns the note about unreachable hosts below a run's result.
func leftOut(away []string) string {
	switch len(away) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("\nleft out: %s could not be reached, and what it lacks is not known. Run it again when it is back.", away[0])
	}
	return fmt.Sprintf("\nleft out: %s could not be reached, and what they lack is not known. Run it again when they are back.", listed(away))
}

// deferredText lists the deferred changes with their reasons.
func deferredText(r report.Report) string {
	var b strings.Builder
	for _, o := range r.Outcomes {
		if o.Kind == report.Left {
			fmt.Fprintf(&b, "\n  left: %s: %v", o.Change.ID, o.Err)
		}
	}
	return b.String()
}

// maxSkippedHosts is how many hosts with skipped changes are named.
const maxSkippedHosts = 10

// stopped summarizes a run that was stopped early, as by a signal or its deadline. count has the number of changes
// by result.
func (v View) stopped(r report.Report, count map[report.Kind]int, took time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "stopped: of %s %d are done, %d were under way and cut off, %d failed, %d were left; %s.",
		listing.Count(len(r.Outcomes), "change"), count[report.Done], count[report.Cut], count[report.Failed], count[report.Skipped]+count[report.Left], took)
	left := map[string]int{}
	var hosts, cut, waits []string
	for _, o := range r.Outcomes {
		if w := (*report.StoppedWait)(nil); o.Kind != report.Skipped && errors.As(o.Err, &w) {
			waits = append(waits, shortened(v.inline(fmt.Sprintf("%s, for %s: %v", w.What, w.Waited.Round(time.Second), w.Last))))
		}
		switch o.Kind {
		case report.Cut:
			cut = append(cut, string(o.Change.ID)+": its result is unknown")
		case report.Skipped, report.Left:
			host := o.Change.ID.Host()
			if left[host]++; left[host] == 1 {
				hosts = append(hosts, host)
			}
		}
	}
	for _, what := range listing.First(cut, maxFailures) {
		b.WriteString("\n  cut off: " + what)
	}
	for _, what := range listing.First(waits, maxFailures) {
		b.WriteString("\n  was waiting for: " + what)
	}
	for i, h := range hosts {
		hosts[i] = fmt.Sprintf("%s %d", h, left[h])
	}
	if len(hosts) > 0 {
		b.WriteString("\n  left: " + strings.Join(listing.First(hosts, maxSkippedHosts), ", "))
	}
	b.WriteString(v.causes(r))
	fmt.Fprintf(&b, "\n  why: %s", v.inline(r.Stopped.Error()))
	b.WriteString("\nRun it again: it goes on from here.")
	return b.String()
}
