package etcd

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

// put writes a value so many times, and returns the revision.
func (cl *cluster) put(t *testing.T, value string, times int) (revision int64) {
	t.Helper()
	for range times {
		r, err := cl.all.Put(t.Context(), "k", value)
		if err != nil {
			t.Fatal(err)
		}
		revision = r.Header.Revision
	}
	return revision
}

func TestMembersAgreeUnderWritesAndCompactions(t *testing.T) {
	cl := start(t, "a", "b", "c")
	s, err := cl.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	agree := func() {
		t.Helper()
		if a := cl.Compare(t.Context(), s); a.String() != "3 members hold the same data" {
			t.Error(a)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	compactions := 0
	writer.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			_, _ = cl.all.Put(ctx, fmt.Sprint(n%7), "v")
			if r, err := cl.all.Delete(ctx, fmt.Sprint(n%5)); err == nil && n%20 == 0 {
				if _, err := cl.all.Compact(ctx, r.Header.Revision); err == nil {
					compactions++
				}
			}
		}
	})
	for range 100 {
		agree()
	}
	stop()
	if writer.Wait(); compactions < 3 {
		t.Errorf("only %d compactions", compactions)
	}

	// Nothing is written after a compaction, whose hash only the members remember that have not restarted.
	cl.put(t, "v", 1)
	if err := cl.Compact(t.Context(), s.Members[0].Member, s.Members[1].Member, s.Members[2].Member); err != nil {
		t.Fatal(err)
	}
	cl.members[2].Stop()
	if a := cl.Compare(t.Context(), s); a.Differs() || a.Err == nil {
		t.Errorf("with a member that has just stopped: %s", a)
	}
	cl.run(t, cl.members[2], "existing", cl.members...)
	if err := cl.members[2].Ready(); err != nil {
		t.Fatal(err)
	}
	agree()
}

// Two clusters stand in for members that have diverged.
func TestMembersDiffer(t *testing.T) {
	a := start(t, "a")
	b := &cluster{binary: a.binary, dir: a.dir, ca: a.ca}
	b.members = append(b.members, b.prepare(t, "b"), b.prepare(t, "c"))
	for _, m := range b.members {
		b.run(t, m, "new", b.members...)
	}
	config := a.config
	config.Endpoints = []string{b.members[0].URL}
	var err error
	if b.Client, err = Connect(config); err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	var both Status
	for _, cl := range []*cluster{a, b} {
		for _, m := range cl.members {
			if err := m.Ready(); err != nil {
				t.Fatal(err)
			}
		}
		s, err := cl.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		both.Members = append(both.Members, s.Members...)
	}
	expect := func(what string, differs bool, withB int) {
		t.Helper()
		if got := a.Compare(t.Context(), both); got.Differs() != differs || len(got.SideOf("b")) != withB {
			t.Errorf("%s: %s", what, got)
		}
	}
	compact := func(cl *cluster, revision int64) {
		if _, err := cl.all.Compact(t.Context(), revision); err != nil {
			t.Fatal(err)
		}
	}
	a.put(t, "same", 3)
	b.put(t, "same", 3)
	expect("the same history", false, 3)
	a.put(t, "one", 1)
	expect("a write that the others never get", true, 2)
	b.put(t, "other", 1)
	expect("another value", true, 2)
	compact(a, 3)
	expect("another compaction", true, 2)
	far := b.put(t, "same", 5)
	compact(b, far)
	expect("no revision in common", true, 2)

	b.put(t, "other", 1)
	b.members[1].Stop()
	a.config.Timeout = time.Second
	expect("it serves no read, and is ahead of the quorum", true, 1)
	a.put(t, "same", 9)
	expect("it serves no read, and has another compaction, as one that lags may", false, 1)
	compact(a, far)
	expect("it serves no read, and has another history", true, 1)
}
