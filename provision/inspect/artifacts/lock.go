package artifacts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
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
	from := artifact.NewFetcher(c, o.Cache)
	releases := artifact.All(c)
	for _, version := range o.Via {
		other := *c
		other.Kubernetes = version
		for _, r := range artifact.All(&other) {
			if !slices.Contains(releases, r) {
				releases = append(releases, r)
			}
		}
	}
	lock, err := have.Extend(ctx, from, releases, o.Replace, func(r artifact.Release, digest string, published bool) {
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
	// Calico's manifest is needed to learn the names of Calico's images.
	manifest, err := from.Small(ctx, artifact.CalicoManifest(c), lock)
	if err != nil {
		return err
	}
	release, err := calico.Split(manifest)
	if err != nil {
		return fmt.Errorf("calico: %w", err)
	}
	images := []string{artifact.PauseImage(c), artifact.CoreDNSImage(c)}
	for _, image := range calico.Images(release) {
		images = append(images, lock.CalicoImage(image))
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
