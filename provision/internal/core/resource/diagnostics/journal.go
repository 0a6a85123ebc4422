package diagnostics

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// journalEntries is the number of journal entries to read. A program that keeps crashing writes many
// entries for each start.
const journalEntries = 400

// entry is a journal entry. It has the invocation ID of the unit, whether it was written by the
// unit's processes or by systemd about the unit.
type entry struct {
	Message json.RawMessage `json:"MESSAGE"`
	Within  string          `json:"_SYSTEMD_INVOCATION_ID"` // set if a process of the unit wrote the entry
	About   string          `json:"INVOCATION_ID"`          // set if systemd wrote the entry about the unit
}

// start returns the invocation ID that the entry belongs to, or "".
func (e entry) start() string {
	if e.About != "" {
		return e.About
	}
	return e.Within
}

// text returns the message. If it is not valid text, the journal contains its bytes as numbers.
func (e entry) text() string {
	var text string
	if json.Unmarshal(e.Message, &text) == nil {
		return text
	}
	var codes []int
	_ = json.Unmarshal(e.Message, &codes) // on error, the message stays empty
	raw := make([]byte, len(codes))
	for i, c := range codes {
		raw[i] = byte(c) // journalctl prints values from 0 to 255
	}
	return string(raw)
}

// sinceStart parses the section "journal" of unit.sh and returns the messages since the unit was last started
// explicitly. That covers all automatic restarts, because the latest attempt may not have logged the cause of
// the failure. Messages of journalctl itself are included. If the invocation ID is missing from the output, all
// messages are returned.
func sinceStart(out string) []string { return lastStarts(out, journalEntries) }

// lastStarts is sinceStart for at most so many starts.
func lastStarts(out string, most int) []string {
	var entries []entry
	var starts, said []string
	// now is the current invocation ID, known whether systemctl printed it, and again the number of automatic
	// restarts.
	now, known, again := "", false, 0
	for line := range strings.Lines(out) {
		line = strings.TrimRight(line, "\n")
		var e entry
		if id, ok := strings.CutPrefix(line, "InvocationID="); ok {
			now, known = id, true
		} else if n, ok := strings.CutPrefix(line, "NRestarts="); ok {
			again, _ = strconv.Atoi(n) // 0: only the current start
		} else if json.Unmarshal([]byte(line), &e) != nil {
			said = append(said, line)
		} else {
			entries = append(entries, e)
			if s := e.start(); s != "" && !slices.Contains(starts, s) {
				starts = append(starts, s)
			}
		}
	}
	if now != "" { // otherwise the unit was not started since the last boot
		// Drop the current start and its automatic restarts. What remains in starts are the earlier starts.
		starts = append(slices.DeleteFunc(starts, func(s string) bool { return s == now }), now)
		starts = starts[:max(0, len(starts)-min(1+again, most))]
	}
	former := func(e entry) bool { return known && slices.Contains(starts, e.start()) }
	last := -1 // index of the last entry of an earlier start
	for i, e := range entries {
		if former(e) {
			last = i
		}
	}
	for i, e := range entries {
		// An entry without an invocation ID belongs to an earlier start if more entries of that
		// start follow.
		if i > last || e.start() != "" && !former(e) {
			said = append(said, strings.Split(e.text(), "\n")...)
		}
	}
	return said
}
