package desired

import (
	"cmp"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/plan"
)

// releases adds the resources that install the named components, such as "kubelet", on a host, and returns their
// plan items. from lists the releases (versioned downloads) to choose from.
func (b *builder) releases(h inventory.Host, from []artifact.Release, components ...string) []plan.Item {
	var items []plan.Item
	for _, r := range from {
		if !slices.Contains(components, r.Component) {
			continue
		}
		r, digest := b.wantedRelease(h, r)
		a := b.artifact(h, r, digest)
		// Install the new version next to the one in use first, so that the second resource only switches over.
		if b.replaces(h, r) {
			staged := b.add(resource.Release{Artifact: a})
			a.Staged, a.Needs, a.Final = true, []plan.ID{staged.ID}, !b.mayGoBack(h, r.Component)
		}
		items = append(items, b.add(a))
	}
	return items
}

func (b *builder) artifact(h inventory.Host, r artifact.Release, digest string) resource.Artifact {
	if b.mirror == nil {
		b.mirror = new(b.Cluster.Artifacts.MirrorAccess())
	}
	return resource.Artifact{
		Host: h.Name, Component: r.Component, Version: r.Version, Strip: r.Strip,
		URL: artifact.URL(b.Cluster, r), SHA256: digest, Access: b.mirror,
		Needs: b.forReleases, Push: b.Cluster.Artifacts.Sent(), Verify: b.Verify,
	}
}

// mayGoBack reports whether a unit is restarted after a component's upgrade, and switches it back on failure. runc
// and the CNI plugins have no unit. They go back with containerd, if that is upgraded as well.
func (b *builder) mayGoBack(h inventory.Host, component string) bool {
	if component != "runc" && component != "cni-plugins" {
		return true
	}
	return slices.ContainsFunc(artifact.NodeReleases(b.Cluster), func(r artifact.Release) bool {
		return r.Component == "containerd" && b.replaces(h, r)
	})
}

// wantedRelease returns the release to install on a host, and its digest. Unless this run is an upgrade, a host
// keeps the version that it already has.
func (b *builder) wantedRelease(h inventory.Host, r artifact.Release) (artifact.Release, string) {
	locked := b.Lock.Files[r.Path] // the digest that the lock file pins, or ""
	if b.Installed == nil {
		return r, locked
	}
	switch has, digest := b.Installed(h.Name, r.Component); {
	case has == r.Version:
		return r, cmp.Or(locked, digest) // the lock file, which pins digests, may no longer list this version
	case has != "" && !b.replaces(h, r):
		r = r.OtherVersion(has)
		return r, cmp.Or(b.Lock.Files[r.Path], digest)
	}
	return r, locked
}

// otherMinor returns the version of a program that a host gets, if the inventory's flags are written for another minor
// version. Otherwise it returns "".
func (b *builder) otherMinor(h inventory.Host, program string) string {
	if b.Declared == nil {
		return ""
	}
	r, declared := artifact.Release{Component: program, Version: b.Cluster.Kubernetes}, b.Declared.Kubernetes
	if program == "etcd" {
		r.Version, declared = b.Cluster.Etcd.Version, b.Declared.Etcd.Version
	}
	if r, _ = b.wantedRelease(h, r); versions.IsPatch(r.Version, declared) {
		return ""
	}
	return r.Version
}

// serviceOf returns the inventory's flags of a program, without those that its version on the host does not have.
func (b *builder) serviceOf(h inventory.Host, program string, args inventory.Args) manifests.Service {
	if version := b.otherMinor(h, program); version != "" {
		args = args.For(program, version)
	}
	return b.service(h, args)
}

// configOf is like serviceOf, for the settings of a program's configuration file.
func (b *builder) configOf(h inventory.Host, program string, config inventory.Settings) manifests.Object {
	if version := b.otherMinor(h, program); version != "" {
		return config.For(version)
	}
	return config
}

// replaces reports whether this run is an upgrade and r replaces another version that is installed on the host.
func (b *builder) replaces(h inventory.Host, r artifact.Release) bool {
	if b.Installed == nil || !b.Upgrade || slices.Contains(b.Held, r.Component) {
		return false
	}
	has, _ := b.Installed(h.Name, r.Component)
	return has != "" && has != r.Version
}
