package upgrade

import (
	"errors"
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/versions"
	"github.com/droverctl/drover/provision/operation"
)

// Operation implements `drover upgrade`: it installs the versions that the inventory sets, and also applies
// the rest of the inventory.
type Operation struct{}

// Scope returns the hosts that the operation reads and may change: all of them. Upgrades permits version changes.
func (Operation) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	s := observed.Whole(c)
	s.Upgrades = true
	return s
}

// Plan returns the inventory's desired state, with dependencies that order it as a rolling upgrade.
func (Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	if err := checkPreconditions(in); err != nil {
		return nil, err
	}
	wanted, err := in.Desired.All()
	if err != nil {
		return nil, err
	}
	p := &operation.Proposal{Wanted: wanted}
	inOrder(p, in)
	return p, nil
}

// checkPreconditions refuses an upgrade that could stop the cluster or could not finish.
func checkPreconditions(in operation.Input) error {
	if in.Observed.Phase != identity.Existing {
		return errors.New("there is no cluster yet: `drover apply` makes it")
	}
	for _, h := range in.Cluster.Hosts() {
		switch unreachable := in.Unreachable[h.Name] != nil; {
		case unreachable && h.Role == inventory.RoleMaster:
			return fmt.Errorf("nothing is upgraded while the master %s cannot be reached\n"+
				"  fix: bring it back; if it is gone for good, `drover node replace %[1]s`", h.Name)
		// The host lacks this cluster's membership file, or the API lists no Node for it.
		case !unreachable && !versions.IsMember(in.Cluster, in.Observed.Probes[h.Name]), in.Observed.API.NodesErr == nil && in.Observed.Node(h.Name).Name == "":
			return fmt.Errorf("%s is not part of the cluster yet: run `drover apply` first, then upgrade", h.Name)
		}
	}
	for _, m := range in.Cluster.KubeMasters {
		if versions.Interrupted(in.Cluster, in.Observed.Probes[m.Name]) {
			return nil // skip the etcd check: that master is repaired before any other etcd member is stopped
		}
	}
	// Each etcd member is stopped in turn, so the quorum must survive without any one of them. Disputed is set if
	// no quorum has confirmed the member list.
	err := in.Observed.Etcd.Disputed
	for _, m := range in.Cluster.KubeMasters {
		if err == nil {
			err = in.Observed.Etcd.Status.CanStop(m.Name)
		}
	}
	if err != nil {
		return fmt.Errorf("nothing is upgraded while etcd cannot do without one of its members: %w\n"+
			"  fix: `drover status` shows what is wrong, and `drover apply` starts what has stopped", err)
	}
	return nil
}
