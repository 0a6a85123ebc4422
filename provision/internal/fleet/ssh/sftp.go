package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"github.com/droverctl/drover/provision/host"
)

// inFlight is the number of concurrent 32 KiB write requests. They fill OpenSSH's window of 2 MiB.
const inFlight = 64

// transfer is one SFTP upload. It has its own session, so that a stalled upload does not affect others.
type transfer struct {
	canceler
	moved atomic.Int64 // bytes of the session in both directions
	from  source       // the content to upload; from.err is valid after run
}

// send uploads content over SFTP to a new file at path, as the login user. It times out only when the transfer
// stalls, so that slow links work. op describes the operation for error messages.
func (c *Conn) send(ctx context.Context, op, path string, content host.Content) (err error) {
	begin := time.Now()
	t := &transfer{from: source{Reader: io.NewSectionReader(content, 0, content.Size)}}
	if c.opts.Trace != nil {
		defer func() {
			c.opts.Trace(Trace{
				Host: c.hop.Name, Cmd: "sftp: put " + host.Quote(path), Start: begin, Took: time.Since(begin), Err: err, Sent: t.moved.Load(),
			})
		}()
	}
	done := make(chan error, 1)
	go func() { done <- t.run(c.link, path) }()
	tick := time.NewTicker(c.opts.StallTimeout / 4)
	defer tick.Stop()
	seen, at, before := int64(0), begin, c.Stats()
	for {
		select {
		case err := <-done:
			if errors.Is(err, errMaxSessions) {
				return c.withOverflow(ctx, op, func(other *Conn) error { return other.send(ctx, op, path, content) })
			}
			return c.transferError(t, op, err)
		case <-ctx.Done():
			t.abort()
			return c.unreachable(op, context.Cause(ctx))
		case now := <-tick.C:
			if moved := t.moved.Load(); moved != seen {
				seen, at, before = moved, now, c.Stats()
			} else if now.Sub(at) >= c.opts.StallTimeout {
				t.abort()
				err := c.unreachable(op, fmt.Errorf("nothing has moved for %s: %w", c.opts.StallTimeout, context.DeadlineExceeded))
				c.blameSlowness(err, before)
				return err
			}
		}
	}
}

// transferError attributes a transfer's error to the source, the connection or the server.
func (c *Conn) transferError(t *transfer, op string, err error) error {
	var none noSFTP
	var status *sftp.StatusError
	switch {
	case err == nil:
		return nil
	case t.from.err != nil:
		return fmt.Errorf("%s: %s: reading the input: %w", c.hop.Name, op, t.from.err)
	case c.link.err() != nil:
		return c.unreachable(op, c.link.err())
	case errors.As(err, &none):
		return &host.NoSFTPError{Host: c.hop.Name, Err: none.error}
	case errors.As(err, &status) && status.FxCode() == sftp.ErrSSHFxFailure:
		// SFTP has no status for a full disk, which is the usual cause of this generic failure.
		return fmt.Errorf("%s: %s: %w: is there room for it?", c.hop.Name, op, err)
	}
	return fmt.Errorf("%s: %s: %w", c.hop.Name, op, err)
}

// noSFTP means that the SFTP subsystem could not be started.
type noSFTP struct{ error }

func (e noSFTP) Unwrap() error { return e.error }

// run opens an SFTP session and writes the file, which must not exist yet.
func (t *transfer) run(l *link, path string) error {
	s, err := l.session()
	if err != nil {
		return err
	}
	defer s.Close()
	if !t.adopt(s) {
		return context.Canceled
	}
	in, err1 := s.StdinPipe()
	out, err2 := s.StdoutPipe()
	stderr, err3 := s.StderrPipe()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	go io.Copy(io.Discard, stderr) // unread data would exhaust the session's window
	if err := s.RequestSubsystem("sftp"); err != nil {
		return noSFTP{err}
	}
	client, err := sftp.NewClientPipe(counted{out, nil, &t.moved}, counted{nil, in, &t.moved},
		sftp.UseConcurrentWrites(true), sftp.MaxConcurrentRequestsPerFile(inFlight))
	if err != nil {
		return noSFTP{fmt.Errorf("the reply is not SFTP (does the user's shell print something when it starts?): %w", err)}
	}
	defer client.Close()
	f, err := client.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	if _, err := f.ReadFromWithConcurrency(&t.from, inFlight); err != nil {
		return err
	}
	return f.Close()
}

// counted counts bytes in both directions. The server acknowledges each packet, so an unchanged count means that the transfer has
// stalled.
type counted struct {
	io.Reader
	io.WriteCloser
	n *atomic.Int64
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.n.Add(int64(n))
	return n, err
}

func (c counted) Write(b []byte) (int, error) {
	n, err := c.WriteCloser.Write(b)
	c.n.Add(int64(n))
	return n, err
}
