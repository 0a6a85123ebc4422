package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file establishes the SSH connection to one hop: a target host or a jump host. It retries a busy sshd, and
// turns handshake failures into errors with a suggested fix.

// keyExchanges lists the key exchange algorithms in order of preference. curve25519 comes first, because x/crypto's
// own first choice costs a third more on every connection.
var keyExchanges = []string{
	ssh.KeyExchangeCurve25519, ssh.KeyExchangeMLKEM768X25519,
	ssh.KeyExchangeECDHP256, ssh.KeyExchangeECDHP384, ssh.KeyExchangeECDHP521,
	ssh.KeyExchangeDH16SHA512, ssh.KeyExchangeDH14SHA256,
}

// dialer opens the transport to a hop.
type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// transport returns the dialer for a hop: direct, or through a jump host, which it connects to if necessary.
type transport func(context.Context) (dialer, error)

// connect dials, verifies and authenticates one hop. If the hop accepts an encrypted key, connect disconnects, prompts for the
// passphrase and dials again, so that no connection times out during the prompt.
func connect(ctx context.Context, h *hop, o Options, by transport) (*link, error) {
	known, err := newHostKeyVerifier(ctx, h, o)
	if err != nil {
		return nil, err
	}
	limit, pause := time.Now().Add(o.BusyTimeout), initialBackoff
	for {
		h.notify(Preparing)
		dial, err := by(ctx)
		if err != nil {
			return nil, err
		}
		l, wanted, err := connectOnce(ctx, h, o, known, dial)
		var busy *busyError
		if errors.As(err, &busy) && time.Now().Add(pause).Before(limit) {
			h.notify(Preparing) // the backoff does not count against the host
			if wait.Sleep(ctx, pause) != nil {
				return nil, err
			}
			pause = min(2*pause, maxBackoff)
			continue
		}
		if wanted == nil {
			return l, err
		}
		if err := o.Keys.decrypt(ctx, wanted, o.Passphrase); err != nil {
			return nil, &host.AuthError{Host: h.Name, Err: err, Fix: fmt.Sprintf("`ssh-add %s` first, to avoid the passphrase prompt", wanted.file)}
		}
	}
}

// The backoff between attempts to connect to a busy sshd.
const (
	initialBackoff = 250 * time.Millisecond
	maxBackoff     = 5 * time.Second
)

// busyError means that sshd sent a rejection instead of its version banner and disconnected.
type busyError struct{ banner string }

func (e *busyError) Error() string {
	return fmt.Sprintf("sshd temporarily rejects connections from this address: %q", e.banner)
}

// busyBanners lists OpenSSH's temporary rejections: after failed logins (PerSourcePenalties, since 9.8), and with too many
// unauthenticated connections (MaxStartups).
var busyBanners = []string{"Not allowed at this time", "Exceeded MaxStartups"}

const busyFix = "wait some minutes: several logins from this address have failed there, or too many were begun at once. " +
	"`PerSourcePenaltyExemptList` and `MaxStartups` in its sshd_config are the limits"

// connectOnce connects without prompting. If the hop accepts a key that is still encrypted, it returns that key.
func connectOnce(ctx context.Context, h *hop, o Options, known *hostKeyVerifier, dial dialer) (*link, *encryptedKey, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.DialTimeout, fmt.Errorf("no answer within %s: %w", o.DialTimeout, context.DeadlineExceeded))
	defer cancel()
	ids, err := findIdentities(ctx, h, o)
	if err != nil {
		return nil, nil, err
	}
	defer ids.close()
	a := &attempt{hop: h, known: known, ids: ids, algorithms: known.algorithms()}
	client, w, err := a.run(ctx, dial)
	var disagree *ssh.AlgorithmNegotiationError
	if errors.As(err, &disagree) && noCommonHostKey(disagree) {
		// The host has no key of a known type. Accept any type, so that the error can name its key.
		a.algorithms = plainAlgorithms
		client, w, err = a.run(ctx, dial)
	}
	if err != nil {
		return nil, ids.wanted, a.explain(ctx, err)
	}
	return newLink(client, w, a.hostKey, o), nil, nil
}

// noCommonHostKey reports whether the negotiation failed on the host key algorithm, judging by the algorithm names.
func noCommonHostKey(e *ssh.AlgorithmNegotiationError) bool {
	return slices.ContainsFunc(e.RequestedAlgorithms, func(a string) bool {
		return strings.HasPrefix(a, "ssh-") || strings.HasPrefix(a, "rsa-") || strings.HasPrefix(a, "ecdsa-")
	})
}

// attempt holds the inputs and the progress of one handshake.
type attempt struct {
	hop        *hop
	known      *hostKeyVerifier
	ids        *identities
	algorithms []string // the host key algorithms to offer

	dialed     bool          // the TCP connection was established
	spoke      bool          // the server has sent something
	trusted    bool          // the host key was accepted
	hostKey    ssh.PublicKey // the key that the server presented last
	hostKeyErr error         // why the host key was refused
	banner     string        // the first line from the server
}

// run dials the hop and performs the SSH handshake, including authentication.
func (a *attempt) run(ctx context.Context, dial dialer) (*ssh.Client, *wire, error) {
	a.hop.notify(Dialing)
	raw, err := dial(ctx, "tcp", a.hop.addr())
	if err != nil {
		return nil, nil, err
	}
	a.dialed = true
	a.hop.notify(Reading)
	w := &wire{Conn: raw, onRead: func() { a.hop.notify(Reading) }}
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	conf := &ssh.ClientConfig{
		Config:            ssh.Config{KeyExchanges: keyExchanges},
		User:              a.hop.User,
		Auth:              []ssh.AuthMethod{ssh.PublicKeys(a.ids.offered()...)},
		HostKeyAlgorithms: a.algorithms,
		HostKeyCallback: func(n string, r net.Addr, k ssh.PublicKey) error {
			a.hostKey, a.hostKeyErr = k, a.known.check(n, r, k)
			a.trusted = a.hostKeyErr == nil
			return a.hostKeyErr
		},
		BannerCallback: func(string) error { return nil },
	}
	c, chans, reqs, err := ssh.NewClientConn(w, a.hop.addr(), conf)
	a.spoke = w.received.Load() > 0
	if !stop() { // the context ended first and closed the connection
		raw.Close()
		return nil, nil, context.Cause(ctx)
	}
	if err != nil {
		raw.Close()
		a.banner = strings.TrimSpace(string(w.greeting))
		return nil, nil, err
	}
	return ssh.NewClient(c, chans, reqs), w, nil
}

// explain converts a handshake error to a *host.AuthError or *host.UnreachableError.
func (a *attempt) explain(ctx context.Context, err error) error {
	if a.hostKeyErr != nil {
		return a.hostKeyErr
	}
	op := "connecting to " + a.hop.addr()
	if a.dialed {
		op = "talking SSH to " + a.hop.addr()
	}
	if a.hop.via != nil {
		op += " through " + a.hop.via.addr()
	}
	if a.trusted && ctx.Err() == nil && !isNetworkError(err) {
		return &host.AuthError{
			Host: a.hop.Name,
			Err:  fmt.Errorf("user %s could not authenticate: %w (%s)", a.hop.User, err, a.tried()),
			Fix:  a.authFix(err),
		}
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	} else if slices.Contains(busyBanners, a.banner) {
		return &host.UnreachableError{Host: a.hop.Name, Op: op, Err: &busyError{a.banner}, Fix: busyFix}
	}
	fix := fmt.Sprintf("`%s` must work from here", a.hop.testCommand())
	if a.spoke && errors.Is(err, context.DeadlineExceeded) {
		return &host.UnreachableError{Host: a.hop.Name, Op: op, Err: err, Fix: fix + "; " + host.SlowFix, Slow: true}
	}
	if a.banner == "" && !a.trusted { // otherwise it has answered
		fix = "is the machine on, and is this its address? " + fix
	}
	if a.dialed && errors.Is(err, context.DeadlineExceeded) { // the kernel accepts for an sshd that gets no time to run
		fix += "; " + host.SlowFix
	}
	return &host.UnreachableError{Host: a.hop.Name, Op: op, Err: err, Fix: fix}
}

// testCommand returns an ssh command with which the operator can test the connection.
func (h *hop) testCommand() string {
	jump := ""
	if h.via != nil {
		jump = fmt.Sprintf("-J %s@%s:%d ", h.via.User, h.via.Address, h.via.Port)
	}
	return fmt.Sprintf("ssh %s-p %d %s@%s true", jump, h.Port, h.User, h.Address)
}

// authFix returns the suggested fix when the server accepted no key.
func (a *attempt) authFix(err error) string {
	text := fmt.Sprintf("`%s` must work without a prompt; put one of the public keys into ~%s/.ssh/authorized_keys there, or set ssh { user, identity_file }",
		a.hop.testCommand(), a.hop.User)
	if n := a.ids.asked; n < len(a.ids.signers) && strings.Contains(strings.ToLower(err.Error()), "too many authentication failures") {
		return fmt.Sprintf("sshd disconnects after %d keys (MaxAuthTries): name the right one, which is then tried first: ssh { identity_file = … }, or IdentityFile in ssh_config", n)
	}
	if said := strings.ToLower(err.Error()); !strings.Contains(said, "unable to authenticate") && !strings.Contains(said, "authentication failures") {
		text = fmt.Sprintf("`%s` must work without a prompt; the log of sshd there may say more", a.hop.testCommand()) // no key was refused
	}
	if len(a.ids.locked) > 0 {
		text = fmt.Sprintf("`ssh-add %s`, or run drover on a terminal, where it asks for the passphrase. If that is not the key: %s", a.ids.locked[0], text)
	}
	return text
}

// tried lists the keys that were offered, followed by the notes from loading them.
func (a *attempt) tried() string {
	var words []string
	for _, s := range a.ids.signers[:a.ids.asked] {
		words = append(words, s.PublicKey().Type()+" "+ssh.FingerprintSHA256(s.PublicKey()))
	}
	text := "tried no key"
	if len(words) > 0 {
		text = "tried " + strings.Join(words, ", ")
	}
	if left := len(a.ids.signers) - a.ids.asked; left > 0 {
		text += fmt.Sprintf("; did not get to %d more", left)
	}
	return strings.Join(append([]string{text}, a.ids.notes...), "; ")
}

// isNetworkError reports whether an error comes from the network rather than from the server's reply.
func isNetworkError(err error) bool {
	var ne net.Error
	return errors.As(err, &ne) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// direct returns a plain TCP dialer. TCP keepalive detects a dead peer while a long command prints nothing.
func direct(context.Context) (dialer, error) {
	d := net.Dialer{KeepAlive: 15 * time.Second}
	return d.DialContext, nil
}
