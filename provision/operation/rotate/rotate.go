package rotate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Kind says which keys are rotated.
type Kind = trust.Kind

// Kinds returns all kinds.
func Kinds() []Kind { return trust.Kinds() }

// Operation is one stage of `drover certs rotate`. The caller repeats it while Advances says so.
type Operation struct {
	Kind Kind
	// Continues means that an earlier plan of the same command was carried out. No new rotation begins then.
	Continues bool
	// Time is the time of the plan.
	Time time.Time
	// NoWait ends what the old key has signed or written at once.
	NoWait bool
	// SkipUnreachable goes on without the nodes that cannot be reached, or that the inventory lacks.
	SkipUnreachable bool
	// SkipPods leaves the restart of the pods to the operator. Force also evicts those without a controller, and DeleteEmptyDir those with such a volume.
	SkipPods, Force, DeleteEmptyDir bool
	// Timeout limits the restart of all pods, and the rewriting of all Secrets.
	Timeout time.Duration
}

// Select returns all hosts.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Whole(c)
	s.SkipUnreachable = true
	return s
}

// planner holds what a rotation has read.
type planner struct {
	Operation
	pods observed.Pods // not read for the encryption key, which no pod has
	// kubeconfigs are those that `drover kubeconfig` has issued. They are read only for the CAs.
	kubeconfigs    []access.Grant
	kubeconfigsErr error
}

// Observe refuses if a master is left out, or if etcd's members differ. It lists the pods and kubeconfigs that depend
// on the keys.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	if err := s.RequireMasters(); err != nil {
		return nil, err
	}
	if err := assess.MayReplaceKeys(r.Inventory(), s, r.Etcd(ctx).Agreement); err != nil {
		return nil, err
	}
	p := planner{Operation: o}
	if o.Kind != trust.Encryption {
		p.pods = r.Pods(ctx)
	}
	if o.Kind == trust.CA {
		p.kubeconfigs, p.kubeconfigsErr = kubeconfigs(ctx, r)
	}
	return p, nil
}

func kubeconfigs(ctx context.Context, r *observed.Reader) ([]access.Grant, error) {
	api, err := r.API(ctx)
	if err != nil {
		return nil, err
	}
	return access.List(ctx, api)
}

// Advances reports whether a plan records another stage, and whether that one ends the rotation.
func Advances(p plan.Plan) (advances, ends bool) {
	for _, c := range p.Pending() {
		if c.ID == stageID(c.ID.Host()) {
			return true, c.Want["stage"] == string(trust.Done)
		}
	}
	return false, false
}

// Plan returns the wanted state of the recorded stage, what has to be done before the next, and last the steps that
// record the next. It has none of those while the rotation waits.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	if err := o.checkMasters(in); err != nil {
		return nil, err
	}
	s := stage{planner: o, in: in, bundle: in.Observed.Access.Bundle, p: &operation.Proposal{Unreachable: map[string]error{}}}
	s.at = s.bundle.Rotations().Of(o.Kind)
	s.p.Heeds = []string{assess.RotationWarning(o.Kind, s.at)}
	if o.Kind == trust.CA {
		s.p.Checks = []operation.Check{operation.Capacity{}, operation.Preflight{Mends: []string{pki.CodeCAEnds}}}
	}
	if o.Continues && !s.at.UnderWay() {
		return s.p, nil
	}
	var err error
	if s.p.Wanted, err = in.Desired.All(); err != nil {
		return nil, err
	}
	if s.at.Stage == trust.Done && !s.recordedOnAll() {
		s.p.Warnings = append(s.p.Warnings, "this ends the rotation of "+o.Kind.Noun()+", and begins no other")
		return s.p, nil
	}
	s.last = s.holders()
	if !o.Continues {
		s.p.Warnings = append(s.p.Warnings, s.outline()...)
	}
	if err := s.planPods(s.checkNodes()); err != nil {
		return nil, err
	}
	if s.at.Stage == trust.Waiting && s.waits() {
		s.p.Warnings = append(s.p.Warnings, fmt.Sprintf("the rotation waits until %s: %s. Then run `drover certs rotate %s` again; with --now it goes on at once",
			listing.Minute(s.until(s.at.Since)), s.waitsFor(listing.Minute(s.at.Since)), o.Kind))
		return s.p, nil
	}
	s.planChecks()
	s.planAdvance()
	return s.p, nil
}

// checkMasters refuses unless all masters can be changed, and the cluster can be asked.
func (o planner) checkMasters(in operation.Input) error {
	if err := in.Observed.RequireCluster(); err != nil {
		return err
	}
	for _, m := range in.Cluster.KubeMasters {
		if in.Unreachable[m.Name] != nil {
			return fmt.Errorf("no key is rotated while the master %s cannot be reached: bring it back, or run `drover node remove %[1]s --unreachable`", m.Name)
		}
	}
	for _, m := range identity.Unlisted(in.Cluster, in.Observed.Members) {
		if m.Master {
			return fmt.Errorf("no key is rotated while the inventory lacks the master %s: add it again, or run `drover node remove %[1]s`", m.Name)
		}
	}
	if err := errors.Join(in.Observed.API.Err, in.Observed.API.NodesErr, o.kubeconfigsErr, in.Observed.Etcd.Err); err != nil {
		return diag.WithFix(fmt.Errorf("no key is rotated while the cluster cannot be asked: %w", err),
			"`drover apply` starts what has stopped, also during a rotation; then run this again")
	}
	return nil
}

// stage builds the proposal of one stage.
type stage struct {
	planner
	in     operation.Input
	bundle *trust.Bundle // has its keys once the plan is carried out
	at     trust.Progress
	p      *operation.Proposal
	last   []plan.ID // what the next step needs
}

// recordedOnAll reports whether the seals of all masters that have one show the current stage.
func (s *stage) recordedOnAll() bool {
	return !slices.ContainsFunc(s.in.Cluster.KubeMasters, func(m inventory.Host) bool {
		seal := s.in.Observed.Probes[m.Name].Texts[trust.Seal().Path]
		all, _ := trust.ParseRotations(seal) // a damaged seal shows none
		return seal != "" && all.Of(s.Kind).Stage != s.at.Stage
	})
}

// holders returns the files and services that hold the keys. A step must need each directly: a restart that is put
// off does not hold back others.
func (s *stage) holders() (ids []plan.ID) {
	masters := inventory.Names(s.in.Cluster.KubeMasters)
	for i, r := range s.p.Wanted.Resources {
		id := s.p.Wanted.Items[i].ID
		if s.Kind != trust.CA && !slices.Contains(masters, id.Host()) {
			continue
		}
		switch r.(type) {
		case resource.Shared, resource.Certificate, resource.Unit:
			ids = append(ids, id)
		case resource.Step:
			if id == desired.ReissueID(id.Host()) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// checkNodes refuses to leave nodes behind, unless that is asked for. It returns those that are left behind.
func (s *stage) checkNodes() (away []string) {
	for _, name := range slices.Sorted(maps.Keys(s.in.Unreachable)) {
		if _, isHost := s.in.Cluster.Host(name); isHost {
			away = append(away, name)
		}
	}
	for _, m := range identity.Unlisted(s.in.Cluster, s.in.Observed.Members) {
		away = append(away, m.Name)
	}
	if len(away) == 0 || s.Kind == trust.Encryption {
		return nil
	}
	text := fmt.Sprintf("these nodes cannot be reached or are not in the inventory: %s. Their pods are not restarted", listing.Short(away, 5))
	if s.Kind == trust.CA {
		text += ", and the nodes are cut off from the cluster until `drover apply` reaches them"
	}
	if s.SkipUnreachable {
		s.p.Warnings = append(s.p.Warnings, text)
	} else {
		s.p.Problems = append(s.p.Problems, diag.Problem{Summary: text, Override: "--skip-unreachable"})
	}
	return away
}

// planPods counts the pods that the rotation has yet to restart. In the stage that waits, it restarts them.
func (s *stage) planPods(away []string) error {
	if s.Kind == trust.Encryption || s.past(trust.Waiting) {
		return nil
	}
	if err := s.pods.Err; err != nil {
		return fmt.Errorf("read the cluster's pods: %w", err)
	}
	r := &kube.Restart{Drain: kube.Drain{Force: s.Force, DeleteEmptyDir: s.DeleteEmptyDir}, SkipNodes: away, SpareJobs: s.waits()}
	if s.at.Stage == trust.Waiting {
		r.MadeBy = s.at.Since
	}
	due := r.Due(s.pods.Load.Pods)
	if len(due) == 0 {
		return nil
	}
	var names []string
	for _, p := range due {
		names = append(names, p.Namespace+"/"+p.Name)
	}
	which := fmt.Sprintf("%d (%s). The annotation %s=true exempts a pod", len(due), listing.Short(names, 3), kube.KeepRunningAnnotation)
	switch {
	case s.SkipPods && s.at.Stage == trust.Waiting && !s.waits():
		return diag.WithFix(fmt.Errorf("the old key stays, because pods have to be restarted first: %s", which),
			"restart them, or run this without --skip-pods")
	case s.SkipPods:
		s.warnOnce("in the stage \"waiting\", restart the pods that mount a token or the CA: " + which)
		return nil
	}
	s.p.Problems = append(s.p.Problems, r.Problems(due)...)
	s.warnOnce("pods that mount a token or the CA are restarted, within their disruption budgets: " + which)
	if len(s.in.Cluster.ServingBigIPs()) > 0 {
		s.warnOnce("pods are not drained on the BIG-IPs first: as in a rolling update, one that stops at once loses its requests")
	}
	if s.at.Stage == trust.Waiting {
		s.restartPods(r, len(due))
	}
	return nil
}

// warnOnce adds a warning, unless an earlier plan of the same command has shown it.
func (s *stage) warnOnce(text string) {
	if !s.Continues {
		s.p.Warnings = append(s.p.Warnings, text)
	}
}

// outline says what the whole rotation does. A plan shows only one stage.
func (s *stage) outline() []string {
	begins := "this begins a rotation of " + s.Kind.Noun()
	if s.at.UnderWay() {
		begins = fmt.Sprintf("this continues the rotation of %s, which is in the stage %q since %s", s.Kind.Noun(), s.at.Stage, listing.Minute(s.at.Since))
	} else if s.at.Number > 0 {
		begins += "; the last one ended on " + listing.Minute(s.at.Since)
	}
	restarts := map[Kind]string{
		trust.Encryption:     "the API servers, one at a time",
		trust.ServiceAccount: "the API servers and controller managers, one at a time",
		trust.CA:             "the control plane, one master at a time, and all kubelets and kube-proxies",
	}[s.Kind]
	lines := []string{fmt.Sprintf("%s. Its stages follow without further questions, and three of them restart %s", begins, restarts)}
	if len(s.in.Cluster.KubeMasters) == 1 {
		lines[0] += "; with one master the API is down meanwhile"
	}
	switch {
	case s.past(trust.Waiting):
	case !s.waits():
		lines = append(lines, "the rotation now goes to its end, and "+s.waitsFor("it"))
	case s.at.Stage != trust.Waiting:
		lines = append(lines, fmt.Sprintf("the old key stays until about %s: %s", listing.Minute(s.until(s.Time)), s.waitsFor("this rotation")))
	}
	return lines
}
