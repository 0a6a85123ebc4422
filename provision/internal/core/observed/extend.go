package observed

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Extend returns probes, the data read from each host, completed with everything that the wanted resources need. Hosts
// are first read before the command is planned, so a file that only the command's own steps use has not been read and
// would seem absent. Only hosts with such gaps are read again. The map passed in is not changed.
func (s Source) Extend(ctx context.Context, probes map[string]probe.Snapshot, wanted resource.Set) (map[string]probe.Snapshot, error) {
	unread := map[string][]probe.Scope{}
	for i, r := range wanted.Resources {
		name := wanted.Items[i].ID.Host()
		if read := probes[name].Scope; read != nil && !read.Covers(r.Scope()) {
			unread[name] = append(unread[name], r.Scope())
		}
	}
	if len(unread) == 0 {
		return probes, nil
	}
	names := slices.Sorted(maps.Keys(unread))
	again := make([]probe.Snapshot, len(names))
	errs := s.Fleet.Each(names, func(i int, name string) (err error) {
		again[i], err = s.Probe(ctx, name, probe.Union(append(unread[name], *probes[name].Scope)...))
		return err
	})
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	probes = maps.Clone(probes)
	for i, name := range names {
		probes[name] = again[i]
	}
	return probes, nil
}
