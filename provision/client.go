package provision

import (
	"context"
	"errors"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Options configure a client. The zero value is usable.
type Options struct {
	fleet.Options
	// PerHost is how many changes run on one host at once. 0 means 4.
	PerHost int
	// Verify checks installed files by their digest instead of their size, times and inode.
	Verify bool
	// Grace is how long running changes may take to finish after the run is stopped. 0 means 30 s.
	Grace time.Duration
	// Cache is a directory for downloads. "" disables it.
	Cache string
	// Controller is the binary to install on the masters. Without a Path none is installed, and plans warn of that.
	Controller Binary
	// Health also looks for faults that no plan depends on, such as kubelets that give no logs. Check sets it.
	Health bool

	noDetails bool // omit the details of changes from plans; they can cost a second command per host
}

func (o Options) withDefaults() Options {
	if o.PerHost == 0 {
		o.PerHost = 4
	}
	if o.Grace == 0 {
		o.Grace = 30 * time.Second
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return o
}

// Client observes one cluster and plans changes to it. It owns the SSH and API connections.
type Client struct {
	cluster *inventory.Cluster // the inventory as loaded
	options Options
	fleet   *fleet.Fleet      // the SSH connections to the hosts and BIG-IPs
	calico  map[string][]byte // Calico's release manifests, by version
	last    *observed.State   // the latest observation, which holds the API client; nil before the first
	lock    *Lock             // the cluster-wide lock most recently acquired; nil before the first
	reading bool              // an operation is in its Observe
}

// NewClient returns a client that has no connections yet. The caller closes it.
func NewClient(c *inventory.Cluster, o Options) *Client {
	o = o.withDefaults()
	return &Client{cluster: c, options: o, fleet: fleet.New(c, o.Options), calico: map[string][]byte{}}
}

// Close closes all connections.
func (c *Client) Close() {
	c.closeAPI()
	c.fleet.Close()
}

func (c *Client) closeAPI() {
	if c.last != nil {
		c.last.Access.Close()
	}
}

// source returns an observed.Source that reads the cluster's state over the client's connections.
func (c *Client) source(of *inventory.Cluster) observed.Source {
	return observed.Source{Cluster: of, Fleet: c.fleet, Now: c.options.Now, Permit: c.permit}
}

// permit is called before each write to the Kubernetes API or to etcd. It fails unless the client holds the
// cluster-wide lock, which keeps other drover runs from making changes.
func (c *Client) permit(ctx context.Context) (context.Context, context.CancelFunc, error) {
	if c.reading {
		return ctx, func() {}, errors.New("nothing is changed while a command observes")
	}
	if c.lock == nil {
		return ctx, func() {}, fleet.ErrNotLocked
	}
	return c.lock.lease.Permit(ctx)
}

// runID returns the ID of the current run, or "" before the lock is acquired.
func (c *Client) runID() string {
	if c.lock == nil {
		return ""
	}
	return c.lock.lease.Claim.Run
}

// reader returns a reader of a host, or nil if it is not connected.
func (c *Client) reader(name string) host.Reader {
	if c.fleet.Connected(name) {
		return c.fleet.Reader(name)
	}
	return nil
}

// WithTimeoutFactor returns the context for all work on a cluster. Its time limits follow the inventory's
// timeout_factor.
func WithTimeoutFactor(ctx context.Context, c *inventory.Cluster) context.Context {
	return wait.WithFactor(ctx, wait.Factor(c.TimeoutFactor))
}
