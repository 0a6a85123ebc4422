package artifacts

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/desired"
)

// Bundle writes all releases and images that the inventory needs into the named file, and verifies each against the lock
// file. The file appears only when it is complete. Of o it uses Cache and Via. done is called after each release and image.
func Bundle(ctx context.Context, c *inventory.Cluster, name string, o Options, done func(name, digest string)) error {
	from, all := online(c, o.Cache), releases(c, o.Via)
	lock, err := artifact.ReadLock(c.Artifacts.Lock)
	if err == nil {
		err = lock.Check(all)
	}
	if err != nil {
		return err
	}
	images, err := desired.Images(ctx, from, lock)
	if err != nil {
		return err
	}
	for _, image := range images {
		if !strings.Contains(image, "@") {
			return artifact.Unpinned(image)
		}
	}
	// The first steps of an upgrade still need the manifest of the Calico that the cluster has.
	for _, other := range slices.Sorted(maps.Keys(lock.Files)) {
		r := artifact.Release{Component: "calico", Version: path.Base(path.Dir(path.Dir(other))), Path: other}
		if own := artifact.CalicoManifest(c).Path; other != own && path.Base(other) == path.Base(own) {
			if _, err := from.Small(ctx, r, lock); err == nil { // a mirror may have dropped it
				all = append(all, r)
			}
		}
	}
	if err := replaceable(name); err != nil {
		return err
	}
	file, err := renameio.NewPendingFile(name, renameio.WithTempDir(filepath.Dir(name)), renameio.WithPermissions(0o644))
	if err != nil {
		return fmt.Errorf("writing the bundle: %w", err)
	}
	defer file.Cleanup() //nolint:errcheck // nothing is left of it after a rename
	if err := from.WriteBundle(ctx, file, lock, all, images, done); err != nil {
		return err
	}
	return file.CloseAtomicallyReplace()
}

// replaceable returns an error if there is something of that name that is not a bundle, whole or cut short.
func replaceable(name string) error {
	info, err := os.Stat(name)
	if err != nil || info.Mode().IsRegular() && (info.Size() == 0 || artifact.IsBundle(name)) {
		return nil //nolint:nilerr // writing tells what is wrong
	}
	return fmt.Errorf("%s exists and is not a bundle: name another file", name)
}
