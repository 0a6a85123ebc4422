package ltm

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// addOthers gives the device objects of another team and of another cluster, some with addresses that web() has too.
func (b *bench) addOthers() {
	b.do("POST", "ltm/node", `{"name":"/Common/db","address":"10.1.0.2"}`)
	b.do("POST", "ltm/node", `{"name":"/k8s/10.1.0.3"}`)
	b.do("POST", "ltm/pool", `{"name":"/k8s/theirs","members":["10.7.0.1:80"]}`)
	b.do("POST", "ltm/virtual", `{"name":"/k8s/theirs","destination":"/k8s/192.0.2.50:443","pool":"/k8s/theirs"}`)
	b.do("POST", "ltm/virtual", `{"name":"/Common/theirs","destination":"/Common/192.0.2.51:443"}`)
	_, err := New(b.clients, "k8s", "cluster-2", Options{}).Sync(b.Context(), named("web", 52, web(4, 9)))
	b.must(err)
}

func TestPainForeignObjectsAreDeleted(t *testing.T) {
	b := newBench(t, usual())
	b.addOthers()
	before := b.device.Dump()
	b.sync(web(1, 2, 3, 4))
	b.expectMembers(1, 2, 3, 4)
	b.sync(elaborate(1, 2, 5))
	b.restart()
	b.must(b.RemoveAll(t.Context()))
	if after := b.device.Dump(); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func TestPainTwoControllersFight(t *testing.T) {
	b := newBench(t, usual())
	other := New(b.clients, "k8s", "cluster-2", Options{})
	both := func() {
		b.resync(web(1, 2))
		b.must(other.Load(t.Context()))
		_, err := other.Sync(t.Context(), named("web", 11, web(2, 3)))
		b.must(errors.Join(err, other.Save(t.Context()), b.Save(t.Context())))
	}
	both()
	b.expectWrites(both)
	if got := b.Services(); len(got) != 1 || got[0].Address != web().Address {
		t.Errorf("got %+v", got)
	}
}

func TestPainProfilesOfOthersAreLost(t *testing.T) {
	b := newBench(t, usual())
	s := web(1)
	b.sync(s)
	b.do("POST", "ltm/profile/http", `{"name":"/k8s/strict"}`)
	b.do("PATCH", webVirtual, `{"profiles":["/Common/tcp","/k8s/strict"]}`)
	b.expectWrites(func() { b.resync(s) })
	s.IdleTimeout = time.Hour
	b.sync(s)
	if v := b.device.Config().Virtuals[b.poolName()]; v.IdleTimeout != time.Hour || !slices.Contains(v.Profiles, "/k8s/strict") {
		t.Errorf("got %+v", v)
	}
	b.must(b.RemoveAll(t.Context()))
	b.do("GET", "ltm/profile/http/~k8s~strict", "")
}

func TestAddressesOfOthersAreNotUsed(t *testing.T) {
	b := newBench(t, usual())
	b.addOthers()
	b.sync(web(1))
	b.must(b.Load(t.Context()))
	for n := byte(50); n <= 52; n++ {
		s := named("api", n, web(1))
		if b.refused(s, "others use the address").Exists || !slices.Contains(b.Taken(), s.Address) {
			t.Errorf("%s counts as free", s.Address)
		}
	}
	if slices.Contains(b.Taken(), web().Address) || slices.Contains(b.Taken(), netip.MustParseAddr("10.1.0.1")) {
		t.Errorf("taken: %v", b.Taken())
	}
}

func TestAnObjectThatWasReplacedSinceItWasReadIsLeft(t *testing.T) {
	for _, path := range []string{webVirtual, webPool, "ltm/monitor/tcp/~k8s~@shop_web_tcp_80_tcp", webMember(1), "ltm/node/~k8s~@10.1.0.1"} {
		for _, remove := range []bool{false, true} {
			if remove && path == webMember(1) {
				continue // it goes with its pool
			}
			b := newBench(t, usual())
			b.sync(web(1, 2))
			b.must(b.Load(t.Context()))
			b.do("PATCH", path, `{"description":"of the network team"}`)
			changed := from(named("web", 11, web(2, 3)), "10.8.0.0/16")
			changed.Ports[0].Monitor.Interval = time.Minute
			for _, w := range b.writes(func() {
				if remove {
					_ = b.Remove(t.Context(), "shop", "web")
				} else {
					_, _ = b.Sync(t.Context(), changed)
				}
				b.must(b.Load(t.Context()))
				b.must(b.Save(t.Context()))
			}) {
				if strings.Contains(w, path) {
					t.Errorf("written: %s", w)
				}
			}
		}
	}
}

func TestAnObjectOfOthersWithOurNameIsNotUsed(t *testing.T) {
	b := newBench(t, usual())
	b.must(b.Load(t.Context()))
	b.do("POST", "ltm/pool", `{"name":"/k8s/@shop_web_tcp_80"}`)
	if b.refused(web(1), "is left as it is").Exists || len(b.device.Config().Virtuals) > 0 {
		t.Error("a virtual server leads to the pool of others")
	}
	b.do("DELETE", webPool, "")
	if !b.sync(web(1)).Exists {
		t.Error("it does not exist")
	}
}

func TestAPoolThatOthersUseStays(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.sync(named("www", 11, web(2)))
	b.do("POST", "ltm/virtual", `{"name":"/k8s/theirs","destination":"/k8s/192.0.2.50:443","pool":"/k8s/@shop_web_tcp_80"}`)
	if err := b.RemoveAll(t.Context()); !errors.Is(err, icontrol.ErrInUse) || len(b.Services()) != 1 {
		t.Errorf("got %v, and %+v is left", err, b.Services())
	}
	b.expectMembers(1)
}

func TestWhatPlaybooksChangeIsPutBack(t *testing.T) {
	for name, requests := range map[string][][3]string{
		"the pool is deleted":            {{"PATCH", webVirtual, `{"pool":"none"}`}, {"DELETE", webPool}},
		"the virtual server is deleted":  {{"DELETE", webVirtual}},
		"the virtual server is disabled": {{"PATCH", webVirtual, `{"disabled":true}`}},
		"the source is changed":          {{"PATCH", webVirtual, `{"source":"10.0.0.0/8"}`}},
		"the monitor is taken off":       {{"PATCH", webPool, `{"monitor":"none"}`}},
		"the members are replaced":       {{"DELETE", webMember(1)}, {"DELETE", webMember(2)}},
		"a member and its node go":       {{"DELETE", webMember(1)}, {"DELETE", "ltm/node/~k8s~@10.1.0.1"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, usual())
			if b.sync(web(1, 2)).Changes[0].Repair {
				t.Error("the first write is a repair")
			}
			want := b.device.Dump()
			for _, r := range requests {
				b.do(r[0], r[1], r[2])
			}
			result := b.resync(web(1, 2))
			if got := b.device.Dump(); got != want || !result.Changes[0].Repair {
				t.Errorf("after %+v:\n%s\nwant:\n%s", result.Changes, got, want)
			}
		})
	}
}

func TestMetadataOfPlaybooksDoesNotMatter(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.do("PATCH", webVirtual, `{"metadata":[{"name":"f5-ansible.version","value":"1"}]}`)
	b.expectWrites(func() { b.resync(web(1)) })
}

func TestADrainingMemberThatIsEnabledDrainsAnew(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2))
	b.connections(1, 1)
	b.sync(web(2))
	b.pass(29 * time.Second)
	b.do("PATCH", webMember(1), `{"session":"user-enabled"}`)
	b.sync(web(2))
	b.pass(29 * time.Second)
	b.sync(web(2))
	b.expectMembers(-1, 2)
}

func TestAMemberOfOthersStays(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.do("POST", webPool+"/members", `{"name":"/k8s/10.1.0.7:8080"}`)
	b.pass(time.Hour)
	result := b.resync(web(1))
	if b.expectMembers(1, 7); len(result.Warnings) != 1 || !result.Ports[0].Members[1].Foreign {
		t.Errorf("got %+v", result)
	}
}

func TestNodesOfOthersComeAndGo(t *testing.T) {
	b := newBench(t, usual())
	b.do("POST", "ltm/node", `{"name":"/Common/gone","address":"10.1.0.3"}`)
	b.must(b.Load(t.Context()))
	b.do("DELETE", "ltm/node/~Common~gone", "")
	b.do("POST", "ltm/node", `{"name":"/Common/db","address":"10.1.0.1"}`)
	b.sync(web(1))
	b.do("POST", "ltm/node", `{"name":"/k8s/app","address":"10.1.0.2"}`)
	b.do("POST", "ltm/node", `{"name":"/k8s/brief","address":"10.1.0.3"}`)
	b.sync(web(1, 2))
	b.do("DELETE", "ltm/node/~k8s~brief", "")
	b.sync(web(1, 2, 3))
	b.do("GET", webMember(3), "")
	b.expectMembers(1, 2, 3)
}

func TestOneMemberThatIsRefusedStopsNoOther(t *testing.T) {
	b := newBench(t, bigiptest.Options{AssumeUp: true})
	b.device.AddPartition("hidden")
	b.do("POST", "ltm/node", `{"name":"/hidden/db","address":"10.1.0.1"}`)
	if !b.refused(web(1, 2), "cannot add member 10.1.0.1:8080").Exists {
		t.Error("it does not exist")
	}
	b.expectMembers(2)
}
