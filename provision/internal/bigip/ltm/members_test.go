package ltm

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

const (
	disable = ` {"session":"user-disabled"}`
	offline = ` {"session":"user-disabled","state":"user-down"}`
)

func (b *bench) connections(member int, n int64) {
	b.device.SetStats(b.poolName(), b.memberName(member), bigiptest.Stats{Connections: n})
}

func (b *bench) health(up bool, members ...int) {
	for _, n := range members {
		b.device.SetHealth(b.poolName(), b.memberName(n), up)
	}
}

func TestOneWriteForANewMemberAndFourForOneThatGoes(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2))
	b.expectWrites(func() { b.sync(web(2, 3)) },
		"POST "+webPool+"/members",
		"PATCH "+webMember(1)+disable, "PATCH "+webMember(1)+offline, "DELETE "+webMember(1), "DELETE ltm/node/~k8s~@10.1.0.1")
}

func TestAMemberDrainsBeforeItGoes(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2, 3, 4))
	b.connections(1, 5)
	b.connections(2, 1)
	result := b.sync(web(-1, -2, 3, 4))
	if m := result.Ports[0].Members[0]; !m.Draining || m.Connections != 5 || result.Again == 0 {
		t.Errorf("got %+v", result)
	}
	b.pass(time.Hour) // while it is listed there is no deadline
	b.sync(web(-1, -2, 3, 4))
	b.sync(web(3, 4))
	b.expectMembers(-1, -2, 3, 4)
	b.connections(1, 0)
	b.pass(29 * time.Second)
	b.sync(web(3, 4))
	b.expectMembers(-2, 3, 4)
	b.pass(time.Second)
	if result := b.sync(web(3, 4)); result.Again != 0 {
		t.Errorf("again in %s", result.Again)
	}
	b.expectMembers(3, 4)
}

func TestMissingStatsAreNotZero(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2))
	b.onRequest(func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/stats") {
			r.URL.Path = "/mgmt/tm/sys/version"
		}
	})
	b.sync(web(2))
	b.expectMembers(-1, 2)
}

func TestTheLastMemberServesUntilANewOneIsUp(t *testing.T) {
	b := newBench(t, bigiptest.Options{})
	b.sync(web(1))
	b.health(true, 1)
	result := b.sync(web(-1, 2))
	if b.expectMembers(1, 2); result.Ports[0].Members[1].Up || result.Again == 0 || len(result.Warnings) != 1 {
		t.Errorf("got %+v", result)
	}
	b.health(true, 2)
	result = b.sync(web(-1, 2))
	if b.expectMembers(-1, 2); !result.Ports[0].Members[1].Up {
		t.Errorf("got %+v", result)
	}
}

func TestFormerMembersServeOnlyUntilANewOneIsProbed(t *testing.T) {
	for name, end := range map[string]func(*bench){
		"up": func(b *bench) { b.health(true, 4) }, "down": func(b *bench) { b.health(false, 4) }, "late": func(b *bench) { b.pass(2 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, bigiptest.Options{})
			b.sync(web(1, 2, 3))
			b.health(true, 1, 2, 3)
			b.sync(web(4))
			b.expectMembers(1, 2, 3, 4)
			end(b)
			b.sync(web(4))
			b.expectMembers(4)
		})
	}
}

func TestMostMembersDrainAtOnce(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2, 3, 4, 5))
	b.sync(web(1, -2, -3, -4, -5))
	b.expectMembers(1, -2, -3, -4, -5)
}

func TestClientsDoNotPersistToADrainingMember(t *testing.T) {
	b := newBench(t, usual())
	s := web(1, 2)
	s.Affinity = time.Hour
	b.sync(s)
	s.Ports = web(-1, 2).Ports
	b.expectWrites(func() { b.sync(s) }, "PATCH "+webMember(1)+offline)
	s.Ports = web(1, 2).Ports
	b.sync(s)
	if pool, _ := b.device.Pool(b.poolName()); !pool.Members[0].Accepts() {
		t.Errorf("got %+v", pool.Members[0])
	}
}

func TestANodeStaysWhileAnotherServiceUsesIt(t *testing.T) {
	b := newBench(t, usual())
	empty := b.device.Dump()
	b.sync(web(1))
	b.sync(named("api", 11, web(1)))
	b.must(b.Remove(t.Context(), "shop", "api"))
	b.expectMembers(1)
	b.must(b.Remove(t.Context(), "shop", "web"))
	if got := b.device.Dump(); got != empty || len(b.Services()) > 0 {
		t.Errorf("left: %s", got)
	}
}

func TestPainMembersAreNotAddedAgainAfterReadinessFlaps(t *testing.T) {
	b := newBench(t, usual())
	for _, connections := range []int64{0, 1} {
		b.sync(web(1, 2))
		b.connections(1, connections)
		b.sync(web(2))
		b.sync(web(1, 2))
		b.expectMembers(1, 2)
	}
	b.sync(web(-1, 1, 2)) // a new pod has the address of an old one
	b.expectMembers(1, 2)
}

func TestPainAllMembersAreDeletedWhenOnePodRestarts(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2, 3))
	for _, w := range b.writes(func() { b.sync(web(1, 2, 4)) }) {
		if !strings.Contains(w, "10.1.0.3") && w != "POST "+webPool+"/members" {
			t.Errorf("written: %s", w)
		}
	}
	b.expectMembers(1, 2, 4)
}

func TestPainMembersAreStaleUntilARestart(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2))
	b.must(b.Save(t.Context()))
	b.sync(web(2, 3))
	b.device.Reboot()
	b.expectMembers(1, 2)
	b.resync(web(2, 3))
	b.expectMembers(2, 3)
}

// No monitor may be there to find it down, and its clients would send into the void.
func TestAMemberForUDPGoesWithItsFlows(t *testing.T) {
	b := newBench(t, usual())
	s := web(1, 2)
	s.Ports[0].Protocol = UDP
	b.device.SetStats(b.sync(s).Ports[0].Pool, b.memberName(1), bigiptest.Stats{Connections: 1})
	s.Ports[0].Members = s.Ports[0].Members[1:]
	if members := b.sync(s).Ports[0].Members; len(members) != 1 {
		t.Errorf("got %+v", members)
	}
}
