package ssh

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

// sudoLimit is how long sudo may take to check a password, including LDAP and the delay after a wrong one.
const sudoLimit = 30 * time.Second

// process is a running remote command. The command is wrapped in a script that prints a random line, the marker,
// once sudo has succeeded. The channels are closed when their event occurs.
type process struct {
	invocation
	password string // for sudo; empty if none is needed
	stdin    io.Reader
	out, err markedOutput
	asked    chan struct{}   // sudo wants the password
	started  chan struct{}   // the marker has arrived on stdout
	refused  chan struct{}   // sudo asks a second time: the password was wrong
	ended    chan struct{}   // the session has ended
	sendErr  error           // the error from reading stdin; valid after run
	hold     <-chan struct{} // if set, stdin stays open until this is closed
	moved    *traffic
	canceler
	sudoLimit time.Duration
}

// traffic counts a command's bytes. The counters are atomic because a canceled command may still update them.
type traffic struct{ sent, received atomic.Int64 }

// canceler lets another goroutine close a session.
type canceler struct {
	mu      sync.Mutex
	session *ssh.Session
	aborted bool
}

func newProcess(v invocation, password string, stdin io.Reader) *process {
	p := &process{invocation: v, password: password, stdin: stdin,
		asked: make(chan struct{}), started: make(chan struct{}), refused: make(chan struct{}), ended: make(chan struct{})}
	p.out = markedOutput{marker: v.marker + "\n", onStart: func() { close(p.started) }}
	p.err = markedOutput{marker: v.marker + "\n", onStart: func() {}, prompt: v.prompt, onPrompt: func() { close(p.asked) }, onWrongPassword: func() { close(p.refused) }}
	return p
}

// run runs the command in a new session and returns the session's error. Afterwards p.out and p.err are complete.
func (p *process) run(l *link) error {
	s, err := l.session()
	if err != nil {
		return err
	}
	defer s.Close()
	if !p.adopt(s) {
		return context.Canceled
	}
	s.Stdout, s.Stderr = &p.out, &p.err
	in, err := s.StdinPipe()
	if err != nil {
		return err
	}
	if err := s.Start(p.line); err != nil {
		return err
	}
	fed := make(chan struct{})
	go func() {
		defer close(fed)
		p.feed(s, in)
	}()
	err = s.Wait()
	close(p.ended)
	<-fed
	return err
}

// adopt registers the session for abort. It returns false if abort was already called.
func (l *canceler) adopt(s *ssh.Session) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.session = s
	return !l.aborted
}

// abort closes the session without waiting, because the connection itself may hang.
func (l *canceler) abort() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aborted = true
	if s := l.session; s != nil {
		go s.Close()
	}
}

// authenticate sends the password when sudo prompts for it. Without a prompt it would be ordinary input, which sudo may log. It
// reports whether the command has started.
func (p *process) authenticate(in io.Writer) bool {
	slow := time.NewTimer(p.sudoLimit)
	defer slow.Stop()
	for asked := p.asked; ; {
		select {
		case <-asked:
			asked = nil
			if _, err := io.WriteString(in, p.password+"\n"); err != nil {
				return false
			}
		case <-p.started:
			// The wrapper script discards stdin up to this line, so an unread password never reaches the command.
			_, err := io.WriteString(in, p.marker+"\n")
			return err == nil
		case <-p.refused: // sudo exits when stdin is closed
			return false
		case <-slow.C:
			return false
		case <-p.ended:
			return false
		}
	}
}

// feed writes the command's stdin.
func (p *process) feed(s *ssh.Session, in io.WriteCloser) {
	defer in.Close()
	if p.prompt != "" && !p.authenticate(in) {
		return
	}
	if p.hold != nil {
		select {
		case <-p.hold:
		case <-p.ended:
		}
	}
	if p.stdin == nil {
		return
	}
	from := &source{Reader: p.stdin, n: &p.moved.sent}
	if _, err := io.CopyBuffer(in, from, inputBuffer(p.stdin)); err != nil && from.err != nil {
		// The command may treat the truncated input as complete, so its result cannot be trusted.
		p.sendErr = from.err
		s.Close()
	}
}

// source records a reader's error, to distinguish it from the writer's after io.Copy.
type source struct {
	io.Reader
	err error
	n   *atomic.Int64 // if set, counts the bytes read
}

func (s *source) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if s.n != nil {
		s.n.Add(int64(n))
	}
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}
