package ssh

import (
	"bytes"
	"net"
	"sync/atomic"
)

// Stats counts the traffic and commands of a connection.
type Stats struct {
	Sent, Received int64 // bytes on the wire, encrypted
	Execs          int64 // commands sent
}

// wire is a net.Conn that counts bytes and records I/O errors. It detects a broken connection before the SSH sessions on it do.
type wire struct {
	net.Conn
	sent, received atomic.Int64
	broken         atomic.Bool // a read or write has failed, or the connection was closed
	onRead         func()      // called whenever data arrives; may be nil
	greeting       []byte      // the server's first line: its SSH version, or why it refuses the connection
}

func (w *wire) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	w.received.Add(int64(n))
	if !w.greeted() {
		w.greeting = append(w.greeting, b[:n]...)
	}
	if n > 0 && w.onRead != nil {
		w.onRead()
	}
	if err != nil {
		w.broken.Store(true)
	}
	return n, err
}

// greeted reports whether the first line is complete. That happens before a second goroutine starts reading.
func (w *wire) greeted() bool {
	return len(w.greeting) >= maxGreeting || bytes.IndexByte(w.greeting, '\n') >= 0
}

// maxGreeting is the maximum length of an SSH version line (RFC 4253).
const maxGreeting = 255

func (w *wire) Write(b []byte) (int, error) {
	n, err := w.Conn.Write(b)
	w.sent.Add(int64(n))
	if err != nil {
		w.broken.Store(true)
	}
	return n, err
}
