package hosttest

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// Config configures the SSH server. The zero value accepts root with the key in Server.KeyFile.
type Config struct {
	User     string          // the login user; "root" when empty
	Keys     []ssh.PublicKey // authorized keys; the one in Server.KeyFile when nil
	HostKeys []ssh.Signer    // plain or certified; a new ed25519 key when nil
	Sudo     Sudo            // for users other than root
	// WithoutSudo allows such users to run commands without sudo. Otherwise that fails the test.
	WithoutSudo bool
	Latency     time.Duration // round-trip time
	Banner      string        // text that the login shell prints before every command
	// NoForwarding is AllowTcpForwarding no.
	NoForwarding bool
	// MaxSessions limits the open sessions per connection; 0 is no limit.
	MaxSessions int32
	// NoSFTP is an sshd_config without a Subsystem sftp.
	NoSFTP bool
	// Bandwidth limits the server's output, in bytes per second; 0 is no limit.
	Bandwidth int64
	// DropAfter cuts each connection after the server has sent this many bytes; 0 is never.
	DropAfter int64
	// Dead makes the server accept TCP connections but never respond.
	Dead bool
	// Tunnel dials the target of a port forwarding; nil uses the real network. Its error is sent to
	// the client.
	Tunnel func(ctx context.Context, addr string) (net.Conn, error)
}

// Sudo is how sudo behaves.
type Sudo struct {
	Password string // "" is NOPASSWD
	Cached   bool   // sudo has cached credentials and does not prompt
	Denied   bool   // the user may not run commands as root
	WantsTTY bool   // Defaults requiretty
}

// Server is an SSH server on the loopback interface that runs commands on a fake Host.
type Server struct {
	Address    string
	Port       int
	KnownHosts string // a known_hosts file with the server's keys
	KeyFile    string // an authorized private key, if Config.Keys is nil

	tb   testing.TB
	host *Host
	conf Config

	mu    sync.Mutex
	conns map[*slowConn]bool // the open connections
	count int                // all connections so far
	busy  int                // connections and sessions that are being served
	idle  *sync.Cond         // signaled when one of them ends
	begun map[string]int     // operation number of each command, by the unique marker that the client sent
	tries []string           // the passwords that sudo has read
	pace  time.Duration      // how long an SFTP write takes
	// vanished makes the server close all new connections.
	vanished bool
	refuses  int          // connections that are yet to be refused
	refusal  string       // sent before a refused connection is closed
	turns    atomic.Int64 // network round trips
}

// Serve puts a machine behind a real SSH server until the test ends.
func Serve(tb testing.TB, h *Host, conf Config) *Server {
	tb.Helper()
	s := &Server{tb: tb, host: h, conf: conf, conns: map[*slowConn]bool{}, begun: map[string]int{}}
	s.idle = sync.NewCond(&s.mu)
	if err := s.prepare(); err != nil {
		tb.Fatalf("hosttest: %v", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatalf("hosttest: %v", err)
	}
	addr := l.Addr().(*net.TCPAddr)
	s.Address, s.Port = "127.0.0.1", addr.Port
	s.KnownHosts = filepath.Join(tb.TempDir(), "known_hosts")
	if err := s.Know(s.KnownHosts); err != nil {
		tb.Fatalf("hosttest: %v", err)
	}
	var running sync.WaitGroup
	running.Go(func() { s.accept(l) })
	tb.Cleanup(func() {
		l.Close()
		running.Wait()
		s.Settle()
	})
	return s
}

// prepare makes the keys that the configuration leaves out.
func (s *Server) prepare() error {
	if s.conf.User == "" {
		s.conf.User = "root"
	}
	if s.conf.HostKeys == nil {
		key, _, err := newKey()
		if err != nil {
			return err
		}
		s.conf.HostKeys = []ssh.Signer{key}
	}
	if s.conf.Keys != nil {
		return nil
	}
	key, text, err := newKey()
	if err != nil {
		return err
	}
	s.conf.Keys = []ssh.PublicKey{key.PublicKey()}
	s.KeyFile = filepath.Join(s.tb.TempDir(), "id_ed25519")
	return os.WriteFile(s.KeyFile, text, 0o600)
}

func newKey() (ssh.Signer, []byte, error) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	block, err := ssh.MarshalPrivateKey(private, "")
	if err != nil {
		return nil, nil, err
	}
	signer, err := ssh.NewSignerFromKey(private)
	return signer, pem.EncodeToMemory(block), err
}

// Know appends the server's plain host keys to a known_hosts file.
func (s *Server) Know(file string) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for _, k := range s.conf.HostKeys {
		if _, certified := k.PublicKey().(*ssh.Certificate); !certified {
			fmt.Fprintln(f, knownhosts.Line([]string{net.JoinHostPort(s.Address, strconv.Itoa(s.Port))}, k.PublicKey()))
		}
	}
	return f.Close()
}

// Passwords returns all lines that sudo has read as passwords.
func (s *Server) Passwords() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tries)
}

func (s *Server) recordPassword(password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tries = append(s.tries, password)
}

// Connections returns the number of connections so far.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count
}

// Open returns the number of open connections.
func (s *Server) Open() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// RoundTrips returns the number of round trips over all connections: one to connect, and one for
// each response that follows data from the client.
func (s *Server) RoundTrips() int64 { return s.turns.Load() }

// CutAll breaks all connections.
func (s *Server) CutAll() { s.each((*slowConn).close) }

// Settle cuts all connections and waits for their handlers to return.
func (s *Server) Settle() {
	s.CutAll()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.busy > 0 {
		s.idle.Wait()
	}
}

// work runs do in a goroutine that Settle waits for.
func (s *Server) work(do func()) {
	s.mu.Lock()
	s.busy++
	s.mu.Unlock()
	go func() {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.busy--
			s.idle.Broadcast()
		}()
		do()
	}()
}

// Slow makes each later SFTP write take d. Writes to one file are serialized.
func (s *Server) Slow(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pace = d
}

// pause is how long a write takes.
func (s *Server) pause() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pace
}

// Freeze stops responding on all open connections.
func (s *Server) Freeze() { s.each((*slowConn).freeze) }

// began records that the command with this marker is operation n of the host, so that stop can find it.
func (s *Server) began(marker string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun[marker] = n
}

// stop records that the client has canceled a command.
func (s *Server) stop(marker string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.begun[marker]; n > 0 {
		s.host.stopped(n)
	}
}

func (s *Server) each(f func(*slowConn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
}

func (s *Server) accept(l net.Listener) {
	for {
		raw, err := l.Accept()
		if err != nil {
			return
		}
		c := newSlowConn(raw, s.conf, &s.turns)
		s.mu.Lock()
		if s.vanished || s.refuses > 0 {
			s.refuses = max(s.refuses-1, 0)
			words := s.refusal
			s.mu.Unlock()
			io.WriteString(raw, words)
			raw.Close()
			continue
		}
		s.conns[c] = true
		s.count++
		s.mu.Unlock()
		s.work(func() {
			s.serve(c)
			c.close()
			s.mu.Lock()
			delete(s.conns, c)
			s.mu.Unlock()
		})
	}
}

// Refuse rejects the given number of new connections. Each receives the text in words instead of the SSH
// version line, and is then closed.
func (s *Server) Refuse(times int, words string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuses, s.refusal = times, words
}

// Vanish cuts all connections and rejects new ones. Vanish(false) accepts them again.
func (s *Server) Vanish(yes bool) {
	s.mu.Lock()
	s.vanished = yes
	s.mu.Unlock()
	if yes {
		s.CutAll()
	}
}

func (s *Server) serve(c *slowConn) {
	conf := &ssh.ServerConfig{PublicKeyCallback: func(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		same := func(k ssh.PublicKey) bool { return string(k.Marshal()) == string(key.Marshal()) }
		if m.User() != s.conf.User || !slices.ContainsFunc(s.conf.Keys, same) {
			return nil, errors.New("not let in")
		}
		return nil, nil
	}}
	for _, k := range s.conf.HostKeys {
		conf.AddHostKey(k)
	}
	conn, chans, reqs, err := ssh.NewServerConn(c, conf)
	if err != nil {
		return // host key verification or authentication failed
	}
	go ssh.DiscardRequests(reqs)
	var sessions atomic.Int32
	for n := range chans {
		switch n.ChannelType() {
		case "session":
			if open := sessions.Add(1); s.conf.MaxSessions > 0 && open > s.conf.MaxSessions {
				sessions.Add(-1)
				n.Reject(ssh.ConnectionFailed, "open failed")
				continue
			}
			s.work(func() {
				s.session(c, n)
				sessions.Add(-1)
			})
		case "direct-tcpip":
			s.work(func() { s.forward(n) })
		default:
			n.Reject(ssh.UnknownChannelType, "hosttest: "+n.ChannelType())
		}
	}
	conn.Close()
}
