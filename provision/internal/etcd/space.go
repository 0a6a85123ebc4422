package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/droverctl/drover/provision/internal/wait"
)

// This file has the requests that give a full database room again.

// The alarms in MemberStatus.Alarms.
const (
	NoSpace = "NOSPACE"
	Corrupt = "CORRUPT"
)

// rewriteLimit is the timeout of a compaction or defragmentation, which may rewrite gigabytes.
const rewriteLimit = 30 * time.Minute

// Raising returns the first member that raises an alarm, and whether there is one.
func (s Status) Raising(alarm string) (MemberStatus, bool) {
	i := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return slices.Contains(m.Alarms, alarm) })
	if i < 0 {
		return MemberStatus{}, false
	}
	return s.Members[i], true
}

// Compact drops all revisions but the current one. It returns when each of the members has freed their pages: a
// defragmentation before that would copy them.
func (c *Client) Compact(ctx context.Context, members ...Member) error {
	var revision int64
	for _, m := range members {
		err := c.rewrite(ctx, m, func(ctx context.Context, one *conn) error {
			if revision == 0 {
				now, err := one.Get(ctx, "health")
				if err != nil {
					return err
				}
				revision = now.Header.Revision
			}
			// A member that has this compaction already answers when it has finished it.
			_, err := one.Compact(ctx, revision, clientv3.WithCompactPhysical())
			if errors.Is(err, rpctypes.ErrCompacted) {
				return nil
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("etcd: compact on %s: %w", m, err)
		}
	}
	return nil
}

// Defragment has a member rewrite its database file without the free pages. The member answers no request meanwhile,
// and goes on if ctx ends. The caller checks the quorum and the disk.
func (c *Client) Defragment(ctx context.Context, m Member) error {
	err := c.rewrite(ctx, m, func(ctx context.Context, one *conn) error {
		_, err := one.Defragment(ctx, m.ClientURLs[0])
		return err
	})
	if err != nil {
		return fmt.Errorf("etcd: defragment %s: %w", m, err)
	}
	return nil
}

// Serves returns nil if a member answers a read through the quorum, and so has caught up with the others.
func (c *Client) Serves(ctx context.Context, m Member) error {
	one, err := c.open(m.ClientURLs...)
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := wait.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	_, err = one.Get(ctx, "health")
	return one.cause(err)
}

// rewrite calls do with a connection to one member, if Config.Permit allows a change now. Permit's deadline does not
// apply: the work may take longer, and a client cannot stop it.
func (c *Client) rewrite(ctx context.Context, m Member, do func(context.Context, *conn) error) error {
	if err := c.permitted(ctx, func(context.Context) error { return nil }); err != nil {
		return err
	}
	one, err := c.open(m.ClientURLs...)
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := wait.WithTimeout(ctx, rewriteLimit)
	defer cancel()
	return one.cause(do(ctx, one))
}

// testKey is written and deleted to prove that etcd takes writes. Kubernetes has its keys below /registry.
const testKey = "/drover/write-test"

// AllowWrites clears the alarm NOSPACE of all members, former ones too, and then writes and deletes a key. It leaves
// other alarms. s says which members to ask.
func (c *Client) AllowWrites(ctx context.Context, s Status) error {
	err := c.changeMembers(ctx, s, func(ctx context.Context, voters *conn) error {
		raised, err := voters.AlarmList(ctx)
		if err != nil {
			return err
		}
		for _, a := range raised.Alarms {
			if a.Alarm != etcdserverpb.AlarmType_NOSPACE {
				continue
			}
			if _, err := voters.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
				return err
			}
		}
		if _, err := voters.Put(ctx, testKey, ""); err != nil {
			return err
		}
		_, err = voters.Delete(ctx, testKey)
		return err
	})
	if err != nil {
		return fmt.Errorf("etcd: clear the alarm and write: %w", err)
	}
	return nil
}
