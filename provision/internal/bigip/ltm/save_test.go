package ltm

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func (b *bench) save() {
	b.Helper()
	b.must(b.Save(b.Context()))
}

func (b *bench) expectInSync() {
	b.Helper()
	if b.device.Dump() != b.peer.Dump() {
		b.Fatalf("one unit has:\n%s\nthe other:\n%s", b.device.Dump(), b.peer.Dump())
	}
}

func TestPainWritesWaitForADelay(t *testing.T) {
	b := newBench(t, usual())
	members, saves := []int{}, 0
	for n := 1; n <= 25; n++ {
		members = append(members, n)
		b.sync(web(members...))
		b.expectMembers(members...)
		saves += len(b.writes(b.save))
		b.pass(time.Second)
	}
	if saves != 3 {
		t.Errorf("saved %d times in 25 s", saves)
	}
	b.pass(5 * time.Second)
	b.device.FailWrite(1, false)
	if err := b.Save(t.Context()); !errors.Is(err, ErrNotSaved) {
		t.Errorf("got %v", err)
	}
	b.pass(10 * time.Second)
	b.expectWrites(b.save, "POST sys/config")
	b.pass(time.Hour)
	b.expectWrites(b.save)
	b.device.Reboot()
	b.expectMembers(members...)
}

func TestAUserWhoMayNotSave(t *testing.T) {
	b := newBench(t, bigiptest.Options{})
	b.sync(web(1))
	_ = b.Save(t.Context())
	b.pass(30 * time.Second)
	requests := b.device.Requests()
	if err := b.Save(t.Context()); !errors.Is(err, ErrNotSaved) || b.device.Requests() != requests {
		t.Errorf("got %v after %d requests", err, b.device.Requests()-requests)
	}
	if err := b.RemoveAll(t.Context()); !errors.Is(err, ErrNotSaved) || len(b.Services()) > 0 {
		t.Errorf("got %v, and %v is left", err, b.Services())
	}
}

func TestTheActiveUnitIsWrittenToAndTheGroupSynced(t *testing.T) {
	for _, auto := range []bool{false, true} {
		b := newPair(t, bigiptest.PairOptions{AutoSync: auto})
		b.sync(web(1, 2))
		b.save()
		if b.expectInSync(); len(b.peer.Writes()) > 0 {
			t.Errorf("written to the standby: %v", b.peer.Writes())
		}
		b.device.Failover()
		b.expectWrites(func() { b.resync(web(1, 2)) })
		b.device.Failover()
		before := len(b.peer.Writes())
		b.sync(web(1, 2, 3))
		b.save()
		b.expectMembers(1, 2, 3)
		if b.expectInSync(); len(b.peer.Writes()) > before {
			t.Errorf("written to the standby: %v", b.peer.Writes())
		}
	}
}

func TestAFailoverAtEveryWrite(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	for n := range 5 {
		b.sync(web(1, 2))
		b.save()
		at := len(b.device.Writes()) + len(b.peer.Writes()) + n
		b.onRequest(func(r *http.Request) {
			b.pass(2 * time.Second)
			if r.Method != http.MethodGet && len(b.device.Writes())+len(b.peer.Writes()) == at {
				b.device.Failover()
			}
		})
		b.sync(web(2, 3))
		b.before.Store(nil)
		b.resync(web(2, 3))
		b.save()
		b.expectMembers(2, 3)
		b.expectInSync()
	}
}

func TestTheActiveUnitGoesOff(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	b.sync(web(1, 2))
	b.save()
	b.device.SetPhase(bigiptest.Off)
	b.sync(web(1, 2, 3))
	b.expectMembers(1, 2, 3)
	if err := b.Save(t.Context()); !errors.Is(err, ErrNotSaved) {
		t.Errorf("got %v", err)
	}
	b.device.SetPhase(bigiptest.Running)
	b.save()
	b.expectInSync()
}

func TestAStandbyUnitIsNotWrittenTo(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	b.clients = b.clients[:1]
	b.restart()
	b.expectWrites(func() { b.refused(web(1), "not the active unit") })
}

func TestChangesOfThePeerAreNotOverwritten(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	_, err := b.peer.Do("POST", "ltm/pool", `{"name":"/Common/theirs"}`)
	b.must(err)
	before := b.peer.Dump()
	b.sync(web(1))
	if err := b.Save(t.Context()); !errors.Is(err, ErrNotSaved) || b.peer.Dump() != before {
		t.Errorf("got %v, and the peer has:\n%s", err, b.peer.Dump())
	}
}

func TestAfterARestartOnlyOwnChangesAreSynced(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	b.sync(web(1))
	b.restart()
	b.expectWrites(func() { b.sync(web(1)); b.save() }, "POST cm", "POST sys/config")
	b.expectInSync()
	b.do("POST", "ltm/pool", `{"name":"/Common/unfinished"}`)
	b.restart()
	b.expectWrites(func() { b.sync(web(1)); b.save() })
}
