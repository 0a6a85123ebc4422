package defrag

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/assess/etcdquota"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// settleLimit is how long to wait for members that are busy, or catch up after a defragmentation.
const settleLimit = 2 * time.Minute

// step returns a step that is pending until this run has performed it. reason is shown in the plan. do checks its own
// result.
func step(kind, name, reason string, do func(context.Context, run) error, needs ...plan.ID) resource.Step {
	id := plan.NewID(plan.ClusterHost, kind, name)
	return resource.Once(id, plan.State{"done": reason}, plan.State{"done": "yes"}, needs, func(ctx context.Context, w resource.Env) error {
		client, err := w.Cluster.Etcd()
		if err != nil {
			return err
		}
		defer client.Close()
		return do(ctx, run{w, client})
	})
}

// run is what a step works with.
type run struct {
	resource.Env
	etcd *etcd.Client
}

// await reads etcd's status until check accepts it, and returns it. It fails at once if a member is corrupt.
func (r run) await(ctx context.Context, what string, check func(context.Context, etcd.Status) error) (s etcd.Status, _ error) {
	err := wait.For(ctx, wait.Condition{What: what, Limit: settleLimit, Check: func(ctx context.Context) (err error) {
		if s, err = r.etcd.Status(ctx); err != nil {
			return err
		}
		if err := intact(s); err != nil {
			return wait.Permanent(err)
		}
		return check(ctx, s)
	}}, r.Waiting)
	return s, err
}

// answering returns a member's status, or an error unless it answers.
func answering(s etcd.Status, m etcd.Member) (etcd.MemberStatus, error) {
	i := slices.IndexFunc(s.Members, func(o etcd.MemberStatus) bool { return o.ID == m.ID })
	switch {
	case i < 0:
		return etcd.MemberStatus{}, wait.Permanent(fmt.Errorf("%s is no longer a member", m))
	case !s.Members[i].Answers():
		return etcd.MemberStatus{}, fmt.Errorf("%s %s", m, s.Members[i].Trouble())
	}
	return s.Members[i], nil
}

// compact returns the step that drops the history.
func compact(on []etcd.MemberStatus) resource.Step {
	var members []etcd.Member
	for _, m := range on {
		members = append(members, m.Member)
	}
	return step("etcd-compact", "history", "all revisions but the current one are dropped", func(ctx context.Context, r run) error {
		return r.etcd.Compact(ctx, members...)
	})
}

// defragment returns the step that rewrites a member's file. Only the last member may lead meanwhile.
func defragment(planned etcd.MemberStatus, last bool, after plan.ID) resource.Step {
	m := planned.Member
	reason := fmt.Sprintf("its file takes %s, of which %s are in use", listing.Bytes(planned.DBSize), listing.Bytes(planned.DBInUse))
	if planned.Leader {
		reason += "; it leads"
	}
	return step("etcd-defrag", m.Name, reason, func(ctx context.Context, r run) error {
		var before, now etcd.MemberStatus
		_, err := r.await(ctx, "etcd to be able to spare "+m.Name, func(ctx context.Context, s etcd.Status) (err error) {
			if before, err = answering(s, m); err != nil {
				return err
			}
			if err := errors.Join(s.ReadErr, s.CanStop(m.Name)); err != nil || last || !before.Leader {
				return err
			}
			return errors.Join(errors.New("it has become the leader"), r.etcd.MoveLeader(ctx, m.ID))
		})
		if err != nil {
			return err
		}
		master, err := r.Host(m.Name)
		if err != nil {
			return err
		}
		if err := checkDisk(ctx, master, before.DBInUse); err != nil {
			return err
		}
		if err := r.etcd.Defragment(ctx, m); err != nil {
			return err
		}
		_, err = r.await(ctx, m.Name+" to catch up", func(ctx context.Context, s etcd.Status) (err error) {
			if now, err = answering(s, m); err != nil {
				return err
			}
			return r.etcd.Serves(ctx, m)
		})
		if err == nil {
			r.AddNote(fmt.Sprintf("its file took %s, and takes %s now", listing.Bytes(before.DBSize), listing.Bytes(now.DBSize)))
		}
		return err
	}, after)
}

// checkDisk returns an error unless the disk of a member has room for a copy of the inUse bytes of its database.
func checkDisk(ctx context.Context, master host.Reader, inUse int64) error {
	df := host.Cmd{Argv: []string{"df", "--output=avail", "-k", "--", manifests.EtcdDataDir + "/member/snap"}}
	free, err := host.Query(ctx, master, "read the free disk space", df, func(res host.Result) (int64, error) {
		words := strings.Fields(string(res.Stdout))
		if res.Exit != 0 || len(words) == 0 {
			return 0, fmt.Errorf("df: exit code %d: %s", res.Exit, strings.TrimSpace(string(res.Stderr)))
		}
		kib, err := strconv.ParseInt(words[len(words)-1], 10, 64)
		return kib << 10, err
	})
	// The copy's pages are filled to nine tenths. etcd stops if it cannot allocate its next log file, of 64 MB.
	if need := inUse + inUse/8 + 128<<20; err == nil && free < need {
		return diag.WithFix(fmt.Errorf("%s has %s free for %s, and a defragmentation needs %s", master.Name(), listing.Bytes(free), manifests.EtcdDataDir, listing.Bytes(need)),
			"make room on that disk, and run `drover etcd defrag` again")
	}
	return err
}

// leastRoom is the room below its quota, in bytes, that a member needs for the alarm to be cleared. With less, one
// large write raises it again.
const leastRoom = 2 << 20

// allowWrites returns the step that clears the alarm if there is room, and proves a write.
func allowWrites(planned etcd.Status, after plan.ID) resource.Step {
	reason := "it is cleared if it is raised, and a write is tested"
	if m, raised := planned.Raising(etcd.NoSpace); raised {
		reason = m.String() + " raises it; it is cleared if there is room, and a write is tested"
	}
	return step("etcd-alarm", etcd.NoSpace, reason, func(ctx context.Context, r run) error {
		var fullest etcd.MemberStatus
		var full bool
		_, err := r.await(ctx, "etcd to take a write", func(ctx context.Context, s etcd.Status) error {
			fullest = etcdquota.Fullest(s.Members)
			if full = fullest.DBQuota > 0 && fullest.DBSize+leastRoom > fullest.DBQuota; full {
				return nil
			}
			return r.etcd.AllowWrites(ctx, s)
		})
		if err != nil || !full && !etcdquota.Near(fullest) {
			return err
		}
		text := diag.FixBelow.Join(fmt.Sprintf("%s; %s", etcdquota.Size(fullest), etcdquota.AskObjects(ctx, r.Cluster)), etcdquota.MakeRoom)
		if full {
			return errors.New("etcd is still full: " + text)
		}
		r.AddNote("etcd takes writes, but is still nearly full: " + text)
		return nil
	}, after)
}
