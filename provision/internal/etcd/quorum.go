package etcd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// Quorum counts the voting members of an etcd cluster, to decide whether a majority is available. Learners do not
// count.
type Quorum struct {
	Voters  int
	Answers int // voting members that answer and have a leader
}

// Need returns how many members must answer.
func (q Quorum) Need() int { return q.Voters/2 + 1 }

// Has reports whether enough members answer.
func (q Quorum) Has() bool { return q.Voters > 0 && q.Answers >= q.Need() }

// Spare returns how many more members may fail. It is negative if the quorum is lost.
func (q Quorum) Spare() int { return q.Answers - q.Need() }

// String returns a text such as "2 of 3 members answer; quorum is 2".
func (q Quorum) String() string {
	members := "members"
	if q.Voters == 1 {
		members = "member"
	}
	verb := "answer"
	if q.Answers == 1 {
		verb = "answers"
	}
	return fmt.Sprintf("%d of %d %s %s; quorum is %d", q.Answers, q.Voters, members, verb, q.Need())
}

// without returns the quorum after the removal of a member.
func (q Quorum) without(m MemberStatus) Quorum {
	if m.Learner {
		return q
	}
	q.Voters--
	if m.Answers() {
		q.Answers--
	}
	return q
}

// Removing returns nil if the members that answer are a quorum after the removal of a member. It
// also returns nil if there is no such member.
func (s Status) Removing(id uint64) error {
	for _, m := range s.Members {
		if m.ID != id {
			continue
		}
		if after := s.Quorum().without(m); !after.Has() {
			return &QuorumError{Change: "removing " + m.String(), After: after}
		}
	}
	return nil
}

// RemovingEach returns nil if members can be removed in this order, with a quorum after each
// removal.
func (s Status) RemovingEach(ids ...uint64) error {
	for _, id := range ids {
		if err := s.Removing(id); err != nil {
			return err
		}
		s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m MemberStatus) bool { return m.ID == id })
	}
	return nil
}

// Promoting returns nil if the members that answer are a quorum after the promotion of a learner.
func (s Status) Promoting(id uint64) error {
	for _, m := range s.Members {
		if m.ID != id || !m.Learner {
			continue
		}
		after := s.Quorum()
		after.Voters++
		if m.Answers() {
			after.Answers++
		}
		if !after.Has() {
			return &QuorumError{Change: "a vote for " + m.String(), After: after}
		}
	}
	return nil
}

// Distrusting returns s as if the members for which why returns an error did not answer. The etcd of a full master
// may run between two crashes, and no quorum must rest on it.
func (s Status) Distrusting(why func(name string) error) Status {
	s.Members = slices.Clone(s.Members)
	for i, m := range s.Members {
		s.Members[i].Err = cmp.Or(m.Err, why(m.Name))
	}
	return s
}

// Quorum counts the voting members.
func (s Status) Quorum() Quorum {
	var q Quorum
	for _, m := range s.Members {
		if m.Learner {
			continue
		}
		q.Voters++
		if m.Answers() {
			q.Answers++
		}
	}
	return q
}

// UnhealthyError describes a cluster that is not healthy. It may still have its quorum.
type UnhealthyError struct {
	Quorum  Quorum
	Trouble []string // one text per problem
}

func (e *UnhealthyError) Error() string {
	if len(e.Trouble) == 0 {
		return e.Quorum.String()
	}
	return e.Quorum.String() + ": " + strings.Join(e.Trouble, "; ")
}

// CannotLose returns the error for masters that cannot be "removed" or "replaced" (done), because etcd cannot do
// without their members. It has the cause, the members' present trouble if any, and the fix.
func (s Status) CannotLose(masters, done string, cause error, fix string) error {
	if trouble := s.Err(); trouble != nil {
		cause = fmt.Errorf("%w (now %v)", cause, trouble)
	}
	return diag.WithFix(fmt.Errorf("%s cannot be %s: %w", masters, done, cause), fix)
}

// Err returns nil if all members are healthy and follow the same leader in the same cluster, and
// the quorum answers a read.
func (s Status) Err() error {
	var trouble []string
	leaders, clusters := map[uint64]bool{}, map[uint64]bool{}
	for _, m := range s.Members {
		if why := m.Trouble(); why != "" {
			trouble = append(trouble, m.String()+" "+why)
		}
		if m.Answers() {
			leaders[m.LeaderID], clusters[m.ClusterID] = true, true
		}
	}
	if len(leaders) > 1 {
		trouble = append(trouble, "members follow different leaders")
	}
	if len(clusters) > 1 {
		trouble = append(trouble, "members are of different clusters")
	}
	if s.ReadErr != nil {
		trouble = append(trouble, s.ReadErr.Error())
	}
	q := s.Quorum()
	if len(trouble) == 0 && q.Has() {
		return nil
	}
	return &UnhealthyError{Quorum: q, Trouble: trouble}
}
