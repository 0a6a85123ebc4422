package ssh

import (
	"bytes"
	"io"
	"strings"
	"sync/atomic"
)

// markedOutput collects a remote command's stdout or stderr. A wrapper script prints a random line, the marker,
// on both streams just before it starts the command. Anything earlier comes from the login shell, sudo or PAM:
// it is watched for sudo's password prompt, and dropped when the marker arrives.
type markedOutput struct {
	marker   string // with its newline
	prompt   string // sudo's password prompt; empty for passwordless sudo
	text     bytes.Buffer
	started  bool          // the marker has arrived
	prompts  int           // password prompts seen so far
	scanned  int           // bytes of text already searched for prompts
	received *atomic.Int64 // if set, counts received bytes

	onStart         func()       // called at the marker
	linePrefix      string       // selects the line for onLine
	onLine          func(string) // if set, receives the rest of the first output line with linePrefix
	onPrompt        func()       // called at the first prompt
	onWrongPassword func()       // called at the second prompt: the password was wrong
}

func (f *markedOutput) Write(b []byte) (int, error) {
	if f.text.Len() == 0 && len(b) == readSize { // more will follow: avoid growing the buffer repeatedly
		f.text.Grow(maxBufferSize)
	}
	f.text.Write(b)
	if f.received != nil {
		f.received.Add(int64(len(b)))
	}
	if f.started {
		f.notifyLine()
		return len(b), nil
	}
	if at := bytes.Index(f.text.Bytes(), []byte(f.marker)); at >= 0 {
		f.text.Next(at + len(f.marker))
		f.started = true
		f.onStart()
		f.notifyLine()
		return len(b), nil
	}
	for f.prompt != "" {
		at := bytes.Index(f.text.Bytes()[f.scanned:], []byte(f.prompt))
		if at < 0 {
			break
		}
		f.scanned += at + len(f.prompt)
		switch f.prompts++; f.prompts {
		case 1:
			f.onPrompt()
		case 2:
			f.onWrongPassword()
		}
	}
	return len(b), nil
}

// Buffer sizes for reading output and sending input. They are small because most commands transfer little, and thousands run at
// once.
const (
	readSize      = 4 << 10
	maxBufferSize = 32 << 10
)

// ReadFrom reads until EOF with a smaller buffer than io.Copy would allocate.
func (f *markedOutput) ReadFrom(r io.Reader) (int64, error) {
	var all int64
	for buf := make([]byte, readSize); ; {
		n, err := r.Read(buf)
		all += int64(n)
		if n > 0 {
			_, _ = f.Write(buf[:n]) // it never fails
		}
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return all, err
		}
	}
}

// inputBuffer returns a copy buffer that is no larger than the input needs.
func inputBuffer(input io.Reader) []byte {
	if sized, ok := input.(interface{ Len() int }); ok {
		return make([]byte, min(max(sized.Len(), 1), maxBufferSize))
	}
	return make([]byte, maxBufferSize)
}

// notifyLine calls onLine once, when the line with linePrefix is complete. Earlier lines are ignored.
func (f *markedOutput) notifyLine() {
	if f.onLine == nil {
		return
	}
	for text := range strings.Lines(f.text.String()) {
		rest, ours := strings.CutPrefix(text, f.linePrefix)
		if line, whole := strings.CutSuffix(rest, "\n"); ours && whole {
			f.onLine(line)
			f.onLine = nil
			return
		}
	}
}

// withoutPrompts returns the collected text without sudo's password prompts.
func (f *markedOutput) withoutPrompts() string {
	if f.prompt == "" {
		return f.text.String()
	}
	return strings.ReplaceAll(f.text.String(), f.prompt, "")
}
