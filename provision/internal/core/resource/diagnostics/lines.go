package diagnostics

import (
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/listing"
)

const (
	// maxLines is the number of log lines to show. Up to maxErrors of them are earlier lines that report errors;
	// the rest are the last lines of the log.
	maxLines  = 20
	maxErrors = 8
	// maxLength is the maximum length of a line.
	maxLength = 400
)

// errorLine matches lines that report an error, in the formats of klog, etcd, containerd, HAProxy and Go.
var errorLine = regexp.MustCompile(`^[EF]\d{4} |level"?[=:]"?(error|fatal|panic)|\[ALERT\]|^panic:|^[Ee]rror|already in use`)

// digits matches numbers, such as timestamps and PIDs, which are ignored when looking for duplicate lines.
var digits = regexp.MustCompile(`[0-9]+`)

// summary shortens a log for an error report. It returns the last lines, preceded by distinct error lines from
// earlier in the log: a program that was restarted may have logged the cause long before its last line.
func summary(lines []string) []string {
	lines = slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return strings.TrimSpace(l) == "" })
	if len(lines) == 0 {
		return []string{"  (nothing since it was last started)"}
	}
	end := max(0, len(lines)-maxLines+maxErrors)
	said := map[string]bool{}
	for _, l := range lines[end:] {
		said[digits.ReplaceAllString(l, "")] = true
	}
	var before []string
	for _, l := range slices.Backward(lines[:end]) {
		same := digits.ReplaceAllString(l, "")
		if len(before) < maxErrors && errorLine.MatchString(l) && !said[same] {
			before = append(before, l)
			said[same] = true
		}
	}
	slices.Reverse(before)
	if len(before) < end {
		before = append(before, "…")
	}
	out := slices.Concat(before, lines[end:])
	for i, l := range out {
		out[i] = "  " + listing.Cut(l, maxLength)
	}
	return out
}
