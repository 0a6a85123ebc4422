package icontrol

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

const (
	connections    = 4                // the device's web server takes ten, from all its clients
	connectTimeout = 3 * time.Second  // short, so that the other unit of a pair is soon tried
	requestTimeout = 65 * time.Second // the device gives up after 60 s
	maxAnswer      = 32 << 20         // bytes; lists are read in pages
	readAttempts   = 3
)

// Config says how to reach one unit.
type Config struct {
	URL            string // https://HOST or https://HOST:PORT
	User, Password string
	// CA is one or more certificates in PEM: of the CA that has issued the device's certificate for
	// HOST, or the device's own, which is then pinned whatever its names and dates. Empty: the system's CAs.
	CA string
	// Dial opens connections, for example through SSH. Nil: directly, without a proxy.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// RetryPause is the time between the attempts of a read. Zero: 200 ms.
	RetryPause time.Duration
	// Factor stretches the time limits.
	Factor wait.Factor
	// Trace, if not nil, gets each request that was answered, except those for tokens.
	Trace func(Exchange)
	// Warn, if not nil, gets each error of what fails without failing a request.
	Warn func(error)
	// Now is the clock by which tokens age. Nil: time.Now.
	Now func() time.Time
}

// Exchange is a request and its answer.
type Exchange struct {
	Method, Path string
	Sent         []byte
	Status       int
	Answer       []byte
}

// Client talks to one unit, and is safe for concurrent use. Paths are relative to /mgmt/, as in
// "tm/ltm/pool/~P~name", and may have a query. Errors are of type *Error, or those of the context.
type Client struct {
	config  Config
	host    string
	http    *http.Client
	session session
}

// New returns a client without contacting the device. It fails if the URL or the CA is malformed.
func New(config Config) (*Client, error) {
	address, err := url.Parse(config.URL)
	if err != nil || address.Scheme != "https" || address.Host == "" || address.User != nil || strings.Trim(address.Path, "/") != "" {
		return nil, errors.New("the URL of a BIG-IP must be https://HOST or https://HOST:PORT")
	}
	secure, err := trust(address.Hostname(), config.CA)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", address.Host, err)
	}
	if config.Dial == nil {
		config.Dial = (&net.Dialer{Timeout: config.Factor.Times(connectTimeout)}).DialContext
	}
	if config.Now == nil {
		config.Now = time.Now
	}
	config.RetryPause = cmp.Or(config.RetryPause, 200*time.Millisecond)
	return &Client{config: config, host: address.Host, session: session{turn: wait.NewMutex()}, http: &http.Client{
		Timeout: config.Factor.Times(requestTimeout),
		// A redirect would carry the token or the password elsewhere.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: config.Dial, TLSClientConfig: secure, TLSHandshakeTimeout: config.Factor.Times(10 * time.Second),
			MaxConnsPerHost: connections, MaxIdleConnsPerHost: connections,
			IdleConnTimeout: 3 * time.Second, // before the device's web server closes them under a write
		},
	}}, nil
}

// Host returns the host of the URL, with the port if it has one.
func (c *Client) Host() string { return c.host }

// Get decodes the JSON at path into the value that into points to. It tries three times while the
// device is not available. ErrAbsent means that the device was ready between two answers of 404.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	err := c.read(ctx, path, into)
	if !errors.Is(err, ErrAbsent) {
		return err
	}
	if err := c.Ready(ctx); err != nil {
		return err
	}
	return c.read(ctx, path, into)
}

// Write sends body, unless it is nil, as JSON with POST, PATCH or DELETE, and decodes the answer
// into the value that into points to, unless that is nil. A write is repeated only after a new
// login: with ErrUnavailable it may have been applied, so read before trying again. ErrAbsent means
// that the device was ready after its 404; only Get tells for certain.
func (c *Client) Write(ctx context.Context, method, path string, body, into any) error {
	err := c.authorized(ctx, method, path, body, into)
	if errors.Is(err, ErrAbsent) {
		return cmp.Or(c.Ready(ctx), err)
	}
	return err
}

func (c *Client) read(ctx context.Context, path string, into any) error {
	for attempt := 1; ; attempt++ {
		err := c.authorized(ctx, http.MethodGet, path, nil, into)
		if !errors.Is(err, ErrUnavailable) || attempt == readAttempts {
			return err
		}
		if wait.Sleep(ctx, c.config.RetryPause) != nil {
			return err
		}
	}
}

// send makes one request.
func (c *Client) send(ctx context.Context, method, path, token string, body, into any) error {
	fail := func(kind Kind, status int, message string) error {
		request, _, _ := strings.Cut(method+" "+path, "?")
		for _, secret := range []string{token, c.config.Password} {
			if len(secret) >= 8 { // a shorter one would match ordinary words, and so be given away
				request, message = strings.ReplaceAll(request, secret, "***"), strings.ReplaceAll(message, secret, "***")
			}
		}
		return &Error{Kind: kind, Host: c.host, Request: request, Status: status, Message: message}
	}
	var sent bytes.Buffer
	if body != nil {
		encoder := json.NewEncoder(&sent)
		encoder.SetEscapeHTML(false) // a device does not decode \u0026
		if err := encoder.Encode(body); err != nil {
			return fail(ErrRefused, 0, err.Error())
		}
	}
	encoded := bytes.TrimSpace(sent.Bytes())
	request, err := http.NewRequestWithContext(ctx, method, "https://"+c.host+"/mgmt/"+path, bytes.NewReader(encoded))
	if err != nil {
		return fail(ErrRefused, 0, err.Error())
	}
	request.Header.Set("Content-Type", "application/json")
	if token != "" {
		request.Header.Set("X-F5-Auth-Token", token)
	}
	response, err := c.http.Do(request)
	if err != nil {
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err()
		}
		if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
			return fail(ErrUntrusted, 0, errors.Unwrap(err).Error()+"; trust the CA that has issued it, or the certificate itself")
		}
		return fail(ErrUnavailable, 0, errors.Unwrap(err).Error())
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return fail(ErrUnavailable, response.StatusCode, err.Error())
	}
	if c.config.Trace != nil && !strings.HasPrefix(path, "shared/auth") {
		c.config.Trace(Exchange{method, path, encoded, response.StatusCode, answer})
	}
	if response.StatusCode/100 != 2 {
		kind, message := classify(response.StatusCode, answer)
		return fail(kind, response.StatusCode, message)
	}
	if into != nil {
		if err := json.Unmarshal(answer, into); err != nil {
			return fail(ErrUnavailable, response.StatusCode, "the answer cannot be read: "+err.Error())
		}
	}
	return nil
}

// List returns the items of a collection. It reads it in pages, as a device gives up on a long answer: that was reported
// for 250 virtual servers with their profiles.
func List[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	size, separator := 2000, "?"
	if strings.Contains(path, "expandSubcollections") {
		size = 100
	}
	if strings.Contains(path, "?") {
		separator = "&"
	}
	var all []T
	seen := map[string]bool{}
	for skip := 0; ; {
		var page struct {
			Items    []named[T]
			NextLink string
		}
		if err := c.Get(ctx, fmt.Sprintf("%s%s$top=%d&$skip=%d", path, separator, size, skip), &page); err != nil {
			return nil, err
		}
		before := len(all)
		for _, it := range page.Items {
			if !seen[it.name] {
				seen[it.name], all = true, append(all, it.item)
			}
		}
		if len(all) == before || page.NextLink == "" && len(page.Items) != size {
			return all, nil
		}
		skip += len(page.Items) - len(page.Items)/10 // pages overlap, so that a deletion meanwhile hides no other item
	}
}

// named is an item of a list with its full path or, if it has none, its text.
type named[T any] struct {
	name string
	item T
}

func (n *named[T]) UnmarshalJSON(text []byte) error {
	var id struct{ FullPath string }
	if err := json.Unmarshal(text, &id); err != nil {
		return err
	}
	if n.name = id.FullPath; n.name == "" {
		n.name = string(text)
	}
	return json.Unmarshal(text, &n.item)
}
