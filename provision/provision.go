package provision

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/details"
	"github.com/droverctl/drover/provision/internal/engine"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/lock"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/apply"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// Options are what a run is told besides the inventory. The zero value is usable.
type Options struct {
	fleet.Options
	// PerHost is how many changes run on one host at once; 0 is 4.
	PerHost int
	// Verify is whether every installed file is digested, to tell whether it is what was
	// installed; else its size, times and inode tell.
	Verify bool
	// Grace is how long what is under way may take to end when the run is stopped;
	// 0 is 30 s.
	Grace time.Duration
	// Cache is a directory for what is fetched again and again; "" is none.
	Cache string

	noDetails bool // plans get no details, which may take a second command on a host
}

// Client works on one cluster. It owns the connections.
type Client struct {
	given   *inventory.Cluster // as it was loaded
	options Options
	fleet   *fleet.Fleet
	last    *observed.State   // the last observation; nil before the first
	access  *cluster.Client   // to the cluster, by that
	calico  map[string][]byte // its release manifests, by version
	holding *lock.Lease       // nil: nothing may be changed
	// inspects says that it plans no change.
	inspects bool
}

// Session is what was observed of a cluster at one moment, and what a run is to do about it.
type Session struct {
	*Client
	Cluster *inventory.Cluster // with the versions that the cluster has where the inventory writes none
	Plan    plan.Plan          // not of a session that inspects
	// Away are the hosts that could not be reached, and why.
	Away map[string]error
	// Warnings are what stood in the way of a full look, and what somebody should know;
	// Unseen are those of them that are about the cluster and left something untold.
	Warnings, Unseen []string
	// Waiting are those of the warnings that are about versions which another command installs.
	Waiting []string
	// Refusals are why a run would change nothing; only of a session that inspects.
	Refusals []Refusal

	operation operation.Operation
	scope     observed.Scope
	state     *observed.State
	proposal  *operation.Proposal
	kept      desired.Kept
	joining   []identity.Joiner // masters that are to become members of etcd
	strays    []etcd.Member     // that go before
	wanted    resource.Set
	rendered  desired.Renderings
	unplanned error    // why it cannot be told what differs from the inventory; only of a session that inspects
	stayed    []string // of the nodes that were to leave service: how they are left

	surveyed   map[string]Facts // hosts that a plan would touch; nil before they were asked
	surveyedOf map[string]bool  // which those are

	mu    sync.Mutex
	wiped []string // hosts that nothing else of drover's is on any more
}

// NewClient returns a client without connections. It has to be closed.
func NewClient(c *inventory.Cluster, o Options) *Client {
	o = o.filled()
	return &Client{given: c, options: o, fleet: fleet.New(c, o.Options), calico: map[string][]byte{}}
}

// Plan observes the cluster, asks an operation what is to be done, and compares that with what is there. It
// changes nothing. Hosts that cannot be reached are in Away; it fails when what was seen must not be touched,
// or when there is nothing to work from. With an error there is a session if only the comparison has failed.
func (c *Client) Plan(ctx context.Context, o operation.Operation) (*Session, error) {
	s, err := c.observe(ctx, o)
	if err != nil {
		return nil, err
	}
	s.Plan, err = s.compare(ctx)
	if err == nil && !c.options.noDetails {
		details.Add(ctx, &s.Plan, s.Cluster, s.wanted.Resources, s.reader)
	}
	return s, err
}

// Inspect observes a cluster for a command that only looks: what a run would be refused for is in Refusals, and
// not an error. The session has to be closed.
func Inspect(ctx context.Context, c *inventory.Cluster, o Options) (*Session, error) {
	client := NewClient(c, o)
	client.inspects = true
	s, err := client.observe(ctx, apply.Operation{})
	if err != nil {
		client.Close()
		return nil, err
	}
	return s, nil
}

// begin is a session in which nothing was observed. It has to be closed.
func begin(c *inventory.Cluster, o Options) *Session {
	return NewClient(c, o).session(apply.Operation{})
}

func (c *Client) session(o operation.Operation) *Session {
	return &Session{
		Client: c, Cluster: c.given, operation: o, scope: o.Scope(c.given, c.last), state: &observed.State{}, proposal: &operation.Proposal{},
	}
}

// observe observes everything anew, over the connections there are, and works out what is to be done.
func (c *Client) observe(ctx context.Context, o operation.Operation) (*Session, error) {
	if c.access != nil {
		c.access.Close()
	}
	bundle, err := trust.Generate(c.options.Now()) // for a cluster that begins
	if err != nil {
		return nil, err
	}
	s := c.session(o)
	if err := s.collect(ctx, bundle); err != nil {
		return nil, err
	}
	if c.last = s.state; !s.scope.Covers(o.Scope(c.given, c.last)) {
		return c.observe(ctx, o)
	}
	if err := s.propose(ctx, bundle); err != nil {
		return nil, err
	}
	return s, nil
}

// collect finds out which cluster the hosts are, and refuses what must not be touched.
func (s *Session) collect(ctx context.Context, bundle *trust.Bundle) error {
	var unready error
	wanted := func() resource.Set {
		if !s.scope.Changes() {
			return resource.Set{}
		}
		if s.wanted, unready = s.assumed(ctx, bundle); unready != nil {
			s.wanted = s.assumedOfHosts(bundle) // the cluster may have other versions, of which all is there
		}
		return s.wanted
	}
	resets, err := s.resets(bundle)
	if err != nil {
		return err
	}
	state, err := s.source().Collect(ctx, observed.Request{Scope: s.scope, Wanted: wanted, Resets: resets, Keys: bundle, Inspect: s.inspects})
	if err != nil {
		return err
	}
	s.state, s.access, s.wanted.Known = state, state.Access, state.API.Objects
	s.Away = s.unreached()
	if s.Resets() {
		s.warnOfCluster()
		return nil
	}
	kept, err := s.keptVersions()
	if err != nil {
		return err
	}
	if kept != s.Cluster {
		s.Cluster, s.rendered = kept, desired.Renderings{}
		wanted()
	}
	if err := s.refuse(identity.Refused(s.Cluster, s.state.Probes)); err != nil {
		return s.withAway(err)
	}
	// Only now: nobody is to lock the releases of a version that is refused.
	if unready != nil && !s.inspects {
		return unready
	}
	s.unplanned = unready
	if err := s.identified(); err != nil {
		return err
	}
	if err := s.refuse(s.meet()); err != nil {
		return s.withAway(err)
	}
	return nil
}

// propose works out what is to be done.
func (s *Session) propose(ctx context.Context, bundle *trust.Bundle) (err error) {
	if err := s.requireAPI(); err != nil {
		return s.withAway(err)
	}
	s.warnOfUnreset()
	s.warnOfExcluded()
	s.warnOfPeerings()
	if s.unplanned != nil {
		return nil
	}
	in := operation.Input{Cluster: s.Cluster, Observed: s.state, Away: s.Away, Removal: removal.Inputs{Now: s.options.Now, Host: s.reader, Wiped: s.forget}}
	if in.Desired, err = s.renderer(ctx, bundle, s.Away); err != nil {
		return err
	}
	p, err := s.operation.Plan(in)
	if p != nil && p.Away != nil {
		s.Away = p.Away
	}
	switch {
	case err != nil && s.Resets(): // why hosts are away is told, and does not make the exit code
		return fmt.Errorf("%w%s", err, strings.TrimPrefix(s.withAway(err).Error(), err.Error()))
	case err != nil:
		return s.withAway(err)
	}
	s.proposal, s.wanted, s.Warnings = p, p.Wanted, append(s.Warnings, p.Warnings...)
	return nil
}

// reader is a host's, or nil where there is no connection.
func (s *Session) reader(name string) host.Reader {
	if s.fleet.Connected(name) {
		return s.fleet.Reader(name)
	}
	return nil
}

// Apply carries a plan of the lock's session out, looking again after each change.
// It ends when the lock is lost.
func (l *Lock) Apply(p plan.Plan, sink report.Sink) report.Report {
	s, ctx := l.session, l.held.Context()
	if err := s.keys(ctx); err != nil {
		return report.Report{Stopped: err}
	}
	if l.begin(); len(l.run.Leaving) > 0 {
		<-l.begun // who goes on with this run may find them by that alone
	}
	s.access.Open() // from here on there is a cluster to ask
	writers := map[string]host.Writer{}
	for _, name := range s.fleet.Names() {
		w, err := s.fleet.Writer(name, l.held)
		if err != nil {
			return report.Report{Stopped: err}
		}
		writers[name] = w
	}
	byID := s.wanted.ByID()
	releases := artifact.NewStore(s.fetcher())
	defer releases.Close() // what is in it has no name and can be had again
	peers := s.peers(p, byID, sink)
	if peers != nil {
		defer peers.End(ctx)
	}
	e := engine.Engine{
		Resources: byID, Env: resource.Env{Hosts: writers, Cluster: s.access, Releases: releases, Peers: peers},
		Sink: sink, Now: s.options.Now, PerHost: s.options.PerHost, Grace: s.options.Grace, Look: s.source().Probe, ProbeScript: s.source().Script,
	}
	agents := s.fleet.PuppetAgents(l.held, sink)
	e.Enter, e.Leave = entering(p, agents, writers), agents.Enable
	r := s.settle(ctx, e.Env, p, e.Run(ctx, p), sink)
	s.wiped = append(s.wiped, bareAlready(p)...)
	r.ByHand = s.byHand(p, r.Outcomes)
	s.stayed = s.leave(ctx, p, r)
	for _, h := range s.scope.Hosts {
		if s.Away[h.Name] != nil && !s.Resets() { // a reset leaves them as they are
			r.Away = append(r.Away, h.Name)
		}
	}
	return r
}

// entering readies a host for its changes: its Puppet agent does not run, and its fact, which
// tells of them when all are made, is marked until then.
func entering(p plan.Plan, agents *fleet.PuppetAgents, writers map[string]host.Writer) func(ctx context.Context, name string, waiting func(string)) error {
	moves := map[string]bool{} // hosts' facts
	for _, c := range p.Pending() {
		if name := c.ID.Host(); c.ID == resource.FactID(name) && c.Before != nil {
			moves[name] = true
		}
	}
	return func(ctx context.Context, name string, waiting func(string)) error {
		if err := agents.Disable(ctx, name, waiting); err != nil || !moves[name] {
			return err
		}
		return resource.Changing(ctx, writers[name])
	}
}

// Close ends the connections.
func (c *Client) Close() {
	if c.access != nil {
		c.access.Close()
	}
	c.fleet.Close()
}

// Standing tells whether the cluster is "new", "beginning" or "existing".
func (s *Session) Standing() string { return string(s.state.Phase) }

func (o Options) filled() Options {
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
