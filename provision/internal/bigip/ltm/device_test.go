package ltm

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// This file has what real devices are known or feared to do otherwise than one would think.

func TestWhatIsSentIsWhatF5sClientsSend(t *testing.T) {
	b := newBench(t, usual())
	s := withHTTP(web(1))
	s.Ports[0].Monitor = Monitor{Kind: MonitorHTTP, Path: "/a?b=1&c=2"}
	b.sync(s)
	b.save()
	var sent string
	for _, w := range b.device.Writes() {
		sent += w.Body + "\n"
	}
	for _, want := range []string{
		`{"name":"/Common/tcp","context":"all"}`, "GET /a?b=1&c=2 ", `"enforcement":{"maxHeaderCount":256,"maxHeaderSize":131072}`, `"options":[{"partitions":"{ k8s }"}]`,
	} {
		if !strings.Contains(sent, want) {
			t.Errorf("%s is not in:\n%s", want, sent)
		}
	}
}

func TestATCPProfileOfOthersStays(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.do("PATCH", webVirtual, `{"profiles": [{"name": "/Common/f5-tcp-progressive"}]}`)
	b.expectWrites(func() { b.resync(web(1)) })
	if result := b.sync(named("web", 11, web(1))); !result.Exists || !strings.Contains(b.device.Dump(), "f5-tcp-progressive") {
		t.Errorf("got %+v and %s", result, b.device.Dump())
	}
}

func TestReadsThatAreNotNeededMayBeDenied(t *testing.T) {
	b := newBench(t, usual())
	b.device.Deny("GET sys/ready", "GET auth/partition", "GET cm/failover-status")
	b.sync(web(1))
	b.device.SetPhase(bigiptest.Loading)
	if err := b.Load(t.Context()); err == nil || len(b.Services()) != 1 {
		t.Errorf("while it loads: %v, %v", err, b.Services())
	}
}

func TestListsAreReadInPages(t *testing.T) {
	b := newBench(t, usual())
	for _, s := range many(120) {
		s.Ports[0].Members = nil
		b.sync(s)
	}
	b.restart()
	b.onRequest(func(r *http.Request) {
		if q := r.URL.Query(); q.Has("expandSubcollections") && q.Get("$top") != "100" {
			t.Errorf("asked for %s", r.URL)
		}
	})
	if b.must(b.Load(t.Context())); len(b.Services()) != 120 {
		t.Errorf("found %d", len(b.Services()))
	}
}

func TestAPairIsSyncedWhateverItsWords(t *testing.T) {
	for _, o := range []bigiptest.PairOptions{{}, {OtherPending: true}, {Lag: 3}, {OtherPending: true, AutoSync: true}} {
		t.Run(fmt.Sprintf("%+v", o), func(t *testing.T) {
			b := newPair(t, o)
			b.sync(web(1))
			for range 6 {
				b.save()
				b.pass(time.Second)
			}
			b.expectInSync()
			b.pass(time.Hour)
			b.expectWrites(b.save)
		})
	}
}

func TestAPartitionOutsideTheDeviceGroupIsNamed(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	b.do("PATCH", "sys/folder/~k8s", `{"deviceGroup": "none", "inheritedDevicegroup": "false"}`)
	b.sync(web(1))
	if err := b.Save(t.Context()); !errors.Is(err, ErrNotSynced) || !strings.Contains(err.Error(), "in no device group") {
		t.Errorf("got %v", err)
	}
}

func TestTokensThatCannotBeDeletedLastLonger(t *testing.T) {
	b := newBench(t, usual())
	logins := 0
	b.onRequest(func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/login") {
			logins++
		} else if r.Method == http.MethodDelete {
			r.URL.Path = "/mgmt/shared/authz/tokens" // which only an administrator may delete
		}
	})
	for range 30 {
		b.must(b.Load(t.Context()))
		b.pass(19 * time.Minute)
	}
	if logins > 3 {
		t.Errorf("%d logins in ten hours", logins)
	}
}

func TestAWriteThatIsNotKeptIsGivenUpAlsoInShortTurns(t *testing.T) {
	b := newBench(t, usual())
	b.Balancer = New(b.clients, "k8s", "cluster-1", Options{Now: b.now, Turn: time.Millisecond})
	b.onRequest(func(r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(strings.Replace(string(body), "131072", "65536", 1)))
		b.pass(10 * time.Millisecond)
	})
	for range 20 {
		if result, err := b.Sync(t.Context(), withHTTP(web(1))); !errors.Is(err, ErrUnfinished) {
			if !result.Exists || !strings.Contains(fmt.Sprint(err), "does not keep it") {
				t.Errorf("got %+v, %v", result, err)
			}
			return
		}
	}
	t.Error("it does not end")
}
