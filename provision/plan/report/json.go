package report

import (
	"bytes"
	"encoding/json"
	"time"
)

// This file formats the events and commands of a run for the JSON log, which has one object per line.

// SchemaVersion is the version of the JSON log format. Within a version, fields and kinds may be added but
// never change their meaning.
const SchemaVersion = 1

// Line has the fields that every line of the JSON log begins with.
type Line struct {
	SchemaVersion int       `json:"schema_version"`
	Time          time.Time `json:"time"`
	Kind          Kind      `json:"kind"`
}

// NewLine returns the common fields of a line. The time is in UTC, truncated to microseconds.
func NewLine(at time.Time, k Kind) Line {
	return Line{SchemaVersion, at.UTC().Truncate(time.Microsecond), k}
}

// CommandRan is the kind of a line that records a command run on a host.
const CommandRan Kind = "command"

// JSON returns the event as a line of JSON. clean removes secrets from its text and error.
func (e Event) JSON(clean func(string) string) []byte {
	line := struct {
		Line
		Host   string `json:"host,omitempty"`
		ID     string `json:"id,omitempty"`
		Action string `json:"action,omitempty"`
		Text   string `json:"text,omitempty"`
		Error  string `json:"error,omitempty"`
		TookMS *int64 `json:"took_ms,omitempty"`
	}{Line: NewLine(e.Time, e.Kind), Host: e.On(), ID: string(e.ID), Action: string(e.Action), Text: clean(e.Text)}
	if e.Err != nil {
		line.Error = clean(e.Err.Error())
	}
	// Only events that end a change or an activity have a duration.
	switch e.Kind {
	case Done, Failed, Cut, HostDone, HostFailed:
		took := e.Took.Milliseconds()
		line.TookMS = &took
	}
	return JSONLine(line)
}

// JSON returns the command as a line of JSON.
func (c Command) JSON(clean func(string) string) []byte {
	line := struct {
		Line
		Host     string `json:"host"`
		Text     string `json:"text"`
		Error    string `json:"error,omitempty"`
		TookMS   int64  `json:"took_ms"`
		Exit     *int   `json:"exit,omitempty"`
		Sent     int64  `json:"sent"`
		Received int64  `json:"received"`
	}{
		Line: NewLine(c.Start, CommandRan), Host: c.Host, Text: clean(c.Text),
		TookMS: c.Took.Milliseconds(), Sent: c.Sent, Received: c.Received,
	}
	if c.Err != nil {
		line.Error = clean(c.Err.Error())
	} else {
		line.Exit = &c.Exit
	}
	return JSONLine(line)
}

// JSONLine encodes a value as one line of JSON.
func JSONLine(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	// The types of this package always encode. For others, an error line replaces the value.
	if err := e.Encode(v); err != nil {
		return []byte("{\"error\":\"a line that cannot be encoded\"}\n")
	}
	return b.Bytes()
}
