package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Config says how to connect to the members.
type Config struct {
	Endpoints []string // client URLs of one or more members: "https://10.90.0.11:2379"

	CA        []byte // PEM
	Cert, Key []byte // PEM: client certificate

	// Dial opens connections to the host and port of an endpoint. nil dials directly.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Permit is called before each change of membership or leadership, and may refuse the change or set its
	// deadline. nil permits all changes.
	Permit func(context.Context) (context.Context, context.CancelFunc, error)
	// Timeout limits a request to one member; 0 means 5 seconds.
	Timeout time.Duration
	// Factor stretches the limits of a connection. A request has that of its context.
	Factor wait.Factor
}

// Client is a client of an etcd cluster.
type Client struct {
	config Config
	tls    *tls.Config
	all    *conn // uses all endpoints
}

// Member is a member as the cluster lists it.
type Member struct {
	ID         uint64
	Name       string // empty until the member has started
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}

// String returns the name, or the ID and peer URLs of a member that never started.
func (m Member) String() string {
	if m.Name != "" {
		return m.Name
	}
	return fmt.Sprintf("%016x at %v", m.ID, m.PeerURLs)
}

// At reports whether the member runs at the given address. It compares peer URLs, because a member that has not
// started has no name.
func (m Member) At(address netip.Addr) bool {
	return slices.Contains(m.PeerURLs, manifests.EtcdPeerURL(address))
}

// Address returns the address in the peer URLs, or an invalid one if there is none.
func (m Member) Address() netip.Addr {
	for _, peer := range m.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			if a, err := netip.ParseAddr(u.Hostname()); err == nil {
				return a
			}
		}
	}
	return netip.Addr{}
}

// Connect creates a client. It does not connect before the first request.
func Connect(c Config) (*Client, error) {
	if len(c.Endpoints) == 0 {
		return nil, errors.New("etcd: no endpoints")
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(c.CA) {
		return nil, errors.New("etcd: the CA holds no certificate")
	}
	pair, err := tls.X509KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, fmt.Errorf("etcd: client certificate: %w", err)
	}
	if c.Timeout <= 0 {
		c.Timeout = 5 * time.Second
	}
	client := &Client{config: c, tls: &tls.Config{
		MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{pair}}}
	client.all, err = client.open(c.Endpoints...)
	return client, err
}

// Close closes the connections.
func (c *Client) Close() error { return c.all.Close() }

// conn is a connection to some endpoints.
type conn struct {
	*clientv3.Client
	mu      sync.Mutex
	dialErr error // result of the last attempt to dial
}

// open creates a connection that uses only the given endpoints. The caller must close it.
func (c *Client) open(endpoints ...string) (*conn, error) {
	out := &conn{}
	dial := c.config.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: c.tls,
		// The logger of etcd's client would print to stderr. Its messages are in the errors as
		// well.
		Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithNoProxy(), grpc.WithContextDialer(
			func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := dial(ctx, "tcp", addr)
				out.mu.Lock()
				out.dialErr = err
				out.mu.Unlock()
				return conn, err
			}), grpc.WithChainUnaryInterceptor(failFast)},
		DialTimeout:       c.config.Factor.Times(c.config.Timeout),
		DialKeepAliveTime: 15 * time.Second, DialKeepAliveTimeout: c.config.Factor.Times(10 * time.Second),
		MaxUnaryRetries: 2,
	})
	if err != nil {
		return nil, fmt.Errorf("etcd: %w", err)
	}
	out.Client = client
	return out, nil
}

// failFast ends a call if no endpoint can be reached. etcd's client would wait for one, and return
// "deadline exceeded" instead of "connection refused".
func failFast(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
}

// cause returns the dialer's error if the last dial failed. gRPC would only keep its text.
func (c *conn) cause(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && c.dialErr != nil {
		return c.dialErr
	}
	return err
}

// Members returns the member list of the first member that answers, without asking the quorum. Use
// Agreed to decide about changes.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	members, err := c.members(ctx, c.all, clientv3.WithSerializable())
	if err == nil || len(c.config.Endpoints) == 1 {
		return members, err
	}
	// The request may have gone to a learner, which rejects it. Try the endpoints one by one.
	for _, endpoint := range c.config.Endpoints {
		one, oneErr := c.open(endpoint)
		if oneErr != nil {
			return nil, oneErr
		}
		members, oneErr = c.members(ctx, one, clientv3.WithSerializable())
		one.Close()
		if oneErr == nil {
			return members, nil
		}
	}
	return nil, err
}

// Agreed returns the member list as confirmed by the quorum. Use it to decide about changes.
func (c *Client) Agreed(ctx context.Context) ([]Member, error) {
	s, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	if q := s.Quorum(); !q.Has() {
		return nil, &UnhealthyError{Quorum: q}
	}
	voters, err := c.open(s.voters()...)
	if err != nil {
		return nil, err
	}
	defer voters.Close()
	return c.members(ctx, voters)
}

// members returns the member list. Without options, the quorum confirms it.
func (c *Client) members(ctx context.Context, from *conn, how ...clientv3.OpOption) ([]Member, error) {
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	answer, err := from.MemberList(ctx, how...)
	if err != nil {
		return nil, fmt.Errorf("etcd: list members: %w", from.cause(err))
	}
	out := make([]Member, len(answer.Members))
	for i, m := range answer.Members {
		out[i] = Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return out, nil
}
