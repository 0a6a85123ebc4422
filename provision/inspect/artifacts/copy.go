package artifacts

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/desired"
)

// CopyOptions configure Copy.
type CopyOptions struct {
	From  string           // URL of the registry to copy from, with the path of a project; "" for each image's own
	Login inventory.Access // for the push, instead of the inventory's
	Cache string           // directory for downloads; "" disables caching
}

// Copy puts the cluster's images into the mirrors that hosts pull them from, with their digests unchanged, and pins them
// there in the lock file. done is called after each.
func Copy(ctx context.Context, c *inventory.Cluster, o CopyOptions, done func(name, digest string)) error {
	lock, err := artifact.ReadLock(c.Artifacts.Lock)
	if err == nil {
		err = lock.Check([]artifact.Release{artifact.CalicoManifest(c)})
	}
	if err != nil {
		return err
	}
	from := online(c, o.Cache)
	images, err := desired.Images(ctx, from, lock)
	if err != nil {
		return err
	}
	var errs []error
	for _, image := range images {
		if d := artifact.ImageDownload(c, image); d.Registry.Mirror == "" {
			errs = append(errs, fmt.Errorf("%s is not copied: %s has no mirror", d.Name, d.Registry.Name))
			continue
		}
		image, _, _ = strings.Cut(image, "@")
		if lock, err = lock.Copy(ctx, from, image, o.From, o.Login); err == nil {
			err = lock.Write(c.Artifacts.Lock)
		}
		if err != nil {
			return err
		}
		_, digest, _ := strings.Cut(lock.Image(c, image), "@")
		done(image, digest)
	}
	if errs != nil {
		return diag.WithFix(errors.Join(errs...), "unless hosts are to pull them from there, name a mirror in the inventory: see `drover help registries`")
	}
	return nil
}
