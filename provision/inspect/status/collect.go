package status

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/health"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// This file collects the data for `drover status`. Most of it comes from the probes: the state that was already
// read from each host over SSH.

// Observation is what a status is computed from. provision.Client.Inspect returns one.
type Observation struct {
	assess.Result
	// Source reads details that the probes do not include.
	Source observed.Source
	// Wanted holds the resources that the inventory describes. Compare returns how the cluster differs from
	// them.
	Wanted  resource.Set
	Compare func(context.Context) (plan.Plan, error)
}

// Status reports the health of hosts, etcd, the API and BGP. What cannot be read is reported as unknown.
func (o *Observation) Status(ctx context.Context) Status {
	out := Status{
		SchemaVersion: 1, Cluster: o.Cluster.Name, Standing: cmp.Or(string(o.State.Phase), "unknown"),
		Refusals: refusals(o.Refusals), Strangers: []string{},
	}
	nodes, err := o.nodeStates()
	out.API = Health{OK: err == nil, Text: "ready"}
	if err != nil {
		out.API.Text = err.Error()
	}
	var network map[string]string
	var broken []link
	var networkErr, linksErr error
	var unserved, refused problems
	var asked sync.WaitGroup // runs in parallel with the queries below
	if err == nil {
		asked.Go(func() { network, networkErr = o.networkTrouble(ctx) })
		asked.Go(func() { refused = o.writeProblems(ctx) })
		asked.Go(func() { unserved = o.unservedProblems(ctx) })
	}
	asked.Go(func() {
		broken, linksErr = o.brokenLinks(ctx)
		out.rules = o.blockingRules(ctx, broken)
	})
	asked.Go(func() { out.Inventory = o.differences(ctx) })
	asked.Go(func() { out.BGP = o.BGP(ctx) })
	for _, h := range o.Cluster.Hosts() {
		out.Hosts = append(out.Hosts, o.hostStatus(h, nodes, err))
		delete(nodes, h.Name) // the Nodes that remain are not in the inventory
	}
	o.diagnoseUnits(ctx, out.Hosts)
	out.Strangers = append(out.Strangers, slices.Sorted(maps.Keys(nodes))...)
	out.Authorities = o.authorities()
	out.Etcd = o.etcdStatus(ctx)
	asked.Wait()
	requests := map[string]int{}
	for _, w := range assess.WaitingKubelets(o.State, o.Source.Now()) {
		requests[w.Node] += w.Requests
	}
	for i, h := range out.Hosts {
		out.Hosts[i].Node.CertificateRequests = requests[h.Name]
		out.Hosts[i].Network = network[h.Name]
	}
	out.noteLinks(broken)
	unknown, unasked := o.unseen(out)
	unknown.unknown("whether calico-node is ready", networkErr)
	unknown.unknown("whether all hosts reach the masters", linksErr)
	if out.API.OK {
		unknown = append(unknown, notePressures(ctx, o.State.API.Snapshot, out.Hosts)...)
	}
	out.running, out.Unasked = slices.Concat(refused, o.runningProblems(), unserved, o.markHeld(ctx, out.Hosts), unknown), unasked
	out.Problems = append(o.copyProblems(), out.findProblems()...).lines()
	return out
}

// diagnoseUnits finds out why units are not active. It checks only the first few, as one cause may stop many.
func (o *Observation) diagnoseUnits(ctx context.Context, hosts []HostStatus) {
	const most = 3
	ctx, cancel := wait.WithTimeout(ctx, diagnostics.Limit)
	defer cancel()
	asked := 0
	for _, h := range hosts {
		for i, c := range h.Components {
			if o.Source.Fleet.Connected(h.Name) && !c.Up() && !c.Unstarted && c.State != "absent" && asked < most {
				asked++
				h.Components[i].Why = diagnostics.Unit(ctx, o.Source.Fleet.Reader(h.Name), c.Unit)
			}
		}
	}
}

// nodeStates returns the cluster's Nodes by name, or why they are unknown.
func (o *Observation) nodeStates() (map[string]kube.NodeState, error) {
	switch api := o.State.API; {
	case o.State.Phase == "":
		return nil, assess.ErrNoKeys
	case o.State.Phase != identity.Existing:
		return nil, cluster.ErrNoCluster
	case api.Err != nil || api.NodesErr != nil:
		return nil, cmp.Or(api.Err, api.NodesErr)
	}
	out := map[string]kube.NodeState{}
	for _, n := range o.State.API.Nodes {
		out[n.Name] = n
	}
	return out, nil
}

// hostStatus returns the status of one host. nodes and err are the results of nodeStates.
func (o *Observation) hostStatus(h inventory.Host, nodes map[string]kube.NodeState, err error) HostStatus {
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
	if why := o.Unreachable[h.Name]; why != nil {
		out.Unreachable = strings.TrimPrefix(why.Error(), h.Name+": ")
		out.Slow = host.Slow(why)
		if left := o.State.LeftOut(h.Name); left != nil {
			out.Unreachable, out.copied = left.Why, true
		}
		return out
	}
	out.Components = o.components(h.Name)
	// A host without a record of a kubelet start looks new. But if its Node reports a kubelet, or the API cannot be
	// asked, it may have been wiped instead. Its missing components are then reported as problems.
	if mayHaveRun := node.Kubelet != "" || err != nil && !errors.Is(err, cluster.ErrNoCluster); mayHaveRun && out.isNew() {
		for i := range out.Components { // the machine was wiped, and is not new
			out.Components[i].Unstarted = false
		}
	}
	if !out.isNew() { // a new host gets the whole preflight
		o.checkMachine(h, &out)
	}
	out.Certificates = append(o.certificates(h.Name), o.kubeletCertificates(h.Name)...)
	slices.SortStableFunc(out.Certificates, func(a, b Expiry) int { return a.NotAfter.Compare(b.NotAfter) })
	return out
}

// components returns the state of the programs that a host should run.
func (o *Observation) components(hostname string) []Component {
	snap := o.State.Probes[hostname]
	byName := map[string]Component{}
	for _, r := range o.Wanted.Resources {
		switch r := r.(type) {
		case resource.Unit:
			if r.Host != hostname {
				continue
			}
			name := strings.TrimSuffix(r.Name, ".service")
			c := byName[name]
			unit, reported := snap.Units[r.Name]
			c.Name, c.Unit, c.State, c.Unstarted = name, r.Name, unit.Active, r.NeverStarted(snap)
			switch {
			case !reported:
				c.State = "unknown"
			case unit.Load == "not-found":
				c.State = "absent"
			}
			if a := snap.Running.Answers[r.Name]; a.Verdict == health.Silent || a.Verdict == health.Unhealthy {
				c.Trouble, c.Silent = a.Text, a.Verdict == health.Silent
			}
			byName[name] = c
		case resource.Artifact:
			if r.Host != hostname {
				continue
			}
			c := byName[r.Component]
			c.Name, c.Version = r.Component, snap.Files[path.Join(resource.OptDir, r.Component, "current")].Link
			byName[r.Component] = c
		case resource.Program:
			if r.Host != hostname {
				continue
			}
			c := byName[r.Name]
			c.Name, c.Version = r.Name, snap.Files[path.Join(resource.OptDir, r.Name, "current")].Link
			byName[r.Name] = c
		}
	}
	out := make([]Component, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		c := byName[name]
		if snap.Running.Programs[c.Unit] != "" { // the installed version is not the one that runs
			c.Version = "unknown"
		}
		out = append(out, c)
	}
	return out
}

// authorities returns the expiry of the cluster's CAs. It is empty if no master was found that holds them.
func (o *Observation) authorities() []Expiry {
	out := []Expiry{}
	if o.State.CAHolder == "" {
		return out
	}
	for _, ca := range pki.CAs() {
		desc := o.State.Access.Bundle.Authority(ca.Name).Describe()
		e := o.expiry(string(ca.Name), desc)
		for _, p := range pki.Lifetime(desc, o.Source.Now()) {
			e.Why = p.Summary
		}
		out = append(out, e)
	}
	return out
}

func (o *Observation) etcdStatus(ctx context.Context) EtcdStatus {
	out := EtcdStatus{Members: []EtcdMember{}}
	now := o.Source.Now()
	if s := o.NewestSnapshot(now); s != nil {
		out.Snapshot = &EtcdSnapshot{s.Host, s.Path, s.Taken, int64(now.Sub(s.Taken).Seconds())}
	}
	status, err := o.askEtcd(ctx)
	if err != nil {
		out.Text, out.data = err.Error(), o.etcdDataProblems(etcd.Agreement{})
		return out
	}
	agreement := o.compareEtcd(ctx, status)
	out.Agreement, out.data = agreement.String(), o.etcdDataProblems(agreement)
	out.Health = Health{OK: true, Text: "healthy"}
	if err := status.Err(); err != nil {
		out.Health = Health{Text: err.Error()}
	} else if agreement.Differs() {
		out.Health = Health{Text: membersDiffer}
	}
	out.Quorum, out.noQuorum = status.Quorum().String(), !status.Quorum().Has()
	out.quota = o.etcdQuota(ctx, status)
	for _, m := range status.Members {
		if m.Leader {
			out.Leader = m.String()
		}
		out.Members = append(out.Members, EtcdMember{
			Name: m.String(), Version: m.Version, Learner: m.Learner, Trouble: m.Trouble(), silent: m.Err != nil,
			DBBytes: m.DBSize, InUseBytes: m.DBInUse, QuotaBytes: m.DBQuota,
		})
		out.alarmed = out.alarmed || len(m.Alarms) > 0
	}
	return out
}

// connectAnyAPIServer returns an open client for an existing cluster even if its API did not answer, because
// etcd may still be reachable.
func (o *Observation) connectAnyAPIServer() (access *cluster.Client, done func()) {
	if o.State.Phase != identity.Existing || o.State.Access.Exists() {
		return o.State.Access, func() {}
	}
	access = o.Source.Access(o.State.Access.Bundle, o.Cluster.KubeMasters)
	access.Open()
	return access, access.Close
}

func (o *Observation) askEtcd(ctx context.Context) (etcd.Status, error) {
	if o.State.Phase == "" {
		return etcd.Status{}, assess.ErrNoKeys
	}
	access, done := o.connectAnyAPIServer()
	defer done()
	return access.EtcdStatus(ctx)
}

// differences returns what `drover apply` would change. It leaves out the hosts that drover refuses to change.
func (o *Observation) differences(ctx context.Context) Differences {
	out := Differences{Pending: []Pending{}}
	if o.CannotPlan != nil {
		out.Why = o.CannotPlan.Error()
		return out
	}
	p, err := o.Compare(ctx)
	if err != nil {
		out.Why = err.Error()
		return out
	}
	refused := func(c plan.Change) bool { return o.Refusals.Concern(c.ID.Host()) }
	p.Changes = slices.DeleteFunc(p.Changes, refused)
	out.Things, out.failing = len(p.Changes), o.FailingFixes(p)
	for _, c := range p.Pending() {
		// The cluster has CAs, so a resource that cannot be observed may exist already. Do not report it as a
		// change.
		if c.Before.IsUnknown() && o.State.CAHolder != "" {
			out.Unseen++
			continue
		}
		out.Pending = append(out.Pending, Pending{c.ID, c.Action, c.Reason})
	}
	return out
}
