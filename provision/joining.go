package provision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/removal"
)

// mayDiffer reports whether it is no matter that a machine is not the member of its name:
// it is to take its place, or that member is to go.
func (s *Session) mayDiffer(name string) bool { return s.isReplaced(name) || s.leaves(name) }

// nothingToReplace refuses to replace a master where there is no cluster: on empty
// machines one would begin.
func (s *Session) nothingToReplace() error {
	replaced := s.replacedMasters()
	if len(replaced) == 0 {
		return nil
	}
	return fmt.Errorf("%s cannot be replaced: no master that was reached is a member of a cluster %q. A cluster's data is on its masters: where none is left, it is restored from a snapshot",
		replaced[0], s.Cluster.Name)
}

// newcomersAway refuses to replace hosts by machines that could not be reached.
func (s *Session) newcomersAway() error {
	for _, name := range s.scope.Replaced {
		if s.Away[name] != nil {
			return fmt.Errorf("the machine that is to take %s's place could not be reached", name)
		}
	}
	return nil
}

// replacedMasters are the masters of which another machine is to take the place.
func (s *Session) replacedMasters() []string {
	return slices.DeleteFunc(slices.Clone(s.scope.Replaced), func(name string) bool {
		h, _ := s.Cluster.Host(name)
		return h.Role != inventory.RoleMaster
	})
}

// meetJoiners finds the masters that are to become members of the etcd there is. To
// what takes nodes away, or out of service, it is all the same.
func (s *Session) meetJoiners() error {
	replaced := s.replacedMasters()
	if len(s.scope.Targets) == 0 || len(s.scope.Replaced) > len(replaced) {
		return nil
	}
	if len(replaced) == 0 && identity.Members(s.remaining(), s.state.Probes, s.state.Masters) {
		return nil
	}
	members, err := s.state.Etcd.Members, s.state.Etcd.Disputed
	if err != nil {
		err = fmt.Errorf("etcd's members are not agreed on, so none can be added or taken away: %w", err)
		if len(replaced) > 0 {
			return err
		}
		if unproven := s.unproven(); len(unproven) > 0 {
			return fmt.Errorf("nothing is begun on %s, as only etcd knows whether a member of that name lost its disk: %w\n  fix: bring etcd's members back; until then, leave %[1]s out of the inventory", strings.Join(unproven, ", "), err)
		}
		s.unable(err.Error())
		return nil
	}
	joiners, err := identity.Joining(s.remaining(), s.state.Probes, members, s.isReplaced)
	if err != nil {
		return err
	}
	for _, name := range replaced {
		if !slices.ContainsFunc(joiners, func(j identity.Joiner) bool { return j.Name == name }) {
			s.Warnings = append(s.Warnings, removal.NotReplaced(name, fmt.Sprintf("run `drover node remove %s` before, and `drover apply` then", name)))
		}
	}
	for _, j := range joiners {
		one, err := s.joiner(j)
		if err != nil {
			return err
		}
		s.joining = append(s.joining, one)
	}
	s.strays = identity.StaleLearners(s.Cluster, members)
	return nil
}

// unproven are the empty masters on which this run would begin something.
func (s *Session) unproven() []string {
	return slices.DeleteFunc(identity.EmptyMasters(s.remaining(), s.state.Probes), func(name string) bool {
		return !s.scope.Targets[name] || isRefused(s.Refusals, name)
	})
}

// joiner is how a master joins, unless the machine before is needed, or runs.
func (s *Session) joiner(j identity.Joiner) (identity.Joiner, error) {
	one, status := j, s.state.Etcd.Status
	if j.Former != nil {
		if err := status.Removing(j.Former.ID); err != nil {
			return one, refusal("replaced", j.Name, status, err)
		}
	}
	if !s.isReplaced(j.Name) {
		return one, nil
	}
	h, _ := s.Cluster.Host(j.Name)
	at := h.Address
	node := s.formerNode(j.Name)
	unknown := s.state.API.Err != nil // it was warned that it does not answer
	one.FormerNode, one.Elsewhere = node.UID, one.IsElsewhere(at, node)
	switch {
	case unknown && one.Elsewhere:
		return one, fmt.Errorf("%s cannot be replaced: whether the machine before still runs is not known while the cluster's API cannot be asked\n  fix: mend the API, for instance by `drover apply` with its former address in the inventory", j.Name)
	case s.state.API.NodesErr != nil && !unknown:
		return one, s.state.API.NodesErr
	}
	if err := one.Runs(at, status, node); err != nil {
		return one, fmt.Errorf("%s cannot be replaced: %w\n  fix: power that machine off for good and wait until nothing is heard of it; or, with its former address in the inventory, run `drover node remove %[1]s`, which resets it, and let the other one join by `drover apply`", j.Name, err)
	}
	if one.Elsewhere {
		s.Warnings = append(s.Warnings, fmt.Sprintf("the machine that was %s is not reset: see that it does not come back with its disk, as its kubelet would speak for the new one, and it holds the cluster's keys", j.Name))
	}
	return one, nil
}

// refusal says why a member is not taken away, and what would change that.
func refusal(done, name string, s etcd.Status, err error) error {
	fix := fmt.Sprintf("bring back who does not answer; then it can be %s", done)
	if s.Quorum().Voters == 1 {
		fix = "its data is nowhere else: bring its machine back; a cluster of three masters can do without one of them"
	}
	if trouble := s.Err(); trouble != nil {
		err = fmt.Errorf("%w (now %v)", err, trouble)
	}
	return fmt.Errorf("%s cannot be %s: %w\n  fix: %s", name, done, err, fix)
}

// formerNode is the Node that a machine was before which another has taken the place of:
// its kubelet has spoken, and the machine there has none that could have.
func (s *Session) formerNode(name string) kube.NodeState {
	_, joined := s.state.Probes[name].Files[identity.KubeletCert]
	if n := s.state.Node(name); !joined && n.Address.IsValid() {
		return n
	}
	return kube.NodeState{}
}
