package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Operation implements `drover upgrade`: it makes the next upgrade on the way to the inventory's versions, and also
// applies the rest of the inventory.
type Operation struct {
	// Back returns to earlier versions. Via are releases of Kubernetes for the minor versions on the way.
	Back bool
	Via  []string
	// All goes on with the next minor version, if several differ.
	All bool
	// MaxUnavailable is how many hosts are in a wave: a number, or a percentage of all hosts. The default is 10%.
	MaxUnavailable intstr.IntOrString
	// Drain says how nodes are drained for a minor version of Kubernetes or containerd. With NoDrain they are not.
	Drain   operation.DrainOptions
	NoDrain bool
	// OnlyTrial asks the new programs which settings they take, and changes nothing else. SkipTrial does not ask them.
	OnlyTrial, SkipTrial bool
}

func (o Operation) request() versions.Request { return versions.Request{Back: o.Back, Via: o.Via} }

// Select returns the hosts that the operation reads and may change: all of them. The probes list the snapshots of etcd.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s, request := observed.Whole(c), o.request()
	s.Versions, s.ReadOnMasters = &request, snapshot.Scope()
	return s
}

// planner holds what an upgrade has read.
type planner struct {
	Operation
	pods     observed.Pods // these two are read only if nodes may be drained
	services lbservices.Found
}

// Observe refuses if a master is left out. It lists the pods and their Services, unless no node is drained.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	if err := s.RequireMasters(); err != nil {
		return nil, err
	}
	if o.NoDrain || o.OnlyTrial {
		return planner{Operation: o}, nil
	}
	return planner{o, r.Pods(ctx), r.Services(ctx)}, nil
}

// upgrading builds the proposal of an upgrade.
type upgrading struct {
	planner
	in    operation.Input
	step  versions.Step
	minor versions.Move   // of step; its Component is empty if only patch releases change
	last  versions.Record // of the upgrade before, or of this one if an earlier run has begun it
	p     *operation.Proposal
	// earlier maps each resource to those that it must wait for.
	earlier map[plan.ID][]plan.ID
}

// Plan returns the inventory's desired state, with dependencies that order it as a rolling upgrade.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	u := &upgrading{planner: o, in: in, last: versions.RecordOf(in.Cluster, in.Observed.Probes), p: &operation.Proposal{}, earlier: map[plan.ID][]plan.ID{}}
	u.step, _ = versions.NextStep(in.Desired.Declared, in.Observed.Upgradable(), o.request()) // its problems have stopped the command
	u.minor, u.in.Desired.Held = u.step.Minor(), u.step.Held
	if err := u.checkPreconditions(); err != nil {
		return nil, err
	}
	if o.OnlyTrial {
		return u.p, u.onlyTrial()
	}
	u.explain()
	if err := u.render(); err != nil {
		return nil, err
	}
	if err := u.inOrder(); err != nil {
		return nil, err
	}
	return u.p, nil
}

// render sets the wanted resources. No program may be of a later minor version than the API servers, so on the way back
// those get a plan of their own, after all others.
func (u *upgrading) render() (err error) {
	u.p.Continues = u.All && len(u.step.Later) > 0
	kubernetes := u.minor.Component == versions.Kubernetes
	if kubernetes {
		if err := u.checkKubelets(); err != nil {
			return err
		}
	}
	if kubernetes && u.Back && u.othersRunNewer() {
		u.in.Desired.Held, u.p.Continues = append(u.in.Desired.Held, versions.APIServer), true
		u.p.Notes = append(u.p.Notes, "the API servers go back last, with a second plan that follows this one")
	}
	if u.p.Wanted, err = u.in.Desired.All(); err != nil {
		return err
	}
	return u.filesWithPrograms()
}

// othersRunNewer reports whether a program other than the API server has yet to run its earlier minor version on some host.
func (u *upgrading) othersRunNewer() bool {
	for _, probe := range u.in.Observed.Upgradable() {
		for _, program := range versions.Programs(versions.Kubernetes) {
			has, _ := versions.Installed(probe, program)
			if program != versions.APIServer && has != "" && (!versions.IsPatch(has, u.minor.To) || versions.Untried(probe, program)) {
				return true
			}
		}
	}
	return false
}

// checkKubelets refuses API servers that do not work with the kubelet of a node that this run leaves out.
func (u *upgrading) checkKubelets() error {
	probes := u.in.Observed.Upgradable()
	for _, n := range u.in.Observed.API.Nodes {
		_, reached := probes[n.Name]
		if has := strings.TrimPrefix(n.Kubelet, "v"); !reached && has != "" && !versions.WorksWith(has, u.minor.To) {
			fix := fmt.Sprintf("make it reachable, or `drover node remove %s --unreachable`", n.Name)
			if why := u.in.Observed.LeftOut(n.Name); why != nil {
				fix = why.Fix
			}
			return diag.WithFix(fmt.Errorf("%s is left out, and its kubelet %s does not work with API servers of %s", n.Name, has, u.minor.To), fix)
		}
	}
	return nil
}

// filesWithPrograms has the files of a unit written right after its program is switched, and written back with it. Its
// flags are rendered for one minor version, and the other may not start with them.
func (u *upgrading) filesWithPrograms() error {
	if !slices.ContainsFunc(slices.Concat(u.step.Moves, u.last.Moves), versions.Move.Minor) {
		return nil
	}
	kept, probes := u.in.Desired, u.in.Observed.Probes
	kept.Upgrade = false
	kept.Installed = func(host, program string) (version, digest string) {
		version, digest = u.in.Desired.Installed(host, program)
		return cmp.Or(versions.Previous(probes[host], program), version), digest
	}
	before, err := kept.All()
	if err != nil {
		return err
	}
	former, wanted := before.ByID(), u.p.Wanted.ByID()
	for i, r := range u.p.Wanted.Resources {
		unit, ok := r.(resource.Unit)
		if !ok {
			continue
		}
		name := strings.TrimSuffix(unit.Name, ".service")
		program := resource.ArtifactID(unit.Host, name)
		if a, _ := wanted[program].(resource.Artifact); !a.Staged && !versions.Untried(probes[unit.Host], name) {
			continue
		}
		for _, id := range u.p.Wanted.Items[i].Triggers {
			file, ok := wanted[id].(resource.File)
			if !ok {
				continue
			}
			u.earlier[id] = append(u.earlier[id], program)
			if was, ok := former[id].(resource.File); ok && !bytes.Equal(was.Content, file.Content) {
				unit.FormerFiles = append(unit.FormerFiles, host.File{Path: was.Path, Content: was.Content, FileMeta: host.FileMeta{Mode: was.Mode, Owner: was.Owner}})
			}
		}
		u.p.Wanted.Resources[i] = unit
	}
	return nil
}

// checkPreconditions refuses an upgrade that could stop the cluster or could not finish.
func (u *upgrading) checkPreconditions() error {
	in := u.in
	if err := in.Observed.RequireCluster(); err != nil {
		return err
	}
	for _, h := range in.Cluster.Hosts() {
		switch unreachable := in.Unreachable[h.Name] != nil; {
		case unreachable && h.Role == inventory.RoleMaster:
			return diag.WithFix(fmt.Errorf("nothing is upgraded while the master %s cannot be reached", h.Name),
				fmt.Sprintf("bring it back; if it is gone for good, `drover node replace %s`", h.Name))
		// The host lacks this cluster's membership file, or the API lists no Node for it.
		case !unreachable && !versions.IsMember(in.Cluster, in.Observed.Probes[h.Name]), in.Observed.API.NodesErr == nil && in.Observed.Node(h.Name).Name == "":
			return fmt.Errorf("%s is not part of the cluster yet: run `drover apply` first, then upgrade", h.Name)
		}
	}
	if u.interrupted() {
		return nil // skip the etcd check: that master is repaired before any other etcd member is stopped
	}
	// A member that was switched back after its data had taken the new format only runs again with the new version.
	if begun := (versions.Step{Moves: u.last.Moves}).Minor(); u.minor.Component == versions.Etcd && begun.Component == versions.Etcd && u.etcdIsDown() {
		return nil
	}
	// Each etcd member is stopped in turn, so the quorum must survive without any one of them. Disputed is set if
	// no quorum has confirmed the member list.
	err := in.Observed.Etcd.Disputed
	for _, m := range in.Cluster.KubeMasters {
		if err == nil {
			err = in.Observed.Etcd.Status.CanStop(m.Name)
		}
	}
	if err != nil {
		return diag.WithFix(fmt.Errorf("nothing is upgraded while etcd cannot do without one of its members: %w", err),
			"`drover status` shows what is wrong, and `drover apply` starts what has stopped")
	}
	return nil
}

// interrupted reports whether an earlier run has switched a program on a master, and has not seen it run.
func (u *upgrading) interrupted() bool {
	return slices.ContainsFunc(u.in.Cluster.KubeMasters, func(m inventory.Host) bool {
		return versions.Interrupted(u.in.Cluster, u.in.Observed.Probes[m.Name])
	})
}

// etcdIsDown reports whether etcd does not run on a master that this upgrade gives another minor version of it.
func (u *upgrading) etcdIsDown() bool {
	return slices.ContainsFunc(u.in.Cluster.KubeMasters, func(m inventory.Host) bool {
		probe := u.in.Observed.Probes[m.Name]
		has, _ := versions.Installed(probe, "etcd")
		return probe.Units[manifests.EtcdUnit].Active != "active" && !versions.IsPatch(has, u.minor.To)
	})
}
