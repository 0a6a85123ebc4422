package observed

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// errUnconfirmed is Etcd.Disputed until etcd is asked.
var errUnconfirmed = errors.New("no quorum has confirmed them")

// askEtcd finds the members that cannot start. If there is one, or if needed is set, it also reads etcd's status and
// compares the members. Otherwise it sends nothing.
func (c *collector) askEtcd(ctx context.Context, needed bool) {
	if c.Etcd.Broken = c.broken(ctx); needed || len(c.Etcd.Broken) > 0 {
		c.Etcd = c.reader.Etcd(ctx)
	}
}

// compare also counts the members that have found a difference themselves, at their start.
func compare(ctx context.Context, access *cluster.Client, e Etcd) etcd.Agreement {
	a := access.CompareEtcd(ctx, e.Status)
	for _, name := range slices.Sorted(maps.Keys(e.Broken)) {
		if e.Broken[name] != diagnostics.EtcdDiffers {
			continue
		}
		a = a.Apart(name)
		for _, m := range e.Status.Members {
			if m.Err == nil && !m.Learner { // without a quorum, those that run cannot be compared with each other
				a = a.Apart(m.Name)
			}
		}
	}
	return a
}

// BrokenScope is what the probe of a master has to read for Etcd.Broken. That of a target does.
func BrokenScope() probe.Scope { return probe.Scope{Units: []string{manifests.EtcdUnit}} }

// broken returns the known causes of the masters whose etcd has failed, or is starting.
func (c *collector) broken(ctx context.Context) map[string]diagnostics.EtcdCause {
	names := slices.DeleteFunc(inventory.Names(c.Cluster.KubeMasters), func(name string) bool {
		unit := c.Probes[name].Units[manifests.EtcdUnit]
		return !identity.HasNote(c.Probes[name]) || unit.Active != "activating" && unit.Active != "failed"
	})
	causes, found := make([]diagnostics.EtcdCause, len(names)), map[string]diagnostics.EtcdCause{}
	c.Fleet.Each(names, func(i int, name string) error {
		if causes[i] = diagnostics.EtcdMissing; identity.HasEtcdData(c.Probes[name]) {
			causes[i] = diagnostics.Etcd(ctx, c.Fleet.Reader(name))
		}
		return nil
	})
	for i, name := range names {
		if causes[i] != "" {
			found[name] = causes[i]
		}
	}
	return found
}

// KeysDiffer reports whether the masters hold different keys. An apply then gives all of them the newest.
func (s *State) KeysDiffer() bool {
	seals := map[string]bool{}
	for _, name := range s.Masters {
		if seal := s.Probes[name].Texts[trust.Seal().Path]; seal != "" {
			seals[seal] = true
		}
	}
	return len(seals) > 1
}
