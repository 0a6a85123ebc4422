package provision

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// reads returns what the probe of each host must read for the resources that will be rendered for it.
func (c *Client) reads(scope observed.Selection) (func(name string) probe.Scope, error) {
	node, nodeErr := desired.Reads(c.cluster, inventory.RoleNode, c.options.Verify)
	master, masterErr := desired.Reads(c.cluster, inventory.RoleMaster, c.options.Verify)
	balancer, masters := desired.BalancerReads(c.cluster), inventory.Names(c.cluster.KubeMasters)
	return func(name string) probe.Scope {
		switch {
		case scope.Leaves(name):
		case scope.Targets[name] && slices.Contains(masters, name):
			return master
		case scope.Targets[name]:
			return node
		case len(scope.Targets) == 0 && len(scope.Leaving) > 0: // a removal changes only the load balancers of the others
			return balancer
		}
		return probe.Scope{}
	}, cmp.Or(nodeErr, masterErr)
}

// rendering turns what was observed into the inputs from which package desired renders the inventory.
type rendering struct {
	assess.Result
	client  *Client
	members map[string]probe.Snapshot // the probes of the hosts that have joined the cluster
}

func (c *Client) rendering(found assess.Result) *rendering {
	members := maps.Clone(found.State.Probes)
	maps.DeleteFunc(members, func(_ string, probe probe.Snapshot) bool { return !versions.IsMember(found.Cluster, probe) })
	return &rendering{Result: found, client: c, members: members}
}

// complete returns the inputs for the hosts that may change and for the cluster-wide resources, with the lock file and
// Calico's manifest.
func (w *rendering) complete(ctx context.Context) (r desired.Inputs, err error) {
	r = w.inputs()
	// The command covers only some hosts. The others are treated as unreachable, so they get no resources.
	if w.Selection.Partial(w.Cluster) {
		r.Only = func(name string) bool { return w.Selection.Targets[name] }
		r.Unreachable = func(name string) bool {
			_, known := w.Cluster.Host(name) // not a BIG-IP or the cluster
			return w.Unreachable[name] != nil || known && !w.Selection.Targets[name]
		}
	}
	if len(w.Selection.Targets) == 0 {
		r.Lock = w.locked()
		return r, nil
	}
	r.Lock, r.CalicoManifest, err = w.artifacts(ctx)
	return r, err
}

// possible returns why the targets cannot be rendered: the lock file lacks a digest, or Calico's manifest cannot be had.
func (w *rendering) possible(ctx context.Context) (err error) {
	if len(w.Selection.Targets) > 0 {
		_, _, err = w.artifacts(ctx)
	}
	return err
}

// all returns all that the inventory asks for.
func (w *rendering) all(ctx context.Context) (resource.Set, error) {
	r, err := w.complete(ctx)
	if err != nil {
		return resource.Set{}, err
	}
	all, err := r.All()
	return all.WithCalicoRules(w.State.Probes, r.PinsCalico()), err
}

// ofHosts returns the resources of all hosts, as far as the inventory alone tells them. They need neither the digests of
// releases nor Calico's manifest. They show what a host should have, and are not fit for a plan.
func (w *rendering) ofHosts() resource.Set {
	rs, _ := desired.Hosts(w.client.bareInputs(w.Cluster, w.State.Access.Bundle)) // Result.CannotPlan has an error already
	return resource.Set{}.With(rs...)
}

// bareInputs returns the inputs of package desired for hosts of which nothing is known.
func (c *Client) bareInputs(of *inventory.Cluster, keys *trust.Bundle) desired.Inputs {
	return desired.Inputs{Cluster: of, Bundle: keys, Now: c.options.Now, Unreachable: func(string) bool { return false }}
}

// inputs returns the inputs of package desired.
func (w *rendering) inputs() desired.Inputs {
	recovery, options := w.State.Etcd.Recovery, w.client.options
	interrupted := map[string]bool{}
	for name, probe := range w.State.Probes {
		interrupted[name] = versions.Interrupted(w.Cluster, probe)
	}
	return desired.Inputs{
		Cluster: w.Selection.Remaining(w.Cluster), Bundle: w.State.Access.Bundle, Kept: w.Kept,
		Joins: desired.Joins{
			Joining: w.Joining, StaleLearners: w.StaleLearners, Reinstalled: w.reinstalled(), Recovery: recovery.Latest, Returned: recovery.Returned,
		},
		Verify: options.Verify, Controller: options.Controller, Upgrade: w.Selection.Versions != nil, Declared: w.client.cluster,
		Installed: w.installed, Interrupted: func(name string) bool { return interrupted[name] },
		NewCluster:   w.State.Phase != identity.Existing,
		Unreachable:  func(name string) bool { return w.Unreachable[name] != nil },
		Machine:      func(name string) (int, int64) { return w.State.Probes[name].CPUs, w.State.Probes[name].Memory },
		HostServices: func(name string) hostservices.Found { return w.State.Probes[name].Running.Services },
		Now:          options.Now, Run: w.client.runID,
		Runtime: func(name string) desired.Runtime {
			probe := w.State.Probes[name]
			return desired.Runtime{Runs: probe.Units[manifests.ContainerdUnit].Active == "active", Pinned: resource.PinnedImages(probe)}
		},
	}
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
	return versions.Installed(w.members[name], program)
}

// artifacts returns the lock file, which pins the digest of each release, and Calico's manifest, which is the
// only download needed for rendering.
func (w *rendering) artifacts(ctx context.Context) (artifact.Lock, []byte, error) {
	lock, err := artifact.ReadLock(w.Cluster.Artifacts.Lock)
	if err != nil {
		return lock, nil, err
	}
	unwritten := w.Cluster != w.client.cluster // some versions are the cluster's, not the inventory's
	if err = lock.Check(artifact.All(w.Cluster)); err != nil && unwritten {
		err = lock.Check(w.installs())
	}
	if err != nil {
		if missing := (*artifact.MissingError)(nil); errors.As(err, &missing) {
			missing.Unwritten = unwritten
		}
		return lock, nil, err
	}
	manifest, had := w.client.calico[w.Cluster.Calico.Version]
	if !had {
		if manifest, err = artifact.NewFetcher(w.Cluster, w.client.options.Cache).Small(ctx, artifact.CalicoManifest(w.Cluster), lock); err == nil {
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
			return w.Unreachable[h.Name] == nil && (has == "" || digest == "" || w.Selection.Versions != nil && has != r.Version) // otherwise nothing is installed there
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
