package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/droverctl/drover/provision/internal/wait"
)

// QuorumError is returned for a change of membership after which the members that answer would not
// be a quorum.
type QuorumError struct {
	Change string // "removing kube-master-1"
	After  Quorum
}

func (e *QuorumError) Error() string {
	return fmt.Sprintf("%s would cost the quorum: afterwards %s", e.Change, e.After)
}

// ErrNotInSync is returned for a learner that has not caught up with the leader. The promotion can
// be retried.
var ErrNotInSync = errors.New("the learner has not caught up with its leader")

// ErrUnstable is returned if etcd refuses a change of membership, because some members have been
// connected for less than 5 seconds. The change can be retried.
var ErrUnstable = errors.New("some members have been connected for less than 5 seconds")

// AddLearner adds a member without a vote. A member that already has the peer URL, from an
// interrupted run, is returned unchanged.
func (c *Client) AddLearner(ctx context.Context, peerURL string) (Member, error) {
	s, err := c.Status(ctx)
	if err != nil {
		return Member{}, err
	}
	var added Member
	err = c.changeMembers(ctx, s, func(ctx context.Context, voters *conn) error {
		members, err := c.members(ctx, voters)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(members, func(m Member) bool { return slices.Contains(m.PeerURLs, peerURL) }); i >= 0 {
			added = members[i]
			return nil
		}
		answer, err := voters.MemberAddAsLearner(ctx, []string{peerURL})
		if err == nil {
			added = Member{ID: answer.Member.ID, PeerURLs: answer.Member.PeerURLs, Learner: true}
		}
		return err
	})
	if err != nil {
		return Member{}, fmt.Errorf("etcd: add %s as a learner: %w", peerURL, err)
	}
	return added, nil
}

// Promote makes a learner a voting member, if the members that answer are still a quorum then. It
// returns nil if the member already has a vote, and ErrNotInSync if it is not ready.
func (c *Client) Promote(ctx context.Context, id uint64) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := s.Promoting(id); err != nil {
		return err
	}
	err = c.changeMembers(ctx, s, func(ctx context.Context, voters *conn) error {
		_, err := voters.MemberPromote(ctx, id)
		switch {
		case errors.Is(err, rpctypes.ErrMemberNotLearner):
			return nil
		case errors.Is(err, rpctypes.ErrMemberLearnerNotReady):
			return ErrNotInSync
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("etcd: promote %016x: %w", id, err)
	}
	return nil
}

// Remove removes a member, if the other members that answer are a quorum. It returns nil if the
// member does not exist.
func (c *Client) Remove(ctx context.Context, id uint64) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := s.Removing(id); err != nil {
		return err
	}
	err = c.changeMembers(ctx, s, func(ctx context.Context, voters *conn) error {
		_, err := voters.MemberRemove(ctx, id)
		if errors.Is(err, rpctypes.ErrMemberNotFound) {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("etcd: remove %016x: %w", id, err)
	}
	return nil
}

// MoveLeader transfers the leadership away from the member with the ID from, if it is the leader. The new leader is
// the responding voting member with the highest Raft index. The parameter not lists the IDs of members that must
// not be chosen.
func (c *Client) MoveLeader(ctx context.Context, from uint64, not ...uint64) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.ID == from && m.Answers() && m.Leader })
	if i < 0 {
		return nil
	}
	to, err := s.nextLeader(from, not)
	if err != nil {
		return fmt.Errorf("etcd: %s leads: %w", s.Members[i], err)
	}
	leader, err := c.open(s.Members[i].ClientURLs[0])
	if err != nil {
		return err
	}
	defer leader.Close()
	err = c.permitted(ctx, func(ctx context.Context) error {
		_, err := leader.MoveLeader(ctx, to.ID)
		return leader.cause(err)
	})
	if err != nil {
		return fmt.Errorf("etcd: move the leadership to %s from %s: %w", to, s.Members[i], err)
	}
	return nil
}

// nextLeader returns the member that should lead instead of another one.
func (s Status) nextLeader(from uint64, not []uint64) (MemberStatus, error) {
	var best MemberStatus
	for _, m := range s.Members {
		if m.ID == from || slices.Contains(not, m.ID) || m.Learner || !m.Answers() {
			continue
		}
		if best.ID == 0 || m.RaftIndex > best.RaftIndex {
			best = m
		}
	}
	if best.ID == 0 {
		return best, errors.New("no other voting member answers")
	}
	return best, nil
}

// changeMembers connects to the voting members that answer and calls do. Learners refuse changes of
// membership.
func (c *Client) changeMembers(ctx context.Context, s Status, do func(context.Context, *conn) error) error {
	voters := s.voters()
	if q := s.Quorum(); !q.Has() {
		return &UnhealthyError{Quorum: q}
	}
	client, err := c.open(voters...)
	if err != nil {
		return err
	}
	defer client.Close()
	err = c.permitted(ctx, func(ctx context.Context) error { return do(ctx, client) })
	if errors.Is(err, rpctypes.ErrUnhealthy) || errors.Is(err, rpctypes.ErrMemberNotEnoughStarted) {
		return fmt.Errorf("%w (%v)", ErrUnstable, err)
	}
	return client.cause(err)
}

// permitted calls do if Config.Permit allows a change, under the deadline that Permit sets.
func (c *Client) permitted(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	if c.config.Permit != nil {
		permitted, done, err := c.config.Permit(ctx)
		if err != nil {
			return err
		}
		defer done()
		ctx = permitted
	}
	return do(ctx)
}
