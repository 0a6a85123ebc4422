package kube

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/provision/internal/wait"
)

// FieldManager is the name under which drover sets fields. The API records it in managedFields.
const FieldManager = "drover"

// ManagedByLabel with the value ManagedBy marks an object as drover's. drover may delete such an object, provided
// that its own field manager set the label.
const (
	ManagedByLabel = "app.kubernetes.io/managed-by"
	ManagedBy      = "drover"
)

// Config is how to reach one API server.
type Config struct {
	Server string // "https://10.90.0.11:6443"; Dial is called with its host
	// ServerName is the name in the server's certificate. Empty means the host of Server.
	ServerName string

	CA                    []byte // PEM
	ClientCert, ClientKey []byte // PEM

	// Dial opens connections; nil dials directly. Proxies from the environment are never used: they
	// cannot reach a network behind SSH.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Timeout limits one request; 0 means 30 seconds.
	Timeout time.Duration
	// Factor stretches the time limits.
	Factor wait.Factor
	// Permit is called before each write, and may refuse the write or set its deadline. nil permits all writes.
	Permit Permit
	// Warn receives the API's warnings, such as deprecations. It may be nil.
	Warn func(string)
}

// Client is a client of one API server. It is safe for concurrent use.
type Client struct {
	dynamic   dynamic.Interface
	metadata  metadata.Interface
	typed     kubernetes.Interface
	kinds     *kinds // cache of the kinds that the API serves
	transport *http.Transport
	// http is for endpoints that are not API objects, such as /readyz.
	http    *http.Client
	server  string
	probes  probes     // cache of the output of failed readiness probes
	listing sync.Mutex // held by listHosts
}

// Connect creates a client. It does not connect before the first request.
func Connect(c Config) (*Client, error) {
	if u, err := url.Parse(c.Server); err != nil || u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("kube: server %q is not an https URL", c.Server)
	}
	tlsConfig, err := c.tls()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		TLSClientConfig:     tlsConfig,
		TLSHandshakeTimeout: c.Factor.Times(10 * time.Second),
		DialContext:         c.Dial,
		ForceAttemptHTTP2:   true,
		IdleConnTimeout:     90 * time.Second,
		// Pings detect a connection that died inside an SSH tunnel.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: c.Factor.Times(10 * time.Second)},
	}
	if c.Timeout <= 0 {
		c.Timeout = 30 * time.Second
	}
	config := &rest.Config{
		Host:      c.Server,
		UserAgent: FieldManager,
		QPS:       -1, // no client-side limit: the API server has priority and fairness
		WarningHandler: warnings(func(text string) {
			if c.Warn != nil {
				c.Warn(text)
			}
		}),
	}
	wrapped, err := rest.HTTPWrappersForConfig(config, transport)
	if err != nil {
		return nil, fmt.Errorf("kube: %w", err)
	}
	if c.Permit != nil {
		wrapped = permitted{wrapped, c.Permit}
	}
	return newClient(config, &http.Client{Transport: wrapped, Timeout: c.Factor.Times(c.Timeout)}, transport)
}

// newClient creates all typed and untyped clients over one connection.
func newClient(config *rest.Config, h *http.Client, transport *http.Transport) (*Client, error) {
	dyn, err1 := dynamic.NewForConfigAndClient(dynamic.ConfigFor(config), h)
	meta, err2 := metadata.NewForConfigAndClient(metadata.ConfigFor(config), h)
	typed, err3 := kubernetes.NewForConfigAndClient(config, h)
	disc, err4 := discovery.NewDiscoveryClientForConfigAndClient(config, h)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return nil, fmt.Errorf("kube: %w", err)
	}
	return &Client{
		dynamic: dyn, metadata: meta, typed: typed,
		kinds:     &kinds{discovery: disc},
		transport: transport,
		http:      h, server: strings.TrimSuffix(config.Host, "/"),
	}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

func (c Config) tls() (*tls.Config, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(c.CA) {
		return nil, errors.New("kube: the CA holds no certificate")
	}
	out := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, ServerName: c.ServerName}
	if len(c.ClientCert) == 0 && len(c.ClientKey) == 0 {
		return out, nil
	}
	pair, err := tls.X509KeyPair(c.ClientCert, c.ClientKey)
	if err != nil {
		return nil, fmt.Errorf("kube: client certificate: %w", err)
	}
	out.Certificates = []tls.Certificate{pair}
	return out, nil
}

// warnings passes the API's warnings on. client-go would print them.
type warnings func(string)

// HandleWarningHeader is called by client-go for each warning of an answer.
func (w warnings) HandleWarningHeader(code int, _ string, text string) {
	if code == 299 && text != "" { // 299 is the only code the API uses
		w(text)
	}
}
