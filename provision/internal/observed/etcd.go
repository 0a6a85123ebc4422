package observed

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/evidence"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/trust"
)

// etcdFinder collects what State.Etcd says about the members' data.
type etcdFinder struct{ *collector }

// ask finds the members that cannot start. If there is one, or the command needs it, it also reads etcd's status and
// compares the members. Otherwise it sends nothing.
func (c etcdFinder) ask(ctx context.Context, access *cluster.Client, needed bool) {
	e := &c.Etcd
	if e.Broken = c.broken(ctx); !needed && len(e.Broken) == 0 {
		return
	}
	e.Status, e.Members, e.Disputed = agreed(ctx, access)
	for _, m := range e.Status.Members {
		if m.Answers() { // it has started since the probe
			delete(e.Broken, m.Name)
		}
	}
	if !c.want.Defragments {
		e.Agreement = c.compare(ctx, access)
	}
}

// compare also counts the members that have found a difference themselves, at their start.
func (c etcdFinder) compare(ctx context.Context, access *cluster.Client) etcd.Agreement {
	a := cluster.CompareEtcd(ctx, access, c.Etcd.Status)
	for _, name := range slices.Sorted(maps.Keys(c.Etcd.Broken)) {
		if c.Etcd.Broken[name] != evidence.EtcdDiffers {
			continue
		}
		a = a.Apart(name)
		for _, m := range c.Etcd.Status.Members {
			if m.Err == nil && !m.Learner { // without a quorum, those that run cannot be compared with each other
				a = a.Apart(m.Name)
			}
		}
	}
	return a
}

// broken returns the known causes of the masters whose etcd has failed, or is starting.
func (c etcdFinder) broken(ctx context.Context) map[string]evidence.EtcdCause {
	names := slices.DeleteFunc(inventory.Names(c.Cluster.KubeMasters), func(name string) bool {
		unit := c.Probes[name].Units[manifests.EtcdUnit]
		return !identity.HasNote(c.Probes[name]) || unit.Active != "activating" && unit.Active != "failed"
	})
	causes, found := make([]evidence.EtcdCause, len(names)), map[string]evidence.EtcdCause{}
	c.Fleet.Each(names, func(i int, name string) error {
		if causes[i] = evidence.EtcdMissing; identity.HasEtcdData(c.Probes[name]) {
			causes[i] = evidence.Etcd(ctx, c.Fleet.Reader(name))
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

// CompareEtcd compares etcd's members for a command that collects nothing else. It uses no master in leftOut.
func (s Source) CompareEtcd(ctx context.Context, leftOut map[string]error) etcd.Agreement {
	masters := slices.DeleteFunc(slices.Clone(s.Cluster.KubeMasters), func(m inventory.Host) bool { return leftOut[m.Name] != nil })
	var failed error
	for _, m := range masters {
		keys, _, err := s.LookKeys(ctx, m.Name)
		if err != nil {
			failed = err
			continue
		}
		access := s.Access(keys, masters)
		access.Open()
		defer access.Close()
		status, err := access.EtcdStatus(ctx)
		if err != nil {
			return etcd.Agreement{Err: err}
		}
		a := cluster.CompareEtcd(ctx, access, status)
		for _, m := range masters { // a member that has found a difference itself does not start
			if slices.Contains(a.Skipped, m.Name) && evidence.Etcd(ctx, s.Fleet.Reader(m.Name)) == evidence.EtcdDiffers {
				a = a.Apart(m.Name)
			}
		}
		return a
	}
	return etcd.Agreement{Err: failed}
}
