package view

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/plan/report"
)

// View writes to a command's streams: data to Out, messages to Err.
type View struct {
	Out, Err io.Writer
	// Log is the format of messages.
	Log LogFormat
	// Screen is the terminal that Err writes to, or nil if Err is not a terminal that can be drawn on.
	Screen *Screen
	// Keep also receives every message, for the run's log. It may be nil.
	Keep report.Sink
	// Clean removes secrets from a message. It may be nil.
	Clean func(string) string
	// Repeat holds the inventory flags of this invocation, such as "-i prod1". They are added to the drover
	// commands that the output suggests.
	Repeat string
}

// Format is an output format. It can be used as the value of a command-line flag.
type Format string

// The formats.
const (
	Text Format = "text"
	JSON Format = "json"
	HTML Format = "html" // only for commands with a FormatOrHTML flag
)

// String, Set and Type make Format a flag.
func (f *Format) String() string { return string(*f) }

// Words returns the valid values.
func (f *Format) Words() []string { return []string{string(Text), string(JSON)} }

// Set parses the flag's value: text or json.
func (f *Format) Set(s string) error { return SetOneOf(f, s, f.Words()) }

// Type returns the name of the flag's value in help texts.
func (f *Format) Type() string { return "format" }

// FormatOrHTML is a Format flag that also accepts html.
type FormatOrHTML struct{ Format }

// Words returns the valid values, including html.
func (f *FormatOrHTML) Words() []string { return append(f.Format.Words(), string(HTML)) }

// Set parses the flag's value: text, json or html.
func (f *FormatOrHTML) Set(s string) error { return SetOneOf(&f.Format, s, f.Words()) }

// Line prints one line of data.
func (v View) Line(s string) error {
	_, err := fmt.Fprintln(v.Out, v.withInventoryFlags(s))
	return err
}

// json writes document to v.Out as indented JSON.
func (v View) json(document any) error {
	e := json.NewEncoder(v.Out)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(document)
}

// SetOneOf sets a flag's value to s, if that is one of the valid words.
func SetOneOf[T ~string](value *T, s string, words []string) error {
	if !slices.Contains(words, s) {
		last := len(words) - 1
		return fmt.Errorf("want %s or %s", strings.Join(words[:last], ", "), words[last])
	}
	*value = T(s)
	return nil
}
