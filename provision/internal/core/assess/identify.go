package assess

import (
	"errors"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// keptVersions returns the inventory with each unset component version filled in from the running cluster.
// Settings that are invalid for the default versions (Cluster.Assumed) are errors if the cluster runs those
// versions, and warnings otherwise.
func (a *assessor) keptVersions() (*inventory.Cluster, error) {
	probes := a.State.Probes
	if a.Selection.Versions != nil {
		probes = a.State.Upgradable()
	}
	// In disputed, an error is a tie between versions on the hosts that the inventory does not resolve. A warning
	// is an upgrade that this command does not perform.
	kept, disputed := versions.Keep(a.Cluster, probes, versions.Command{Upgrade: a.Selection.Versions, SomeHosts: a.Selection.Partial(a.Cluster)})
	if disputed.HasErrors() {
		a.Cluster.Quote(disputed)
		return kept, a.refuse(disputed.Err())
	}
	for _, waits := range disputed {
		a.Waiting = append(a.Waiting, waits.Summary)
	}
	var step versions.Step
	if a.Selection.Versions != nil {
		step, _ = versions.NextStep(a.Cluster, probes, *a.Selection.Versions) // Keep has returned its problems
	} else if names := cordonedToUpgrade(a.State.API.Nodes); len(names) > 0 {
		a.Waiting = append(a.Waiting, "an upgrade is paused, and has left these nodes cordoned: "+listing.Short(names, 5)+
			". The same command goes on; `drover node uncordon` lets them take pods until then")
	}
	a.Warnings = append(a.Warnings, a.Waiting...)
	var refused diag.Problems
	for _, wrong := range a.Cluster.Assumed() {
		component, has, declared := versions.Kubernetes, kept.Kubernetes, a.Cluster.Kubernetes
		if strings.HasPrefix(wrong.Summary, "etcd ") { // of etcd, only flags are checked, and those problems name their program
			component, has, declared = versions.Etcd, kept.Etcd.Version, a.Cluster.Etcd.Version
		}
		switch retired := wrong.Code == inventory.CodeRetiredSetting; {
		case retired && step.Minor().Component == component: // the trial of the new programs names it, together with all else
		case has == declared, retired && versions.Compare(versions.Minor(has), versions.Minor(declared)) >= 0:
			refused = append(refused, wrong)
		case retired:
			a.Warnings = append(a.Warnings, wrong.Summary+"; before the upgrade to it, "+wrong.Fix)
		default:
			a.Warnings = append(a.Warnings, wrong.Summary+"; the cluster runs another release: ignore this if that release accepts it")
		}
	}
	return kept, a.refuse(refused.Err())
}

func cordonedToUpgrade(nodes []kube.NodeState) (names []string) {
	for _, n := range nodes {
		if n.CordonedFor == kube.Upgrade {
			names = append(names, n.Name)
		}
	}
	return names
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

// requireAPI returns an error if the run needs the Kubernetes API, but the cluster does not exist or its API is
// unreachable. A run needs the API if it targets only some hosts (Partial) or removes hosts (Leaving).
func (r Result) requireAPI() error {
	switch {
	case !r.Selection.Partial(r.Cluster) && len(r.Selection.Leaving) == 0:
		return nil
	case r.State.Phase != identity.Existing:
		return r.State.RequireCluster()
	case r.State.API.Err != nil: // the cause is reported in a warning
		return errors.New("nothing is done to nodes while the cluster's API cannot be asked: `drover status` tells why")
	}
	return nil
}
