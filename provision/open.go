package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/trust"
)

// reach connects to hosts and asks each something as soon as it is known what. Those of which
// that fails are away.
func (s *Session) reach(ctx context.Context, hosts []inventory.Host, known func(name string) <-chan struct{}, ask func(context.Context, fleet.Reader) error) {
	away := maps.Clone(s.Away) // whoever has the former one compares them
	if away == nil {
		away = map[string]error{}
	}
	for _, h := range hosts {
		delete(away, h.Name)
	}
	maps.Copy(away, s.fleet.ConnectAll(ctx, hosts, known, ask))
	s.Away = away
}

// withAway adds why hosts are away to an error that comes of it.
func (s *Session) withAway(err error) error {
	var away awayErrors
	for _, name := range slices.Sorted(maps.Keys(s.Away)) {
		away = append(away, s.Away[name])
	}
	if len(away) > mostAway {
		return errors.Join(err, away)
	}
	return errors.Join(append([]error{err}, away...)...)
}

// awayErrors are why many hosts are away. Some are told.
type awayErrors []error

// mostAway is how many are told.
const mostAway = 10

func (a awayErrors) Unwrap() []error { return a }

func (a awayErrors) Error() string {
	return fmt.Sprintf("%v\nand %d more hosts are away", errors.Join(a[:mostAway]...), len(a)-mostAway)
}

// source is what the cluster is observed by.
func (s *Session) source() observed.Source {
	return observed.Source{Cluster: s.Cluster, Fleet: s.fleet, Now: s.options.Now, Permit: s.permit}
}

// unreached are the hosts and BIG-IPs that were not reached, and why.
func (s *Session) unreached() map[string]error {
	away := map[string]error{}
	for _, h := range s.scope.Hosts {
		if why := s.state.Unreachable[h.Name]; why != nil {
			away[h.Name] = why
		}
	}
	return away
}

// unable warns of what could not be told of the cluster.
func (s *Session) unable(why string) {
	s.Warnings, s.Unseen = append(s.Warnings, why), append(s.Unseen, why)
}

// way is the way to the cluster, not yet open.
func (s *Session) way(keys *trust.Bundle) *cluster.Client {
	return s.source().Access(keys, s.Cluster.KubeMasters)
}

// artifacts are the digests that are locked and the one release file that is
// needed here: Calico's manifest.
func (s *Session) artifacts(ctx context.Context) (artifact.Lock, []byte, error) {
	lock, err := artifact.ReadLock(s.Cluster.Artifacts.Lock)
	if err != nil {
		return lock, nil, err
	}
	err = lock.Check(artifact.All(s.Cluster))
	if err != nil && !s.scope.Upgrades {
		err = lock.Check(s.installs())
	}
	if err != nil {
		if missing := (*artifact.MissingError)(nil); errors.As(err, &missing) {
			missing.Unwritten = s.Cluster != s.given
		}
		return lock, nil, err
	}
	manifest, had := s.calico[s.Cluster.Calico.Version]
	if !had {
		if manifest, err = s.fetcher().Small(ctx, artifact.CalicoManifest(s.Cluster), lock); err == nil {
			s.calico[s.Cluster.Calico.Version] = manifest
		}
	}
	return lock, manifest, err
}

// installs returns the releases that hosts may have to install. A program that all hosts have in the version that
// they keep needs no digest in the lock file: an upgrade may wait, and the file have the newer versions only.
func (s *Session) installs() []artifact.Release {
	masters := artifact.MasterReleases(s.Cluster)
	return slices.DeleteFunc(artifact.All(s.Cluster), func(r artifact.Release) bool {
		hosts := s.Cluster.Hosts()
		if slices.Contains(masters, r) {
			hosts = s.Cluster.KubeMasters
		}
		return !slices.ContainsFunc(hosts, func(h inventory.Host) bool {
			has, digest := s.installed(h.Name, r.Component)
			return s.Away[h.Name] == nil && (has == "" || digest == "") // else it keeps what it has
		})
	})
}

// locked is what is locked, without a digest when that is not all that there must be: who
// only takes nodes away needs none of it.
func (s *Session) locked() artifact.Lock {
	lock, err := artifact.ReadLock(s.Cluster.Artifacts.Lock)
	if err == nil {
		err = lock.Check(artifact.All(s.Cluster))
	}
	if err != nil {
		return artifact.Lock{}
	}
	return lock
}

func (s *Session) fetcher() artifact.Fetcher { return fetcher(s.Cluster, s.options.Cache) }

// fetcher fetches from here.
func fetcher(c *inventory.Cluster, cache string) artifact.Fetcher {
	dialer := net.Dialer{Timeout: 10 * time.Second}
	return artifact.Fetcher{Cluster: c, Cache: cache, Client: &http.Client{
		Timeout:   10 * time.Minute,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: 10 * time.Second},
	}}
}

// UnreachedMastersError says that a cluster cannot be begun while masters cannot
// be asked whether they already are one.
type UnreachedMastersError = identity.UnreachedMastersError

// ProbeInterruptedError says that a look was ended before all hosts had answered.
type ProbeInterruptedError = observed.InterruptedError
