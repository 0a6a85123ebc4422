package etcd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Losing returns the quorum as it would be if the named members stopped answering.
func (s Status) Losing(names ...string) Quorum {
	q := s.Quorum()
	for _, m := range s.Members {
		if slices.Contains(names, m.Name) && !m.Learner && m.Answers() {
			q.Answers--
		}
	}
	return q
}

// ErrNoQuorum means that there was no quorum when it was checked, so that stopping another member
// loses nothing. A single check can be wrong, because it may coincide with an election.
var ErrNoQuorum = errors.New("etcd has no quorum")

// CanStop returns nil if the named member can be stopped briefly without losing the quorum. It also returns nil
// for a cluster of one or two voting members, where any restart loses the quorum. Otherwise the error names the
// members that do not answer, and wraps ErrNoQuorum if the quorum is already lost.
func (s Status) CanStop(name string) error {
	now, without := s.Quorum(), s.Losing(name)
	// The second test asks whether the loss of one member would cost the quorum even if all were healthy.
	if without.Has() || (Quorum{Voters: now.Voters, Answers: now.Voters - 1}).Spare() < 0 {
		return nil
	}
	var trouble []string
	for _, m := range s.Members {
		if !m.Learner && !m.Answers() {
			trouble = append(trouble, m.String()+" "+m.Trouble())
		}
	}
	if !now.Has() {
		return fmt.Errorf("%w: %s: %s", ErrNoQuorum, now, strings.Join(trouble, "; "))
	}
	return fmt.Errorf("without it %s: %s", without, strings.Join(trouble, "; "))
}
