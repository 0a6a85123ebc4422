package assess

import (
	"errors"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/versions"
)

// keptVersions returns the inventory with each unset component version filled in from the running cluster.
// Settings that are invalid for the default versions (Cluster.Assumed) are errors if the cluster runs those
// versions, and warnings otherwise.
func (a *assessor) keptVersions() (*inventory.Cluster, error) {
	// In disputed, an error is a tie between versions on the hosts that the inventory does not resolve. A warning
	// is an upgrade that this command does not perform.
	kept, disputed := versions.Keep(a.Cluster, a.State.Probes, versions.Command{Upgrades: a.Scope.Upgrades, SomeHosts: a.Scope.Partial(a.Cluster)})
	if disputed.HasErrors() {
		a.Cluster.Quote(disputed)
		return kept, a.refuse(disputed.Err())
	}
	for _, waits := range disputed {
		a.Waiting = append(a.Waiting, waits.Summary)
	}
	a.Warnings = append(a.Warnings, a.Waiting...)
	for _, wrong := range a.Cluster.Assumed() {
		if kept.Kubernetes == a.Cluster.Kubernetes && kept.Etcd.Version == a.Cluster.Etcd.Version {
			return kept, a.refuse(a.Cluster.Assumed().Err())
		}
		a.Warnings = append(a.Warnings, wrong.Summary+"; the cluster runs another release: ignore this if that release accepts it")
	}
	return kept, nil
}

// requireIdentity refuses the operation if it is unknown which cluster the hosts belong to, or if that
// cluster's credentials are unavailable.
func (a *assessor) requireIdentity() error {
	// State.Err: the cluster could not be identified. State.KeysErr: its credentials could not be obtained.
	err, unreached := a.State.Err, (*identity.UnreachedMastersError)(nil)
	if err == nil && a.State.KeysErr == nil {
		a.warnOfKeys()
		return nil
	}
	a.CannotPlan = ErrNoKeys
	// If some hosts belong to another cluster (Foreign), that is already a refusal, so the unreachable masters are
	// not reported as a second one.
	if errors.As(err, &unreached) && len(identity.Foreign(a.Cluster, a.State.Probes)) > 0 {
		return nil
	}
	if err = a.refuse(err); err != nil {
		return fleet.WithUnreachable(a.Unreachable, err)
	}
	return a.refuse(a.State.KeysErr)
}

// RequireAPI returns an error if the command needs the Kubernetes API, but the cluster does not exist or its API is
// unreachable. A command needs the API if it targets only some hosts (Partial) or removes hosts (Leaving), unless
// it works in any state of the cluster (AnyState).
func (r Result) RequireAPI() error {
	switch {
	case !r.Scope.Partial(r.Cluster) && len(r.Scope.Leaving) == 0, r.Scope.AnyState, r.Scope.Recover != nil:
		return nil
	case r.State.Phase != identity.Existing:
		return errors.New("there is no cluster yet: `drover apply` makes it")
	case r.State.API.Err != nil: // the cause is reported in a warning
		return errors.New("nothing is done to nodes while the cluster's API cannot be asked: `drover status` tells why")
	}
	return nil
}
