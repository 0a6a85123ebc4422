package host

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
)

// Cmd is a command to run on a host, always as root. Argv is never a shell
// string: the transport quotes it. A script goes to `sh -s` as Stdin.
type Cmd struct {
	Argv  []string
	Stdin io.Reader // the only place for secrets: never Argv or the environment
	// Hide are strings that logs, events and errors show as ***.
	Hide []string
	// Limit bounds the command; 0 is the transport's default of a minute. The transport stretches it.
	Limit time.Duration
	// Advanced, if not nil, reports whether the work has advanced since the last call. Limit then counts from the
	// last progress.
	Advanced func(context.Context) bool
	// Buffer, if not nil, is storage that Result.Stdout may use. The caller may reuse it only after the command has
	// returned without an error.
	Buffer []byte
}

// Within returns the command with a Limit.
func (c Cmd) Within(limit time.Duration) Cmd {
	c.Limit = limit
	return c
}

// While returns the command with Advanced.
func (c Cmd) While(advanced func(context.Context) bool) Cmd {
	c.Advanced = advanced
	return c
}

// String returns the quoted and redacted command line.
func (c Cmd) String() string {
	words := make([]string, len(c.Argv))
	for i, w := range c.Argv {
		words[i] = Quote(w)
	}
	return c.Redact(strings.Join(words, " "))
}

// Redact replaces the strings in Hide with ***.
func (c Cmd) Redact(s string) string {
	for _, h := range c.Hide {
		if h != "" {
			s = strings.ReplaceAll(s, h, "***")
		}
	}
	return s
}

// Quote quotes s as one word for a POSIX shell, if necessary.
func Quote(s string) string {
	plain := s != "" && strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("-_./:=@%+,", r)
	}) < 0
	if plain {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Result is the output and exit code of a command.
type Result struct {
	Stdout, Stderr []byte
	Exit           int
}

// FileMeta holds a file's mode and owner.
type FileMeta struct {
	Mode  fs.FileMode // permission bits
	Owner string      // "root:root" when empty
}

// File is a file to write. Its content may be secret.
type File struct {
	Path    string
	Content []byte
	FileMeta
}

// Content is the data for Upload. It is read concurrently, once for each host.
type Content struct {
	io.ReaderAt
	Size   int64
	SHA256 string // 64 hexadecimal digits
}

// Reader gives read-only access to a host. The test fake rejects commands that it does not know to be read-only.
type Reader interface {
	// Name is the host's name in the inventory.
	Name() string
	// Probe runs a read-only command. A non-zero exit code is part of the Result; an error means that the command could not be run
	// to its end.
	Probe(ctx context.Context, c Cmd) (Result, error)
}

// Writer changes a host.
type Writer interface {
	Reader
	// Run runs a command; an exit code other than 0 is an *ExitError.
	Run(ctx context.Context, c Cmd) (Result, error)
	// WriteFile replaces a file atomically: the content is sent over stdin to a temporary file, which is then renamed. Missing
	// parent directories are created with mode 0755. The content may be secret.
	WriteFile(ctx context.Context, path string, content []byte, meta FileMeta) error
	// WriteFiles replaces several files with one command. They are renamed into place in order, after all have arrived completely.
	WriteFiles(ctx context.Context, files []File) error
	// Upload atomically replaces a file with content that may be large but must not be secret. The host verifies the digest first. A
	// mismatch is an *ExitError with exit code 65, and leaves the file unchanged.
	Upload(ctx context.Context, path string, content Content, meta FileMeta) error
}

// WriteProber is a Writer that can write files and then inspect the host in one round trip.
type WriteProber interface {
	Writer
	// WriteFilesThen is like WriteFiles, but then runs a read-only script and returns its output.
	WriteFilesThen(ctx context.Context, files []File, probe Code) ([]byte, error)
}

// ExitError is a command that ran and failed.
type ExitError struct {
	Host   string
	Cmd    string // redacted
	Exit   int
	Stderr string // redacted, not truncated
}

func (e *ExitError) Error() string {
	text := fmt.Sprintf("%s: %s: exit code %d: %s", e.Host, e.Cmd, e.Exit, strings.TrimSpace(e.Stderr))
	return diag.FixBelow.Join(text, remedy(e.Stderr))
}

// remedy suggests a fix for common system errors. It only affects the message.
func remedy(stderr string) string {
	switch {
	case strings.Contains(stderr, "No space left on device"):
		return "make room there (`df -h` and `df -i` show where there is none), and run it again"
	case strings.Contains(stderr, "Read-only file system"):
		return "look at how it is mounted (`findmnt`), and in the kernel's log why: a broken disk is mounted read-only"
	}
	return ""
}

// UnreachableError means that the connection to a host was refused, timed out or broke. It is unknown whether a running command
// took effect.
type UnreachableError struct {
	Host string
	Op   string // what was being done
	Err  error
	Fix  string // the suggested fix, if any
	// Lost means that retrying is pointless: the whole connection is closed, or the host forbids the operation.
	Lost bool
	// Slow means that the host answers, but was not done in time.
	Slow bool
}

func (e *UnreachableError) Error() string {
	is := "unreachable"
	if e.Slow {
		is = "slow"
	}
	return diag.FixBelow.Join(fmt.Sprintf("%s: %s while %s: %v", e.Host, is, e.Op, e.Err), e.Fix)
}

func (e *UnreachableError) Unwrap() error { return e.Err }

// Lost reports whether err is an UnreachableError with Lost set. For joined errors, all of them must be.
func Lost(err error) bool {
	switch e := err.(type) {
	case *UnreachableError:
		return e.Lost
	case interface{ Unwrap() error }:
		return Lost(e.Unwrap())
	case interface{ Unwrap() []error }:
		all := e.Unwrap()
		return len(all) > 0 && !slices.ContainsFunc(all, func(err error) bool { return !Lost(err) })
	}
	return false
}

// AuthError is a failure to authenticate: a rejected key, an unknown or changed host key, or a refusal by sudo.
type AuthError struct {
	Host string
	Err  error
	Fix  string // what to do about it
}

func (e *AuthError) Error() string {
	return diag.FixBelow.Join(fmt.Sprintf("%s: %v", e.Host, e.Err), e.Fix)
}

func (e *AuthError) Unwrap() error { return e.Err }

// TunnelError means that sshd did not open a tunnel, because forwarding is forbidden or the destination is unreachable.
type TunnelError struct {
	Forbidden bool
	Message   string // sshd's message
}

func (e *TunnelError) Error() string {
	if e.Forbidden {
		return "sshd forbids forwarding (AllowTcpForwarding): " + e.Message
	}
	return "the host could not connect: " + e.Message
}

// NoSFTPError means that a host runs commands but has no working SFTP subsystem.
type NoSFTPError struct {
	Host string
	Err  error
}

func (e *NoSFTPError) Error() string {
	return diag.FixBelow.Join(fmt.Sprintf("%s: it offers no SFTP: %v", e.Host, e.Err),
		"put `Subsystem sftp internal-sftp` into its sshd_config and reload sshd, or let hosts fetch releases themselves: artifacts { pull = \"hosts\" }")
}

func (e *NoSFTPError) Unwrap() error { return e.Err }
