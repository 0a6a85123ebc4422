package provision

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/evidence"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// Status is how a cluster is, as data.
type Status struct {
	SchemaVersion int          `json:"schema_version"`
	Cluster       string       `json:"cluster"`
	Standing      string       `json:"standing"` // "new", "beginning", "existing" or "unknown"
	Hosts         []HostStatus `json:"hosts"`
	Authorities   []Expiry     `json:"authorities"`
	API           Health       `json:"api"`
	Etcd          EtcdStatus   `json:"etcd"`
	BGP           BGPStatus    `json:"bgp"`
	Inventory     Differences  `json:"inventory"`
	// Refusals are why drover would change nothing, as things are.
	Refusals []Refusal `json:"refusals"`
	// Strangers are nodes of the cluster that the inventory does not name.
	Strangers []string `json:"strangers"`
	// Problems are all that is not well; with none, all is well.
	Problems []string `json:"problems"`

	rules []string // firewall rules by which hosts do not reach API servers, in words
}

// HostStatus is one host.
type HostStatus struct {
	Name         string         `json:"name"`
	Role         inventory.Role `json:"role"`
	Away         string         `json:"away,omitempty"` // why it could not be reached; the rest is then empty
	Components   []Component    `json:"components"`
	Certificates []Expiry       `json:"certificates"` // soonest first
	Node         NodeStatus     `json:"node"`
	// Network is why its calico-node pod is not ready, which has its BGP sessions.
	Network string `json:"network,omitempty"`
	// UnreachedAPIs are the masters of which it does not reach the API server, although that runs.
	UnreachedAPIs []string `json:"unreached_apis,omitempty"`
}

// Component is one program on a host.
type Component struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // in use; empty for what is not drover's to install
	Unit    string `json:"unit,omitempty"`    // empty for what others run, as runc
	State   string `json:"state,omitempty"`   // of the unit: "active", "failed", "absent", "unknown", …
	Why     string `json:"why,omitempty"`     // what the host knows of a unit that is not active
	// Unstarted says that no apply has started the unit yet.
	Unstarted bool `json:"unstarted,omitempty"`
}

// Up reports whether it runs, as far as it is one that does.
func (c Component) Up() bool { return c.Unit == "" || c.State == "active" }

// Expiry is when a certificate ends.
type Expiry struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after"`
	DaysLeft int       `json:"days_left"`
	Why      string    `json:"why,omitempty"` // what is wrong with it
}

// NoNode is why the node of a host is not ready that has not joined, or was removed.
const NoNode = "has no Node object"

// NodeStatus is a host's Node as the API sees it.
type NodeStatus struct {
	Ready    bool   `json:"ready"`
	Cordoned bool   `json:"cordoned,omitempty"`
	Why      string `json:"why,omitempty"` // it is not ready, or not known
}

// Health is whether something is well, and in words why not.
type Health struct {
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}

// EtcdStatus is etcd: how well it is, and its members.
type EtcdStatus struct {
	Health
	Quorum  string       `json:"quorum,omitempty"` // the arithmetic, in words
	Leader  string       `json:"leader,omitempty"`
	Members []EtcdMember `json:"members"`
}

// EtcdMember is one member.
type EtcdMember struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	DBBytes int64  `json:"db_bytes,omitempty"`
	Trouble string `json:"trouble,omitempty"`
}

// Differences are what a plan would change.
type Differences struct {
	Things  int       `json:"things"` // that were compared
	Pending []Pending `json:"pending"`
	Unseen  int       `json:"unseen,omitempty"` // things that could not be looked at
	Why     string    `json:"why,omitempty"`    // it is not known what differs
}

// Pending is one change that a plan would make.
type Pending struct {
	ID     plan.ID     `json:"id"`
	Action plan.Action `json:"action"`
	Reason string      `json:"reason"`
}

// Status looks at everything that has a state. It changes nothing, and what it
// cannot look at it tells as not known.
func (s *Session) Status(ctx context.Context) Status {
	out := Status{
		SchemaVersion: 1, Cluster: s.Cluster.Name, Standing: cmp.Or(s.Standing(), "unknown"),
		Refusals: append([]Refusal{}, s.Refusals...), Strangers: []string{}, Problems: []string{},
	}
	nodes, err := s.nodeStates()
	out.API = Health{OK: err == nil, Text: "ready"}
	if err != nil {
		out.API.Text = err.Error()
	}
	var network map[string]string
	var unreached map[string][]string
	var asked sync.WaitGroup // meanwhile the hosts are asked
	if err == nil {
		asked.Go(func() { network = s.networkTrouble(ctx) })
	}
	asked.Go(func() {
		unreached = s.unreachedAPIs(ctx)
		out.rules = s.blockingRules(ctx, unreached)
	})
	for _, h := range s.Cluster.Hosts() {
		out.Hosts = append(out.Hosts, s.hostStatus(h, nodes, err))
		delete(nodes, h.Name)
	}
	s.explain(ctx, out.Hosts)
	out.Strangers = append(out.Strangers, slices.Sorted(maps.Keys(nodes))...)
	out.Authorities = s.authorities()
	out.Etcd = s.etcdStatus(ctx)
	out.BGP = s.BGP(ctx)
	asked.Wait()
	for i, h := range out.Hosts {
		out.Hosts[i].Network, out.Hosts[i].UnreachedAPIs = network[h.Name], unreached[h.Name]
	}
	out.Inventory = s.differences(ctx)
	out.Problems = append(out.Problems, out.judge()...)
	return out
}

// explain asks hosts why units are not active: of the first few, as one cause may stop many.
func (s *Session) explain(ctx context.Context, hosts []HostStatus) {
	const most = 3
	ctx, cancel := context.WithTimeout(ctx, evidence.Limit)
	defer cancel()
	asked := 0
	for _, h := range hosts {
		for i, c := range h.Components {
			if s.fleet.Connected(h.Name) && !c.Up() && !c.Unstarted && c.State != "absent" && asked < most {
				asked++
				h.Components[i].Why = evidence.Unit(ctx, s.fleet.Reader(h.Name), c.Unit)
			}
		}
	}
}

func (s *Session) nodeStates() (map[string]kube.NodeState, error) {
	switch api := s.state.API; {
	case s.state.Phase == "":
		return nil, errNoKeys
	case s.state.Phase != identity.Existing:
		return nil, cluster.ErrNoCluster
	case api.Err != nil || api.NodesErr != nil:
		return nil, cmp.Or(api.Err, api.NodesErr)
	}
	out := map[string]kube.NodeState{}
	for _, n := range s.state.API.Nodes {
		out[n.Name] = n
	}
	return out, nil
}

func (s *Session) hostStatus(h inventory.Host, nodes map[string]kube.NodeState, err error) HostStatus {
	out := HostStatus{Name: h.Name, Role: h.Role, Components: []Component{}, Certificates: []Expiry{}}
	node, there := nodes[h.Name]
	switch {
	case err != nil:
		out.Node.Why = "not known"
	case !there:
		out.Node.Why = NoNode
	default:
		out.Node = NodeStatus{Ready: node.Trouble == "", Cordoned: node.Cordoned, Why: node.Trouble}
	}
	if why := s.Away[h.Name]; why != nil {
		out.Away = strings.TrimPrefix(why.Error(), h.Name+": ")
		return out
	}
	out.Components = s.components(h.Name)
	if mayHaveRun := node.Kubelet != "" || err != nil && !errors.Is(err, cluster.ErrNoCluster); mayHaveRun && out.isNew() {
		for i := range out.Components { // the machine has lost what it had
			out.Components[i].Unstarted = false
		}
	}
	out.Certificates = s.certificates(h.Name)
	return out
}

// components are what a host should run, as it runs it.
func (s *Session) components(hostname string) []Component {
	snap := s.state.Probes[hostname]
	byName := map[string]Component{}
	for _, r := range s.wanted.Resources {
		switch r := r.(type) {
		case resource.Unit:
			if r.Host != hostname {
				continue
			}
			name := strings.TrimSuffix(r.Name, ".service")
			c := byName[name]
			unit, told := snap.Units[r.Name]
			c.Name, c.Unit, c.State, c.Unstarted = name, r.Name, unit.Active, r.NeverStarted(snap)
			switch {
			case !told:
				c.State = "unknown"
			case unit.Load == "not-found":
				c.State = "absent"
			}
			byName[name] = c
		case resource.Artifact:
			if r.Host != hostname {
				continue
			}
			c := byName[r.Component]
			c.Name, c.Version = r.Component, snap.Files[path.Join(resource.OptDir, r.Component, "current")].Link
			byName[r.Component] = c
		}
	}
	out := make([]Component, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, byName[name])
	}
	return out
}

// certificates are a host's leaves, soonest first. Those the kubelet makes for
// itself are not among them: it renews them, and they are in one file with their
// keys, which nobody reads.
func (s *Session) certificates(hostname string) []Expiry {
	out := []Expiry{}
	for _, r := range s.wanted.Resources {
		c, ok := r.(resource.Certificate)
		if !ok || c.Host != hostname {
			continue
		}
		if _, there := s.state.Probes[hostname].Files[c.Cert.Cert.Path]; !there {
			out = append(out, Expiry{Name: c.Cert.Name, Why: "absent"})
			continue
		}
		desc, err := pki.Describe([]byte(s.state.Probes[hostname].Texts[c.Cert.Cert.Path]))
		if err != nil {
			out = append(out, Expiry{Name: c.Cert.Name, Why: "unreadable"})
			continue
		}
		out = append(out, s.expiry(c.Cert.Name, desc))
	}
	slices.SortStableFunc(out, func(a, b Expiry) int { return a.NotAfter.Compare(b.NotAfter) })
	return out
}

func (s *Session) expiry(name string, d pki.Description) Expiry {
	return Expiry{Name: name, NotAfter: d.NotAfter.UTC(), DaysLeft: int(d.NotAfter.Sub(s.options.Now()) / (24 * time.Hour))}
}

func (s *Session) authorities() []Expiry {
	out := []Expiry{}
	if s.state.CAHolder == "" {
		return out
	}
	for _, ca := range pki.CAs() {
		desc := s.access.Bundle.Authority(ca.Name).Describe()
		e := s.expiry(string(ca.Name), desc)
		for _, p := range pki.Lifetime(desc, s.options.Now()) {
			e.Why = p.Summary
		}
		out = append(out, e)
	}
	return out
}

func (s *Session) etcdStatus(ctx context.Context) EtcdStatus {
	out := EtcdStatus{Members: []EtcdMember{}}
	status, err := s.askEtcd(ctx)
	if err != nil {
		out.Text = err.Error()
		return out
	}
	out.Health = Health{OK: true, Text: "healthy"}
	if err := status.Err(); err != nil {
		out.Health = Health{Text: err.Error()}
	}
	out.Quorum = status.Quorum().String()
	for _, m := range status.Members {
		if m.Leader {
			out.Leader = m.String()
		}
		out.Members = append(out.Members, EtcdMember{Name: m.String(), Version: m.Version, Learner: m.Learner, DBBytes: m.DBSize, Trouble: m.Trouble()})
	}
	return out
}

// anyway is a way to a cluster that exists even where its API did not answer: etcd
// may, and why the API does not is worth telling.
func (s *Session) anyway() (access *cluster.Client, done func()) {
	if s.state.Phase != identity.Existing || s.access.Exists() {
		return s.access, func() {}
	}
	access = s.way(s.access.Bundle)
	access.Open()
	return access, access.Close
}

func (s *Session) askEtcd(ctx context.Context) (etcd.Status, error) {
	if s.state.Phase == "" {
		return etcd.Status{}, errNoKeys
	}
	access, done := s.anyway()
	defer done()
	return access.EtcdStatus(ctx)
}

func (s *Session) differences(ctx context.Context) Differences {
	out := Differences{Pending: []Pending{}}
	if s.unplanned != nil {
		out.Why = s.unplanned.Error()
		return out
	}
	p, err := s.compare(ctx)
	if err != nil {
		out.Why = err.Error()
		return out
	}
	refused := func(c plan.Change) bool { return isRefused(s.Refusals, c.ID.Host()) }
	p.Changes = slices.DeleteFunc(p.Changes, refused)
	out.Things = len(p.Changes)
	for _, c := range p.Pending() {
		if c.Before.IsUnknown() && s.state.CAHolder != "" {
			out.Unseen++
			continue
		}
		out.Pending = append(out.Pending, Pending{c.ID, c.Action, c.Reason})
	}
	return out
}
