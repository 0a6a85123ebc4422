package components

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/fetch"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
	"github.com/droverctl/drover/examples/lab"
)

// This file has the checks by which `drover-lab up` chooses the source of its components (Kubernetes, etcd and the
// other software of a cluster): the cache, a download, or the compiler.

// Complete reports whether all default sets and those in also are cached, so that Build has nothing to do. It checks
// for downloaded components if d is set, and for compiled ones if d is nil.
func Complete(ctx context.Context, cache Cache, d *Download, also ...string) (bool, error) {
	all, err := recipes(lab.Components)
	if err != nil {
		return false, err
	}
	b := builder{cache: cache, recipes: all, options: Options{Download: d, Also: also}}
	if d == nil {
		if b.goTool, err = gotool.Find(ctx); err != nil {
			return false, err
		}
	}
	sets, err := b.plan()
	for _, s := range sets {
		if s.record == nil { // not cached
			return false, err
		}
	}
	return err == nil, err
}

// Reachable reports whether components can be downloaded. It sends one small request to each web server and
// registry that they come from, and returns the first error.
func (d Download) Reachable(ctx context.Context) error {
	all, err := recipes(lab.Components)
	if err != nil {
		return err
	}
	return d.reachable(ctx, all)
}

func (d Download) reachable(ctx context.Context, all []recipe) error {
	source := fetch.Source{Mirror: d.Mirror, Client: d.Client}
	asked := map[string]bool{}
	for _, r := range all {
		if r.optional {
			continue // not downloaded by default
		}
		for _, file := range r.releases {
			host, _, _ := strings.Cut(file.Path, "/")
			if asked[host] {
				continue
			}
			asked[host] = true
			// Prefer the checksum file, which is small.
			if err := source.Has(ctx, cmp.Or(file.Sums, file.Path)); err != nil {
				return err
			}
		}
		for _, image := range r.images {
			ref, err := name.ParseReference(image)
			if err != nil {
				return fmt.Errorf("image %s: %w", image, err)
			}
			registry := "registry " + ref.Context().RegistryStr()
			if asked[registry] {
				continue
			}
			asked[registry] = true
			if _, err := pull(ctx, d, image); err != nil {
				return err
			}
		}
	}
	return nil
}
