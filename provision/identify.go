package provision

import (
	"errors"
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/versions"
)

// keptVersions is the inventory with the versions that the cluster has where it writes none.
func (s *Session) keptVersions() (*inventory.Cluster, error) {
	kept, disputed := versions.Keep(s.Cluster, s.state.Probes, versions.Command{Upgrades: s.scope.Upgrades, SomeHosts: s.scope.Partial(s.Cluster)})
	if disputed.HasErrors() {
		s.Cluster.Quote(disputed)
		return kept, s.refuse(disputed.Err())
	}
	for _, waits := range disputed {
		s.Waiting = append(s.Waiting, waits.Summary)
	}
	s.Warnings = append(s.Warnings, s.Waiting...)
	for _, wrong := range s.given.Assumed() {
		if kept.Kubernetes == s.given.Kubernetes && kept.Etcd.Version == s.given.Etcd.Version {
			return kept, s.refuse(s.given.Assumed().Err())
		}
		s.Warnings = append(s.Warnings, wrong.Summary+"; the cluster has another release: if that takes it, all is well")
	}
	return kept, nil
}

// identified refuses hosts of which it is not known which cluster they are, or that do not let
// drover look at it.
func (s *Session) identified() error {
	err, unreached := s.state.Err, (*UnreachedMastersError)(nil)
	if err == nil && s.state.KeysErr == nil {
		s.warnOfKeys()
		return nil
	}
	s.unplanned = errNoKeys
	if errors.As(err, &unreached) && len(identity.Foreign(s.Cluster, s.state.Probes)) > 0 { // it is told of those that were not asked
		return nil
	}
	if err = s.refuse(err); err != nil {
		return s.withAway(err)
	}
	return s.refuse(s.state.KeysErr)
}

// requireAPI refuses to do anything to single nodes without an API.
func (s *Session) requireAPI() error {
	switch {
	case !s.scope.Partial(s.Cluster) && len(s.scope.Leaving) == 0, s.Resets():
		return nil
	case s.state.Phase != identity.Existing:
		return errors.New("there is no cluster yet: `drover apply` makes it")
	case s.state.API.Err != nil: // it was warned why
		return fmt.Errorf("nothing is done to nodes while the cluster's API cannot be asked: %w", cluster.ErrNoCluster)
	}
	return nil
}
