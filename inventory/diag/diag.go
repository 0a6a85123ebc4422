package diag

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Severity says whether a problem stops the command.
type Severity int

// The zero value is Error, so that a problem without a severity is never ignored.
const (
	Error Severity = iota
	Warning
)

func (s Severity) String() string {
	if s == Warning {
		return "warning"
	}
	return "error"
}

// MarshalText gives the severity a name in JSON.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Pos is a position in a file. Lines and columns count characters from 1.
type Pos struct{ Line, Column int }

// Range is a part of a file. End is the position after its last character. A Range without a line
// is the whole file.
type Range struct {
	File       string
	Start, End Pos
}

func (r Range) String() string {
	if r.Start.Line == 0 {
		return r.File
	}
	return fmt.Sprintf("%s:%d:%d", r.File, r.Start.Line, r.Start.Column)
}

// Ptr returns a pointer to a copy of r.
func (r Range) Ptr() *Range { return &r }

// Problem is a mistake, or a reason not to start a run, with what to do about it.
type Problem struct {
	Code     string // stable; scripts, waivers and documentation refer to it
	Host     string // the host with the problem, if any
	Summary  string // one line: what is wrong
	Detail   string // why it is wrong, when the summary does not say it
	Fix      string // what to do next; required unless Override is set
	Override string // the flag that lets the run proceed anyway, if any
	Waived   string // the reason that the inventory gives for accepting the problem, if any
	Measured string // the value that a check measured, if any; for scripts
	Wanted   string // the value that the check requires
	Severity Severity
	At       *Range // the position in the inventory, if any
	Source   string // the line at the start of At; empty if unknown or secret
	Err      error  // the underlying error, if any
}

// Stops reports whether the problem keeps a run from starting.
func (p Problem) Stops() bool { return p.Severity == Error && p.Waived == "" }

// Text returns the summary, and names the flag that lets the run proceed anyway if there is one.
func (p Problem) Text() string {
	if p.Override == "" {
		return p.Summary
	}
	return fmt.Sprintf("%s (use %s to proceed anyway)", p.Summary, p.Override)
}

// Error returns the position and the summary on one line.
func (p Problem) Error() string {
	var where string
	switch {
	case p.At != nil:
		where = p.At.String() + ": "
	case p.Host != "":
		where = p.Host + ": "
	}
	severity := Error
	if !p.Stops() {
		severity = Warning
	}
	return where + severity.String() + ": " + p.Text()
}

// Unwrap returns the cause for errors.Is and errors.As.
func (p Problem) Unwrap() error { return p.Err }

// Problems are all problems that were found.
type Problems []Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the problems for errors.Is and errors.As.
func (ps Problems) Unwrap() []error {
	errs := make([]error, len(ps))
	for i, p := range ps {
		errs[i] = p
	}
	return errs
}

// Err returns ps as an error if one of the problems is an error, otherwise nil. Do not return ps
// itself as an error: an empty list would be a non-nil error.
func (ps Problems) Err() error {
	if !ps.HasErrors() {
		return nil
	}
	return ps
}

// HasErrors reports whether one of the problems is an error that is not waived.
func (ps Problems) HasErrors() bool {
	return slices.ContainsFunc(ps, Problem.Stops)
}

// Concern reports whether one of the problems is that of the named host.
func (ps Problems) Concern(host string) bool {
	return slices.ContainsFunc(ps, func(p Problem) bool { return p.Host == host })
}

// Sort sorts the problems by position. Those without a position come last. Problems at the same
// position keep their order.
func (ps Problems) Sort() {
	slices.SortStableFunc(ps, func(a, b Problem) int { return compareRange(a.At, b.At) })
}

func compareRange(a, b *Range) int {
	switch {
	case a == nil && b == nil:
		return 0
	case a == nil:
		return 1
	case b == nil:
		return -1
	}
	return Compare(*a, *b)
}

// Compare compares the starts of two ranges: by file, line and column.
func Compare(a, b Range) int {
	return cmp.Or(
		cmp.Compare(a.File, b.File),
		cmp.Compare(a.Start.Line, b.Start.Line),
		cmp.Compare(a.Start.Column, b.Start.Column),
	)
}
