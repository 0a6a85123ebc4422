package hosttest

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// slowConn adds latency and a bandwidth limit to the server's output, and can stop responding.
type slowConn struct {
	net.Conn
	delay    time.Duration
	rate     int64 // bytes a second; 0 is no limit
	drop     int64 // bytes left until the connection is cut; 0 is never
	queue    chan packet
	done     chan struct{}
	turns    *atomic.Int64 // counts round trips; shared by all connections of the server
	received atomic.Bool   // the client has sent data since the last response

	once   sync.Once
	mu     sync.Mutex
	frozen bool      // output is dropped, and reads block
	free   time.Time // when all queued data will have been sent
}

// packet is queued output, with the time at which the client is to receive it.
type packet struct {
	due  time.Time
	data []byte
}

func newSlowConn(c net.Conn, conf Config, turns *atomic.Int64) *slowConn {
	s := &slowConn{
		Conn: c, delay: conf.Latency, rate: conf.Bandwidth, drop: conf.DropAfter, frozen: conf.Dead,
		queue: make(chan packet, 1024), done: make(chan struct{}), turns: turns,
	}
	turns.Add(1) // the TCP handshake
	if s.queued() {
		go s.deliver()
	}
	return s
}

// queued reports whether output is delayed.
func (s *slowConn) queued() bool { return s.delay > 0 || s.rate > 0 }

// deliver sends each queued packet when it is due, until the connection is closed.
func (s *slowConn) deliver() {
	for {
		select {
		case p := <-s.queue:
			time.Sleep(time.Until(p.due))
			if s.isFrozen() {
				continue
			}
			if _, err := s.send(p.data); err != nil {
				s.Close()
			}
		case <-s.done:
			return
		}
	}
}

// send writes to the connection, up to the limit of Config.DropAfter.
func (s *slowConn) send(b []byte) (int, error) {
	if s.drop > 0 {
		s.mu.Lock()
		last := int64(len(b)) >= s.drop
		if last {
			b = b[:s.drop]
		} else {
			s.drop -= int64(len(b))
		}
		s.mu.Unlock()
		if last {
			s.Conn.Write(b)
			return 0, net.ErrClosed
		}
	}
	return s.Conn.Write(b)
}

func (s *slowConn) Write(b []byte) (int, error) {
	if s.received.Swap(false) {
		s.turns.Add(1)
	}
	switch {
	case s.isFrozen():
		return len(b), nil
	case !s.queued():
		n, err := s.send(b)
		if err != nil {
			s.Close()
		}
		return n, err
	}
	select {
	case s.queue <- packet{s.due(len(b)), append([]byte(nil), b...)}:
		return len(b), nil
	case <-s.done:
		return 0, net.ErrClosed
	}
}

// due returns when a write of this size arrives.
func (s *slowConn) due(size int) time.Time {
	now := time.Now()
	if s.rate > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.free.Before(now) {
			s.free = now
		}
		s.free = s.free.Add(time.Duration(int64(size) * int64(time.Second) / s.rate))
		now = s.free
	}
	return now.Add(s.delay)
}

func (s *slowConn) Read(b []byte) (int, error) {
	if s.isFrozen() {
		<-s.done
		return 0, net.ErrClosed
	}
	n, err := s.Conn.Read(b)
	if s.isFrozen() {
		<-s.done
		return 0, net.ErrClosed
	}
	if n > 0 {
		s.received.Store(true)
	}
	return n, err
}

func (s *slowConn) close() { s.Close() }

func (s *slowConn) Close() error {
	s.once.Do(func() { close(s.done) })
	return s.Conn.Close()
}

// freeze simulates a power loss: no responses, and no TCP reset.
func (s *slowConn) freeze() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = true
}

func (s *slowConn) isFrozen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.frozen
}
