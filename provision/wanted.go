package provision

import (
	"context"
	"errors"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/reset"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/internal/versions"
)

// rendering builds the desired resources from the inventory for one plan. They are needed twice: before the
// hosts are probed (their state is read over SSH), to know which paths to read, and afterwards, for the plan
// itself. The first result is reused if the probes found nothing that changes it.
type rendering struct {
	assess.Result // before the probes, only Cluster and Scope are set and State is empty
	client        *Client
	bundle        *trust.Bundle // new CAs and keys; replaced by the cluster's own if it exists
	rendered      desired.Renderings
	wanted        resource.Set // the first result
	err           error        // why wanted lacks releases and API objects
}

func newRendering(c *Client, scope observed.Scope) (*rendering, error) {
	bundle, err := trust.Generate(c.options.Now())
	return &rendering{Result: assess.Result{Cluster: c.cluster, Scope: scope, State: &observed.State{}}, client: c, bundle: bundle}, err
}

// beforeProbes renders the desired resources from the inventory alone. They determine what the probes read.
func (w *rendering) beforeProbes(ctx context.Context) resource.Set {
	if !w.Scope.Changes() {
		return resource.Set{}
	}
	if w.wanted, w.err = w.assumed(ctx); w.err != nil {
		w.wanted = w.assumedOfHosts() // not fatal yet: afterProbes retries if the cluster runs other versions
	}
	return w.wanted
}

// afterProbes renders again if the cluster has other versions than assumed. It returns why rendering failed.
func (w *rendering) afterProbes(ctx context.Context, found assess.Result) error {
	// found.Cluster is a modified copy of the inventory if the running versions differ, so the pointers are
	// compared.
	otherVersions := found.Cluster != w.Cluster
	w.Result, w.wanted.Known = found, found.State.API.Objects
	if otherVersions {
		w.rendered = desired.Renderings{}
		w.beforeProbes(ctx)
	}
	return w.err
}

// final returns the renderer from which the operation gets its desired resources, using the results of the probes.
func (w *rendering) final(ctx context.Context, found assess.Result) (desired.Renderer, error) {
	w.Result = found
	return w.renderer(ctx, found.Unreachable)
}

// assumed renders the resources as far as they are known before the probes.
func (w *rendering) assumed(ctx context.Context) (resource.Set, error) {
	r, err := w.renderer(ctx, nil)
	if err != nil {
		return resource.Set{}, err
	}
	// Targets are the hosts to reconcile with the inventory. A pure removal has none.
	if len(w.Scope.Targets) > 0 {
		return r.All()
	}
	lists, probed := r.Inputs, w.Scope.Names() // a removal changes only the load balancers and peerings
	lists.Unreachable = func(name string) bool { return !probed[name] }
	rs, err := desired.Balancers(lists)
	return resource.Set{}.With(rs...).With(desired.Peerings(r.Inputs)...), err
}

// assumedOfHosts is the fallback if assumed fails. It renders only the hosts' resources, which need neither the
// digests of releases nor Calico's manifest.
func (w *rendering) assumedOfHosts() resource.Set {
	rs, _ := desired.Hosts(w.inputs(nil)) // the full rendering reports errors
	return resource.Set{}.With(rs...)
}

// renderer returns a renderer for the hosts that may change and for the cluster-wide resources. away holds the
// unreachable hosts, and is nil before the probes.
func (w *rendering) renderer(ctx context.Context, away map[string]error) (r desired.Renderer, err error) {
	r.Inputs = w.inputs(away)
	// The command covers only some hosts. The others are treated as unreachable, so they get no resources.
	if w.Scope.Partial(w.Cluster) {
		r.Only = func(name string) bool { return w.Scope.Targets[name] }
		r.Unreachable = func(name string) bool {
			_, known := w.Cluster.Host(name) // not a BIG-IP or the cluster
			return away[name] != nil || known && !w.Scope.Targets[name]
		}
	}
	if len(w.Scope.Targets) == 0 {
		r.Lock = w.locked()
		return r, nil
	}
	r.Lock, r.CalicoManifest, err = w.artifacts(ctx)
	// Reuse the first rendering if it is still valid. That needs a complete lock file (the pinned digests of
	// releases), because missing digests are taken from the hosts.
	if away != nil && w.isAsAssumed() && r.Lock.Check(artifact.All(w.Cluster)) == nil {
		r.Before = &w.wanted
	}
	return r, err
}

// isAsAssumed reports whether the first rendering is still valid. That requires a run on all hosts with none
// unreachable, no master joining, no machine leaving or replaced, no members missing from the inventory (Kept), no
// kubelet reservations, and the same versions on all hosts, for which the flags are written. It is always false for an upgrade, whose systemd units
// must be rendered with rollback enabled even if an interrupted run has already switched every program.
func (w *rendering) isAsAssumed() bool {
	if none, _ := w.withoutController(); len(none) > 0 { // the first rendering has a controller on each master
		return false
	}
	if len(w.reinstalled()) > 0 {
		return false
	}
	if w.State.Etcd.Recovery.Latest.Number > 0 || len(w.bundle.Rotations()) > 0 { // the first rendering knows of neither
		return false
	}
	return w.Scope.Upgrade == nil && len(w.Unreachable)+len(w.Joining)+len(w.Scope.Leaving)+len(w.Scope.Replaced) == 0 && w.Kept.Empty() &&
		!w.Scope.Partial(w.Cluster) && !w.Cluster.Capacity.Reserves() && !versions.Mixed(w.Cluster, w.State.Probes) &&
		versions.IsPatch(w.Cluster.Kubernetes, w.client.cluster.Kubernetes) && versions.IsPatch(w.Cluster.Etcd.Version, w.client.cluster.Etcd.Version)
}

// inputs returns the inputs of package desired.
func (w *rendering) inputs(away map[string]error) desired.Inputs {
	recovery := w.State.Etcd.Recovery
	in := desired.Inputs{
		Cluster: w.Scope.Remaining(w.Cluster), Bundle: w.bundle, Kept: w.Kept,
		Joins:       desired.Joins{Joining: w.Joining, StaleLearners: w.StaleLearners, Recovery: recovery.Latest, Returned: recovery.Returned},
		Now:         w.client.options.Now,
		NewCluster:  func() bool { return w.State.Phase != identity.Existing },
		Unreachable: func(name string) bool { return away[name] != nil }, Rendered: &w.rendered,
		Releases: desired.Releases{Verify: w.client.options.Verify, Controller: w.client.options.Controller},
		Run:      w.client.runID,
	}
	if away != nil { // after the probes
		in.Machine = func(name string) (int, int64) { return w.State.Probes[name].CPUs, w.State.Probes[name].Memory }
		in.Installed, in.Upgrade, in.Declared = w.installed, w.Scope.Upgrade != nil, w.client.cluster
		in.Reinstalled = w.reinstalled()
		in.Interrupted = func(name string) bool { return versions.Interrupted(w.Cluster, w.State.Probes[name]) }
	}
	return in
}

// reinstalled returns the workers that have a Node of an earlier installation, and an empty machine.
func (w *rendering) reinstalled() (names []string) {
	for _, node := range w.State.API.Nodes {
		if snap, probed := w.State.Probes[node.Name]; probed && !node.Master && !identity.HasNote(snap) && identity.PreviousNode(snap, node).Exists() {
			names = append(names, node.Name)
		}
	}
	return names
}

// installed returns the version of a program that a member of the cluster has, and the digest of its release.
func (w *rendering) installed(name, program string) (version, digest string) {
	if host := w.State.Probes[name]; versions.IsMember(w.Cluster, host) {
		return versions.Installed(host, program)
	}
	return "", ""
}

// artifacts returns the lock file, which pins the digest of each release, and Calico's manifest, which is the
// only download needed for rendering.
func (w *rendering) artifacts(ctx context.Context) (artifact.Lock, []byte, error) {
	lock, err := artifact.ReadLock(w.Cluster.Artifacts.Lock)
	if err != nil {
		return lock, nil, err
	}
	if err = lock.Check(artifact.All(w.Cluster)); err != nil {
		err = lock.Check(w.installs())
	}
	if err != nil {
		if missing := (*artifact.MissingError)(nil); errors.As(err, &missing) {
			missing.Unwritten = w.Cluster != w.client.cluster // some versions are the cluster's, not the inventory's
		}
		return lock, nil, err
	}
	manifest, had := w.client.calico[w.Cluster.Calico.Version]
	if !had {
		if manifest, err = fetcher(w.Cluster, w.client.options.Cache).Small(ctx, artifact.CalicoManifest(w.Cluster), lock); err == nil {
			w.client.calico[w.Cluster.Calico.Version] = manifest
		}
	}
	return lock, manifest, err
}

// installs returns the releases that hosts may have to install. A program that all hosts already have needs no
// digest: while an upgrade is pending, the lock file may list only the new versions.
func (w *rendering) installs() []artifact.Release {
	masters := artifact.MasterReleases(w.Cluster)
	return slices.DeleteFunc(artifact.All(w.Cluster), func(r artifact.Release) bool {
		hosts := w.Cluster.Hosts()
		if slices.Contains(masters, r) {
			hosts = w.Cluster.KubeMasters
		}
		return !slices.ContainsFunc(hosts, func(h inventory.Host) bool {
			has, digest := w.installed(h.Name, r.Component)
			return w.Unreachable[h.Name] == nil && (has == "" || digest == "" || w.Scope.Upgrade != nil && has != r.Version) // otherwise nothing is installed there
		})
	})
}

// locked returns the lock file, or an empty one if it is incomplete. Removing nodes needs no digests.
func (w *rendering) locked() artifact.Lock {
	lock, err := artifact.ReadLock(w.Cluster.Artifacts.Lock)
	if err == nil {
		err = lock.Check(artifact.All(w.Cluster))
	}
	if err != nil {
		return artifact.Lock{}
	}
	return lock
}

// resets returns what drover may have installed on a host, by its name. It is nil unless hosts are reset.
func (w *rendering) resets() (func(name string) reset.Host, error) {
	if len(w.Scope.Reset) == 0 {
		return nil, nil
	}
	all, err := desired.Installed(desired.Inputs{Cluster: w.Cluster, Bundle: w.bundle, Now: w.client.options.Now, Unreachable: func(string) bool { return false }})
	if err != nil {
		return nil, err
	}
	return func(name string) reset.Host {
		h := reset.Of(name, all, w.Cluster)
		h.WithBackups = w.Scope.WithBackups
		return h
	}, nil
}
