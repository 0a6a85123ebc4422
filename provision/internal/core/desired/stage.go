package desired

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// Staged returns the programs and images that the reachable hosts will need. A new host gets those of Inputs.Cluster, and a
// containerd that runs. A member gets those of ahead, whose images are given, beside the ones that it uses.
func (in Inputs) Staged(ahead *inventory.Cluster, images []string, member func(name string) bool) (resource.Set, error) {
	b := newBuilder(in)
	if err := b.calico(); err != nil {
		return resource.Set{}, err
	}
	releases := func(c *inventory.Cluster, h inventory.Host) []artifact.Release {
		if h.Role == inventory.RoleMaster {
			return slices.Concat(artifact.NodeReleases(c), artifact.MasterReleases(c))
		}
		return artifact.NodeReleases(c)
	}
	b.nodeReleases = artifact.NodeReleases(b.Cluster)
	for _, h := range b.hosts(b.Cluster.Hosts()) {
		pinned := resource.Images{Host: h.Name, Names: images, Sent: b.Cluster.Artifacts.Bundle != ""}
		if b.forReleases = nil; member(h.Name) {
			for _, r := range releases(ahead, h) {
				if has, _ := b.Installed(h.Name, r.Component); has != "" && has != r.Version {
					b.add(resource.Release{Artifact: b.artifact(h, r, b.Lock.Files[r.Path])})
				}
			}
			var err error
			if pinned.Needs, err = b.registries(h); err != nil { // the images come as the inventory says
				return resource.Set{}, fmt.Errorf("%s: %w", h.Name, err)
			}
			b.add(pinned)
			continue
		}
		b.forReleases = b.packages(h)
		if err := b.containerd(h, b.forReleases); err != nil {
			return resource.Set{}, fmt.Errorf("%s: %w", h.Name, err)
		}
		b.releases(h, releases(b.Cluster, h), "kubelet", "kube-proxy", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
		if h.Role == inventory.RoleMaster && b.Controller.Path != "" {
			b.add(b.controllerProgram(h, b.forReleases))
		}
		pinned.Names, pinned.Needs = b.images, []plan.ID{resource.UnitID(h.Name, manifests.ContainerdUnit)}
		b.add(pinned)
	}
	return resource.Set{Resources: b.out, Items: b.items}, nil
}
