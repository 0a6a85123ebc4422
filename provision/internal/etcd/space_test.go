package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Real members give the room of their history back while NOSPACE is raised, also the followers, and take writes again.
func TestMembersGiveRoomBack(t *testing.T) {
	cl, ctx := start(t, "m1", "m2", "m3"), t.Context()
	eventually(t, "the cluster to be well", cl.healthy)
	for range 8 {
		eventually(t, "a write", func(ctx context.Context) error {
			_, err := cl.all.Put(ctx, "large", strings.Repeat("x", 1<<20))
			return err
		})
	}
	status := func() Status {
		s, err := cl.Status(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := status()
	raiseAlarm(t, cl, s.Members[2])
	members := []Member{s.Members[0].Member, s.Members[1].Member, s.Members[2].Member}
	if err := cl.Compact(ctx, members...); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		if err := cl.Defragment(ctx, m); err != nil {
			t.Fatal(err)
		}
		eventually(t, m.Name+" to serve", func(ctx context.Context) error { return cl.Serves(ctx, m) })
	}
	if s = status(); slices.ContainsFunc(s.Members, func(m MemberStatus) bool { return m.DBSize > 3<<20 }) {
		t.Errorf("a file still has the history: %+v", s.Members)
	}
	eventually(t, "a write", func(ctx context.Context) error { return cl.AllowWrites(ctx, s) })
	eventually(t, "the alarm to be gone", cl.healthy)

	_, err := etcdserverpb.NewMaintenanceClient(cl.all.ActiveConnection()).Alarm(ctx, &etcdserverpb.AlarmRequest{
		Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: members[0].ID, Alarm: etcdserverpb.AlarmType_CORRUPT})
	if err != nil {
		t.Fatal(err)
	}
	if err := cl.AllowWrites(ctx, s); err == nil {
		t.Error("a corrupt cluster takes a write")
	}
	eventually(t, "CORRUPT to stay", func(context.Context) error {
		if _, raised := status().Raising(Corrupt); !raised {
			return errors.New("it was cleared")
		}
		return nil
	})
}
