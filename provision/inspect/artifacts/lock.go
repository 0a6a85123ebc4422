package artifacts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/desired"
)

// Options configure Lock.
type Options struct {
	Replace       bool   // replace the digests of releases that have changed
	ReplaceImages bool   // replace the digests of images that have changed
	NoImages      bool   // use images by tag, and drop their digests
	Cache         string // directory for downloads; "" disables caching
	// Via are further releases of Kubernetes, through which an upgrade passes.
	Via []string
}

// Lock downloads every release file (binary, archive or manifest) that the inventory needs, and pins its
// digest in the lock file, along with the digests of the cluster's images. Existing digests are replaced only on
// request. The digests of releases are saved even if those of images cannot be resolved. onLocked is called for
// each pinned digest; published is true if the digest matches the checksum file on the publisher's own site.
func Lock(ctx context.Context, c *inventory.Cluster, o Options, onLocked func(component, version, digest string, published bool)) error {
	have, err := artifact.ReadLock(c.Artifacts.Lock)
	if err != nil {
		return err
	}
	from := online(c, o.Cache)
	lock, err := have.Extend(ctx, from, releases(c, o.Via), o.Replace, func(r artifact.Release, digest string, published bool) {
		onLocked(r.Component, r.Version, digest, published)
	})
	if err != nil {
		return err
	}
	if err := lock.Write(c.Artifacts.Lock); err != nil {
		return err
	}
	if o.NoImages {
		lock.Images = nil
		return lock.Write(c.Artifacts.Lock)
	}
	images, err := desired.Images(ctx, from, lock)
	if err != nil {
		return err
	}
	for i := range images {
		images[i], _, _ = strings.Cut(images[i], "@")
	}
	lock, unlocked := lock.ExtendImages(ctx, from, images, o.ReplaceImages, func(image, digest string) {
		name := artifact.Untagged(image)
		onLocked(name, strings.TrimPrefix(image, name+":"), digest, false)
	})
	if err := lock.Write(c.Artifacts.Lock); err != nil {
		return err
	}
	if unlocked != nil {
		return fmt.Errorf("the releases are locked, but not all images; hosts pull images without a digest by tag:\n%w", unlocked)
	}
	return nil
}

// online returns a fetcher that asks mirrors and registries, also if the inventory has a bundle.
func online(c *inventory.Cluster, cache string) artifact.Fetcher {
	unbundled := *c
	unbundled.Artifacts.Bundle = ""
	return artifact.NewFetcher(&unbundled, cache)
}

// releases returns the releases of an inventory, and those of the further versions of Kubernetes in via.
func releases(c *inventory.Cluster, via []string) []artifact.Release {
	all := artifact.All(c)
	for _, version := range via {
		other := *c
		other.Kubernetes = version
		for _, r := range artifact.All(&other) {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}
