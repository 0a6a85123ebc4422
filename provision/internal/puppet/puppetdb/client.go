package puppetdb

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// Client queries one PuppetDB.
type Client struct {
	http *http.Client
	base string
	host string // for errors
	now  func() time.Time
}

// Limits for one response. A host's facts take tens of kilobytes.
const (
	maxAnswer  = 256 << 20
	maxRow     = 4 << 20 // one element of the response's JSON array
	dialLimit  = 10 * time.Second
	firstByte  = 60 * time.Second // PuppetDB evaluates the query before it sends headers
	maxExcerpt = 300              // bytes quoted from an error response
)

// Of returns a client for the PuppetDB that the inventory configures.
func Of(ctx context.Context, settings inventory.PuppetDB, now func() time.Time) (*Client, error) {
	a, err := Access{URL: settings.URL, Cert: settings.Cert, Key: settings.Key, CA: settings.CA}.WithAgent(ctx)
	if err != nil {
		return nil, err
	}
	return Open(a, now)
}

// Open makes a client. It reads the certificates and does not connect.
func Open(a Access, now func() time.Time) (*Client, error) {
	u, err := url.Parse(a.URL)
	if err != nil || u.Host == "" || !inventory.PlainOnLoopback(a.URL) {
		return nil, fmt.Errorf("PuppetDB's URL %q: write https://HOST:8081; plain http is for this machine alone, as in http://127.0.0.1:8080", a.URL)
	}
	dialer := &net.Dialer{Timeout: dialLimit}
	transport := &http.Transport{
		DialContext: dialer.DialContext, TLSHandshakeTimeout: dialLimit, ResponseHeaderTimeout: firstByte,
		MaxResponseHeaderBytes: 64 << 10, MaxIdleConns: 1, IdleConnTimeout: dialLimit,
	}
	if u.Scheme == "http" {
		dialer.ControlContext = loopbackOnly
	} else if transport.TLSClientConfig, err = a.tls(); err != nil {
		return nil, err
	}
	return &Client{
		base: strings.TrimRight(a.URL, "/") + "/pdb/query/v4/", host: u.Host, now: now,
		http: &http.Client{
			Transport:     transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// loopbackOnly rejects a connection if a name such as localhost resolved to an address that is not loopback.
func loopbackOnly(_ context.Context, _, address string, _ syscall.RawConn) error {
	name, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(name); err != nil || ip == nil || !ip.IsLoopback() {
		return fmt.Errorf("%s is not on this machine, and plain HTTP does not leave it", address)
	}
	return nil
}

func (a Access) tls() (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(a.Cert, a.Key)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) { // Puppet has other paths for each user
		return nil, fmt.Errorf("the client certificate for PuppetDB: %w: run it as a user who may read %s, or give cert, key and ca", err, a.Key)
	}
	if err != nil {
		return nil, fmt.Errorf("the client certificate for PuppetDB, %s with %s: %w", a.Cert, a.Key, err)
	}
	pem, err := os.ReadFile(a.CA)
	if err != nil {
		return nil, fmt.Errorf("the authority of PuppetDB's certificate: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("the authority of PuppetDB's certificate: %s holds no certificate", a.CA)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{pair}}, nil
}

// query queries an entity's endpoint and calls row for each result. at is PuppetDB's current time, for comparison with its
// timestamps.
func (c *Client) query(ctx context.Context, entity string, query any, row func(json.RawMessage) error) (at time.Time, err error) {
	body, err := json.Marshal(map[string]any{"query": query})
	if err != nil {
		return at, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+entity, bytes.NewReader(body))
	if err != nil {
		return at, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json")
	answer, err := c.http.Do(r)
	// In TLS 1.3 the server rejects a client certificate after the request is sent. Sometimes the closed connection is noticed
	// before the alert, so retry to get the real error.
	for tries := 1; tries < 4 && errors.Is(err, net.ErrClosed) && ctx.Err() == nil; tries++ {
		r.Body = io.NopCloser(bytes.NewReader(body))
		answer, err = c.http.Do(r)
	}
	if err == nil && ctx.Err() != nil { // the server may have ended the response because of the cancellation
		answer.Body.Close()
		err = context.Cause(ctx)
	}
	if err != nil {
		return at, c.requestError(ctx, entity, err)
	}
	defer answer.Body.Close()
	if err := c.checkResponse(entity, answer); err != nil {
		return at, err
	}
	if at, err = http.ParseTime(answer.Header.Get("Date")); err != nil {
		at = c.now()
	}
	if err := rows(answer.Body, row); err != nil {
		return at, c.requestError(ctx, entity, err)
	}
	return at, nil
}

// rows calls row for each element. The response must be exactly one complete JSON array.
func rows(answer io.Reader, row func(json.RawMessage) error) error {
	limited := &limit{r: answer, row: maxRow, all: maxAnswer}
	d := json.NewDecoder(limited)
	if t, err := d.Token(); err != nil || t != json.Delim('[') {
		return badAnswer(err, "it is not a list")
	}
	for n := 1; d.More(); n++ {
		limited.row = maxRow
		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return badAnswer(err, "")
		}
		if err := row(raw); err != nil {
			return &AnswerError{Err: fmt.Errorf("row %d: %w", n, err)}
		}
	}
	if _, err := d.Token(); err != nil {
		return badAnswer(err, "")
	}
	limited.row = maxRow
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return badAnswer(err, "something comes after its end")
	}
	return nil
}

// AnswerError is a malformed or truncated response.
type AnswerError struct{ Err error }

func (e *AnswerError) Error() string { return "its answer cannot be used: " + e.Err.Error() }
func (e *AnswerError) Unwrap() error { return e.Err }

// badAnswer returns an *AnswerError for a truncated or malformed response, and other read errors unchanged. If err is
// nil, otherwise is the message.
func badAnswer(err error, otherwise string) error {
	var syntax *json.SyntaxError
	switch {
	case err == nil:
		return &AnswerError{Err: errors.New(otherwise)}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return &AnswerError{Err: errors.New("it is truncated; see PuppetDB's log")}
	case errors.As(err, &syntax):
		return &AnswerError{Err: err}
	}
	return err
}

// limit is a reader that limits the size of each row and of the whole response.
type limit struct {
	r        io.Reader
	row, all int64 // bytes left for the current row and for the response
}

func (l *limit) Read(p []byte) (int, error) {
	if l.all <= 0 || l.row < 0 {
		return 0, &AnswerError{Err: errors.New("it is too large")}
	}
	n, err := l.r.Read(p)
	l.row, l.all = l.row-int64(n), l.all-int64(n)
	return n, err
}

// checkResponse returns an error unless the response has status 200 and is JSON.
func (c *Client) checkResponse(entity string, answer *http.Response) error {
	if answer.StatusCode == http.StatusOK {
		if kind, _, _ := mime.ParseMediaType(answer.Header.Get("Content-Type")); kind != "application/json" {
			return fmt.Errorf("%s: it answers with %q and not with JSON: is this PuppetDB's URL?", c.host, kind)
		}
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxExcerpt)) // a partial body is good enough
	statusErr := fmt.Errorf("asking PuppetDB for %s: it answers %s: %s", entity, answer.Status, strings.Join(strings.Fields(string(text)), " "))
	switch answer.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return &host.AuthError{Host: c.host, Err: statusErr, Fix: "add this machine's certname to PuppetDB's certificate-allowlist, or show another certificate: puppetdb { cert, key }"}
	case http.StatusNotFound:
		return fmt.Errorf("%s: %w: is this PuppetDB's URL?", c.host, statusErr)
	}
	return fmt.Errorf("%s: %w", c.host, statusErr)
}

// requestError classifies the error of a request that got no complete response.
func (c *Client) requestError(ctx context.Context, entity string, err error) error {
	var answer *AnswerError
	var unverified *tls.CertificateVerificationError
	var op *net.OpError
	what := "asking PuppetDB for " + entity
	switch {
	case errors.As(err, &answer):
		return fmt.Errorf("%s: %s: %w", c.host, what, err)
	case errors.As(err, &unverified):
		return &host.AuthError{Host: c.host, Err: fmt.Errorf("%s: %w", what, err), Fix: "see that the URL has the name that is in PuppetDB's certificate, and that ca is the CA that signed it"}
	case errors.As(err, &op) && op.Op == "remote error" && !strings.Contains(op.Err.Error(), "certificate"):
		return &host.AuthError{Host: c.host, Err: fmt.Errorf("%s: %w", what, err), Fix: "PuppetDB's log says why it ended the TLS handshake"}
	case errors.As(err, &op) && op.Op == "remote error":
		return &host.AuthError{Host: c.host, Err: fmt.Errorf("%s: it rejects the client certificate: %w", what, err), Fix: "use one that Puppet's CA has signed: puppetdb { cert, key }"}
	}
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	return &host.UnreachableError{Host: c.host, Op: what, Err: err, Fix: "see that PuppetDB runs, and that this is its URL"}
}
