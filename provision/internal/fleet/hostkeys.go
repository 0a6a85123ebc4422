package fleet

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/internal/puppet/puppetdb"
	"github.com/droverctl/drover/provision/internal/wait"
)

// keysLimit is the timeout for fetching SSH host keys from PuppetDB. The connections to all hosts that have a
// Puppet certname wait for that query.
const keysLimit = 20 * time.Second

// maxClockSkew is how far a fact's timestamp may be ahead of PuppetDB's clock.
const maxClockSkew = 5 * time.Minute

// hostKeys are SSH host keys from PuppetDB's ssh facts. A run queries them once for all hosts
// that it is about to connect to, and goes on without them when there is no answer.
type hostKeys struct {
	settings inventory.PuppetDB
	warn     func(string)
	now      func() time.Time

	mu    sync.Mutex
	asked map[string]*query // by certname
}

// query is a pending or finished PuppetDB query.
type query struct {
	done chan struct{} // closed when keys and err are set
	keys map[string]puppetdb.HostKeys
	err  error
}

// newHostKeys returns nil unless host keys come from PuppetDB.
func newHostKeys(c *inventory.Cluster, o Options) *hostKeys {
	if c.PuppetDB.URL == "" || !c.PuppetDB.HostKeys {
		return nil
	}
	return &hostKeys{settings: c.PuppetDB, warn: o.Warn, now: o.Now, asked: map[string]*query{}}
}

// certname returns the certname for querying a host's keys, or "" if they do not come from PuppetDB.
func (a *hostKeys) certname(h inventory.Host) string {
	if a == nil || h.SSH.HostKey != "" {
		return ""
	}
	return h.Certname
}

// begin queries the keys of those hosts that were not queried before, all at once.
func (a *hostKeys) begin(ctx context.Context, certnames []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := &query{done: make(chan struct{})}
	var names []string
	for _, name := range certnames {
		if a.asked[name] == nil {
			a.asked[name] = q
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		// Canceling one host must not cancel the query for the others.
		go a.ask(context.WithoutCancel(ctx), q, names)
	}
}

// ask runs the query q for the given certnames, and warns if it fails.
func (a *hostKeys) ask(ctx context.Context, q *query, names []string) {
	defer close(q.done)
	ctx, cancel := wait.WithTimeoutCause(ctx, keysLimit, "no answer within")
	defer cancel()
	c, err := puppetdb.Of(ctx, a.settings, a.now)
	if err == nil {
		defer c.Close()
		q.keys, err = c.Keys(ctx, names)
	}
	if q.err = err; err != nil && a.warn != nil {
		a.warn(fmt.Sprintf("PuppetDB could not be asked for SSH host keys, "+
			"so only hosts are connected to that the inventory or known_hosts knows: %v", err))
	}
}

// attest returns a host's SSH keys according to PuppetDB, or the reason why there are none to trust.
func (a *hostKeys) attest(ctx context.Context, certname string) ssh.Attestation {
	out := ssh.Attestation{By: "PuppetDB's ssh fact of " + certname}
	a.begin(ctx, []string{certname})
	a.mu.Lock()
	q := a.asked[certname]
	a.mu.Unlock()
	select {
	case <-q.done:
	case <-ctx.Done():
		out.Err = context.Cause(ctx)
		return out
	}
	fact, ok := q.keys[certname]
	limit := a.settings.MaxAge.Duration()
	switch {
	case q.err != nil:
		out.Err = errors.New("PuppetDB could not be asked for it")
	case !ok:
		out.Err = fmt.Errorf("PuppetDB knows no active host %s with facts", certname)
	case fact.Age > limit:
		out.Err = fmt.Errorf("%s is %s old, and the maximum age is %s (puppetdb.max_age)", out.By, fact.Age.Round(time.Second), limit)
	case fact.Age < -maxClockSkew:
		out.Err = fmt.Errorf("%s is dated %s in the future: PuppetDB's clock, or its database's, was wrong", out.By, -fact.Age.Round(time.Second))
	default:
		out.Age = fact.Age
		for _, k := range fact.Keys {
			out.Keys = append(out.Keys, k.Blob)
		}
	}
	return out
}

// attested returns the function for ssh.Target.Attested, or nil if the host's keys do not come from PuppetDB.
func (a *hostKeys) attested(h inventory.Host) func(context.Context) ssh.Attestation {
	certname := a.certname(h)
	if certname == "" {
		return nil
	}
	return func(ctx context.Context) ssh.Attestation { return a.attest(ctx, certname) }
}

// prefetchHostKeys queries the keys of hosts that are about to be connected to.
func (f *Fleet) prefetchHostKeys(ctx context.Context, hosts []inventory.Host) {
	if f.hostKeys == nil {
		return
	}
	var names []string
	for _, h := range hosts {
		if name := f.hostKeys.certname(h); name != "" && !f.Connected(h.Name) {
			names = append(names, name)
		}
	}
	f.hostKeys.begin(ctx, names)
}
