package runlog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/plan/report"
)

// Header is the first line of a log: the command, its inventory and its user.
type Header struct {
	Command string   `json:"command"`         // "apply", "bgp status"
	Args    []string `json:"args,omitempty"`  // without flags
	Flags   []string `json:"flags,omitempty"` // NAME=VALUE; variables without their values
	// Inventory lists the inventory's files; InventorySHA256 is their Digest.
	Inventory       []string `json:"inventory,omitempty"`
	InventorySHA256 string   `json:"inventory_sha256,omitempty"`
	Drover          string   `json:"drover"` // version
	User            string   `json:"user"`
	SudoUser        string   `json:"sudo_user,omitempty"`
	Machine         string   `json:"machine"` // where drover runs
	PID             int      `json:"pid"`
}

// Digest hashes the base names and contents of files. An unreadable file is hashed as the word
// "unreadable".
func Digest(files []string) string {
	sum := sha256.New()
	for _, name := range files {
		content, err := os.ReadFile(name)
		if err != nil {
			content = []byte("unreadable")
		}
		fmt.Fprintf(sum, "%q %d\n", filepath.Base(name), len(content))
		sum.Write(content)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Options configure a log.
type Options struct {
	Dir string // "" is the default
	// Getenv reads an environment variable.
	Getenv func(string) string
	// Clean redacts secrets.
	Clean func(string) string
	// OnError is called when old logs cannot be removed, and once when writing fails.
	OnError func(error)
	Now     func() time.Time
}

// Log is the log of one run, and a report.Sink. A nil Log discards everything.
type Log struct {
	o     Options
	path  string
	start time.Time

	mu   sync.Mutex
	file *os.File // nil once it is closed, or cannot be written
}

var _ report.Sink = (*Log)(nil)

// Open creates a log. After an error the caller can continue with the nil Log.
func Open(h Header, o Options) (*Log, error) {
	if o.Dir == None {
		return nil, nil
	}
	dir, own := o.Dir, false
	if dir == "" {
		var err error
		if dir, err = Dir(o.Getenv); err != nil {
			return nil, err
		}
		own = true
	}
	if err := prepare(dir, own); err != nil {
		return nil, err
	}
	l := &Log{o: o, start: o.Now()}
	command := strings.ReplaceAll(h.Command, " ", "-")
	l.path = filepath.Join(dir, fileName(l.start, command))
	var err error
	if l.file, err = os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o600); err != nil {
		return nil, err
	}
	l.begin(h)
	if err := prune(dir, command); err != nil {
		o.OnError(fmt.Errorf("cannot remove old logs: %w", err))
	}
	return l, nil
}

// begin writes the header line, with secrets redacted from its arguments and flags.
func (l *Log) begin(h Header) {
	for _, list := range [][]string{h.Args, h.Flags} {
		for i := range list {
			list[i] = l.o.Clean(list[i])
		}
	}
	l.write(report.JSONLine(struct {
		report.Line
		Header
	}{report.NewLine(l.start, "run"), h}))
}

// Path returns the log's file name, or "" for a nil Log.
func (l *Log) Path() string {
	if l == nil {
		return ""
	}
	return l.path
}

// Event logs an event.
func (l *Log) Event(e report.Event) {
	if l != nil {
		l.write(e.JSON(l.o.Clean))
	}
}

// Command logs a command that was sent to a host.
func (l *Log) Command(c report.Command) {
	if l != nil {
		l.write(c.JSON(l.o.Clean))
	}
}

// End logs the exit code and closes the file.
func (l *Log) End(code int) {
	if l == nil {
		return
	}
	now := l.o.Now()
	l.write(report.JSONLine(struct {
		report.Line
		ExitCode int   `json:"exit_code"`
		TookMS   int64 `json:"took_ms"`
	}{report.NewLine(now, "end"), code, now.Sub(l.start).Milliseconds()}))
	l.mu.Lock()
	file := l.file
	l.file = nil
	l.mu.Unlock() // before OnError, which may log a warning
	if file == nil {
		return
	}
	if err := file.Close(); err != nil {
		l.o.OnError(fmt.Errorf("%s is not complete: %w", l.path, err))
	}
}

// write appends a line. The first failure closes the log.
func (l *Log) write(line []byte) {
	if err := l.try(line); err != nil { // call OnError without the lock: it may log a warning
		l.o.OnError(fmt.Errorf("%s is not complete: %w", l.path, err))
	}
}

// try writes a line under the lock. If that fails it closes the file, so that the error is returned only once.
func (l *Log) try(line []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return nil
	}
	_, err := l.file.Write(line)
	if err != nil {
		l.file.Close()
		l.file = nil
	}
	return err
}
