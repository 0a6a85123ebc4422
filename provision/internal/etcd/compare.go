package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/droverctl/drover/provision/internal/wait"
)

// This file compares the members' data. Raft does not: it takes two logs with the same index and term for equal.
//
// A member answers a read through the quorum only when it has applied all that any member had applied before. So it
// does not lag then, neither in its revision nor in its compactions.

const (
	// compareLimit is the timeout of a comparison. A hash reads the whole database, which may have gigabytes.
	compareLimit = time.Minute
	// compareRounds is how often members are hashed, if compactions keep coming between their answers.
	compareRounds = 6
)

// witness is a member that is being compared.
type witness struct {
	Member
	conn *conn
	err  error // why it is left out from then on

	first, second int64 // its revisions at two reads; all first reads end before any second one begins
	hash          hash
}

// hash is a member's hash of its history from one revision to another. The zero value means "not hashed".
type hash struct {
	compacted, revision int64
	sum                 uint32
}

// Compare hashes the data of the voting members that answer in s, at one revision. Writes, lag and compactions make
// no difference. It changes nothing, but each member reads its whole database: twice, if they seem to differ.
func (c *Client) Compare(ctx context.Context, s Status) (a Agreement) {
	ctx, cancel := wait.WithTimeout(ctx, compareLimit)
	defer cancel()
	var all []*witness
	for _, m := range s.Members {
		if m.Learner || !m.Answers() {
			a.Skipped = append(a.Skipped, m.String())
			continue
		}
		one, err := c.open(m.ClientURLs[0])
		if err != nil {
			return Agreement{Err: err}
		}
		defer one.Close()
		all = append(all, &witness{Member: m.Member, conn: one})
	}
	sides := c.settle(ctx, all)
	serving := sides
	for _, w := range all {
		if w.err != nil && c.strayed(ctx, w, serving) {
			w.err, sides = nil, append(sides, []*witness{w})
		}
	}
	for i, group := range sides {
		side := Side{Members: namesOf(group), Revision: group[0].second, Serves: i < len(serving)}
		if len(sides) > 1 { // helps to choose one
			if count, err := group[0].conn.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithSerializable()); err == nil {
				side.Keys = count.Count
			}
		}
		a.Sides = append(a.Sides, side)
	}
	for _, w := range all {
		if w.err != nil {
			a.Err = errors.Join(a.Err, fmt.Errorf("%s: %w", w, w.err))
		}
	}
	return a
}

// strayed reports whether a member that answers no read through the quorum has a history that none of the sides has.
// Such a member never catches up, unlike one that lags.
func (c *Client) strayed(ctx context.Context, w *witness, sides [][]*witness) bool {
	if len(sides) == 0 || c.memberStatus(ctx, w.Member).Err != nil { // a frozen one would use up compareLimit
		return false
	}
	own, err := w.conn.HashKV(ctx, w.ClientURLs[0], 0)
	if err != nil {
		return false
	}
	w.second = own.HashRevision
	mayBeOf := func(side []*witness) bool {
		if _, err := c.revision(ctx, side[0]); err != nil {
			return true
		}
		other, err := side[0].conn.HashKV(ctx, side[0].ClientURLs[0], own.HashRevision)
		if err != nil {
			return !errors.Is(err, rpctypes.ErrFutureRev)
		}
		return other.CompactRevision != own.CompactRevision || other.Hash == own.Hash
	}
	return !slices.ContainsFunc(sides, mayBeOf)
}

// settle returns the groups of members with the same data. A difference counts when two rounds find the same
// groups with the same compactions: members that a compaction had not reached in one round have it in the next.
func (c *Client) settle(ctx context.Context, all []*witness) [][]*witness {
	var before string
	for range compareRounds {
		sides, whole := c.round(ctx, all)
		found := ""
		for _, side := range sides {
			found += fmt.Sprintln(namesOf(side), side[0].hash.compacted)
		}
		switch {
		case !whole:
		case len(sides) <= 1 || found == before:
			return sides
		default:
			before = found
		}
	}
	ask(all, func(*witness) error { return errors.New("compactions kept coming between the hashes") })
	return nil
}

// round groups the members by their revisions, and each group by its hashes. whole is false if a group could not be
// hashed at one revision.
func (c *Client) round(ctx context.Context, all []*witness) (sides [][]*witness, whole bool) {
	all = ask(all, func(w *witness) (err error) { w.first, err = c.revision(ctx, w); return err })
	all = ask(all, func(w *witness) (err error) { w.second, err = c.revision(ctx, w); return err })
	for _, group := range byRevision(all) {
		if len(group) == 1 {
			group[0].hash, sides = hash{}, append(sides, group)
			continue
		}
		group = hashAll(ctx, group)
		same := map[hash][]*witness{}
		for _, w := range group {
			if w.hash.revision == 0 || w.hash.revision != group[0].hash.revision {
				return nil, false
			}
			same[w.hash] = append(same[w.hash], w)
		}
		for _, side := range same {
			sides = append(sides, side)
		}
	}
	slices.SortFunc(sides, func(a, b []*witness) int { return slices.Compare(namesOf(a), namesOf(b)) })
	return sides, true
}

// byRevision parts members that cannot have the same data: the second read of one is behind the first of the other.
// They may have no revision in common at which they could be hashed.
func byRevision(all []*witness) (groups [][]*witness) {
	var reached int64
	for _, w := range slices.SortedFunc(slices.Values(all), func(a, b *witness) int { return cmp.Compare(a.first, b.first) }) {
		if len(groups) == 0 || w.first > reached {
			groups = append(groups, nil)
		}
		groups[len(groups)-1], reached = append(groups[len(groups)-1], w), max(reached, w.second)
	}
	return groups
}

// hashAll hashes members at the newest revision that all have, and returns those that answered.
func hashAll(ctx context.Context, group []*witness) []*witness {
	at := slices.MinFunc(group, func(a, b *witness) int { return cmp.Compare(a.second, b.second) }).second
	// Asked for the revision of a compaction, a member tells the hash from before it, unless it has restarted since. If
	// nothing was written since the last round, 0 means the same revision, and is always hashed anew.
	if at == group[0].hash.revision {
		at = 0
	}
	return ask(group, func(w *witness) error {
		w.hash = hash{}
		h, err := w.conn.HashKV(ctx, w.ClientURLs[0], at)
		if err == nil {
			w.hash = hash{h.CompactRevision, h.HashRevision, h.Hash}
		} else if errors.Is(err, rpctypes.ErrCompacted) {
			return nil
		}
		return err
	})
}

// revision returns a member's revision at a read through the quorum.
func (c *Client) revision(ctx context.Context, w *witness) (int64, error) {
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	read, err := w.conn.Get(ctx, "health")
	if err != nil {
		return 0, fmt.Errorf("read through the quorum: %w", err)
	}
	return read.Header.Revision, nil
}

// ask calls do for all members that have not failed yet, at once. It returns those that still have not.
func ask(all []*witness, do func(*witness) error) []*witness {
	var wg sync.WaitGroup
	for _, w := range all {
		if w.err == nil {
			wg.Go(func() { w.err = w.conn.cause(do(w)) })
		}
	}
	wg.Wait()
	return slices.DeleteFunc(slices.Clone(all), func(w *witness) bool { return w.err != nil })
}

// namesOf returns the members' names, sorted.
func namesOf(group []*witness) (out []string) {
	for _, w := range group {
		out = append(out, w.Name)
	}
	slices.Sort(out)
	return out
}
