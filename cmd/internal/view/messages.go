package view

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/plan/report"
)

// LogFormat is the value of --log-format: the format of messages on standard error.
type LogFormat string

// The formats of messages.
const (
	LogText LogFormat = "text"
	LogJSON LogFormat = "json" // each line is a report.Event
)

// String, Set and Type make LogFormat a flag.
func (f *LogFormat) String() string { return string(*f) }

// Words returns the valid values.
func (f *LogFormat) Words() []string { return []string{string(LogText), string(LogJSON)} }

// Set parses the flag's value.
func (f *LogFormat) Set(s string) error { return SetOneOf(f, s, f.Words()) }

// Type returns the placeholder for the flag's value in help texts.
func (f *LogFormat) Type() string { return "format" }

// emit writes an event to the run's log (v.Keep) and prints it on standard error, as JSON or as the given text.
// Write errors are ignored, because they could only be reported on the same stream.
func (v View) emit(e report.Event, text string) {
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	if v.Keep != nil {
		v.Keep.Event(e)
	}
	if v.Log == LogJSON {
		_, _ = v.Err.Write(e.JSON(v.clean))
		return
	}
	fmt.Fprint(v.Err, text)
}

// clean removes secrets and terminal control sequences, because text from hosts is untrusted. It also adds the
// inventory flags to the drover commands that the text suggests.
func (v View) clean(text string) string {
	if text = v.withInventoryFlags(text); v.Clean != nil {
		text = v.Clean(text)
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r >= 0x7f && r < 0xa0 {
			return -1
		}
		return r
	}, ansi.Strip(text))
}

// inline cleans untrusted text and joins its lines, so that it can be embedded in a line.
func (v View) inline(text string) string {
	return strings.Join(strings.FieldsFunc(v.clean(text), func(r rune) bool { return r == '\n' || r == '\t' }), " ")
}

// Warn prints a warning.
func (v View) Warn(format string, args ...any) {
	text := v.clean(fmt.Sprintf(format, args...))
	v.emit(report.Event{Kind: report.Warning, Text: text}, "warning: "+text+"\n")
}

// Note prints an informational message.
func (v View) Note(text string) {
	text = v.clean(text)
	v.emit(report.Event{Kind: report.Note, Text: text}, text+"\n")
}

// Ask prints a prompt. The caller reads the answer.
func (v View) Ask(text string) {
	v.emit(report.Event{Kind: report.Question, Text: text}, "\n"+text+": ")
}

// Error prints why a command failed. It prints nothing if quiet is set, as for an error that was already shown.
func (v View) Error(err error, quiet bool) {
	var problems diag.Problems
	switch {
	case err == nil || quiet:
	case errors.As(err, &problems):
		v.Problems(problems)
		v.joinedErrors(err)
	default:
		v.failed(err)
	}
}

// joinedErrors prints the other errors that errors.Join combined with diag.Problems, such as why a host was
// unreachable. The caller prints the problems themselves.
func (v View) joinedErrors(err error) {
	joined, ok := err.(interface{ Unwrap() []error })
	if _, alone := err.(diag.Problems); alone || !ok {
		return
	}
	for _, e := range joined.Unwrap() {
		if !errors.As(e, new(diag.Problems)) {
			v.failed(e)
		}
	}
}

func (v View) failed(err error) {
	v.emit(report.Event{Kind: report.Error, Err: err}, "drover: "+v.clean(err.Error())+"\n")
}
