package diag

import (
	"fmt"
	"regexp"
	"strings"
)

// This file joins a message and its fix where there is no Problem, in an error or a text, and takes them apart again.

// FixLabel begins every fix that is shown. Use it for a fix that has a line to itself, as in a script or a list.
const FixLabel = "fix: "

// FixMark stands between what is wrong and what to do about it.
type FixMark string

const (
	// FixBelow puts the fix on the next line. It is the form of errors.
	FixBelow FixMark = "\n  " + FixLabel
	// FixInline keeps the fix on the same line. It is the form of warnings and faults, which are listed one a line.
	FixInline FixMark = "; " + FixLabel
)

// WithFix returns err with the fix below its message. errors.Is and errors.As still find err, so the exit code stays.
func WithFix(err error, fix string) error { return FixBelow.Wrap(err, fix) }

// Wrap is WithFix with the mark m. It returns err itself if that is nil or the fix is empty.
func (m FixMark) Wrap(err error, fix string) error {
	if err == nil || fix == "" {
		return err
	}
	return fmt.Errorf("%w%s%s", err, m, fix)
}

// Join returns the message followed by the fix, or the message alone if the fix is empty.
func (m FixMark) Join(message, fix string) string {
	if fix == "" {
		return message
	}
	return message + string(m) + fix
}

// Cut undoes Join: it splits text at the last mark m, so a message keeps the fix of an error that it quotes. A text
// without the mark is all message.
func (m FixMark) Cut(text string) (message, fix string, found bool) {
	i := strings.LastIndex(text, string(m))
	if i < 0 {
		return text, "", false
	}
	return text[:i], text[i+len(m):], true
}

var anyFix = regexp.MustCompile(`(?m)(` + string(FixInline) + `|^ *` + FixLabel + `)`)

// HasFix reports whether text has a fix: after FixInline, or at the start of a line with any indentation.
func HasFix(text string) bool { return anyFix.MatchString(text) }
