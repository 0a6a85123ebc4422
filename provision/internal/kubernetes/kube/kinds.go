package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
)

// This file maps kinds to REST resources, using API discovery.

// resource is the REST resource of a kind.
type resource struct {
	gvr        schema.GroupVersionResource
	namespaced bool
	verbs      []string
}

// kinds caches which kinds the API serves. It is refreshed when a kind is missing, because its CRD
// may have been applied since.
type kinds struct {
	discovery discovery.DiscoveryInterfaceWithContext

	mu     sync.Mutex
	read   time.Time // when discovery was last started
	served map[schema.GroupVersionKind]resource
	// preferred is the version that the API prefers for each kind.
	preferred map[schema.GroupKind]schema.GroupVersionKind
	// broken are API groups whose aggregated API server did not answer. Which kinds they serve is
	// unknown.
	broken map[string]error
}

// find returns the resource of a kind. If the kind is unknown and the cache is older than since,
// the cache is refreshed first. Callers that look up many kinds pass the same time, so that there
// is only one refresh.
func (k *kinds) find(ctx context.Context, gvk schema.GroupVersionKind, since time.Time) (resource, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if r, ok := k.lookup(gvk); ok {
		return r, nil
	}
	if k.read.IsZero() || k.read.Before(since) {
		if err := k.refresh(ctx); err != nil {
			return resource{}, fmt.Errorf("kube: reading what the API serves: %w", err)
		}
	}
	if r, ok := k.lookup(gvk); ok {
		return r, nil
	}
	if err := k.broken[gvk.Group]; err != nil {
		return resource{}, fmt.Errorf("kube: reading what the API serves of %s: %w", gvk.Group, err)
	}
	return resource{}, &UnknownKindError{gvk}
}

// lookup finds a kind in the cache. Without a version it uses the one that the API prefers.
func (k *kinds) lookup(gvk schema.GroupVersionKind) (resource, bool) {
	if gvk.Version == "" {
		gvk = k.preferred[gvk.GroupKind()]
	}
	r, ok := k.served[gvk]
	return r, ok
}

// changed clears the preferred versions after a CRD was applied. The rest of the cache can stay, because looking
// up a new kind triggers a refresh anyway.
func (k *kinds) changed() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.preferred = nil
}

// forget empties the cache after a CRD was deleted.
func (k *kinds) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.read, k.served, k.preferred = time.Time{}, nil, nil
}

// all returns the kinds that can be listed and deleted, each in its preferred version.
func (k *kinds) all(ctx context.Context) ([]schema.GroupVersionKind, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.refresh(ctx); err != nil {
		return nil, fmt.Errorf("kube: reading what the API serves: %w", err)
	}
	for group, err := range k.broken {
		return nil, fmt.Errorf("kube: reading what the API serves of %s: %w", group, err)
	}
	var out []schema.GroupVersionKind
	for _, gvk := range k.preferred {
		if r := k.served[gvk]; slices.Contains(r.verbs, "list") && slices.Contains(r.verbs, "delete") {
			out = append(out, gvk)
		}
	}
	return out, nil
}

// refresh reloads the cache from API discovery. The caller holds k.mu. A group that fails is recorded in broken, so
// that the other groups remain usable.
func (k *kinds) refresh(ctx context.Context) error {
	asked := time.Now()
	groups, lists, err := k.discovery.ServerGroupsAndResourcesWithContext(ctx)
	broken := map[string]error{}
	var partial *discovery.ErrGroupDiscoveryFailed
	switch {
	case errors.As(err, &partial):
		for gv, why := range partial.Groups {
			broken[gv.Group] = why
		}
	case err != nil:
		return err
	}
	k.read, k.broken = asked, broken
	k.served = map[schema.GroupVersionKind]resource{}
	k.preferred = map[schema.GroupKind]schema.GroupVersionKind{}
	for _, list := range lists {
		if err := k.add(list); err != nil {
			return err
		}
	}
	k.prefer(groups)
	return nil
}

func (k *kinds) add(list *v1.APIResourceList) error {
	gv, err := schema.ParseGroupVersion(list.GroupVersion)
	if err != nil {
		return err
	}
	for _, r := range list.APIResources {
		if strings.Contains(r.Name, "/") { // a subresource
			continue
		}
		k.served[gv.WithKind(r.Kind)] = resource{
			gvr: gv.WithResource(r.Name), namespaced: r.Namespaced, verbs: r.Verbs,
		}
	}
	return nil
}

// prefer sets the preferred version of each kind: the first one that serves it, in the group's
// order of preference.
func (k *kinds) prefer(groups []*v1.APIGroup) {
	for _, g := range groups {
		versions := []string{g.PreferredVersion.Version}
		for _, v := range g.Versions {
			versions = append(versions, v.Version)
		}
		for gvk := range k.served {
			if gvk.Group != g.Name {
				continue
			}
			i := slices.Index(versions, gvk.Version)
			have, ok := k.preferred[gvk.GroupKind()]
			if !ok || i >= 0 && i < slices.Index(versions, have.Version) {
				k.preferred[gvk.GroupKind()] = gvk
			}
		}
	}
}
