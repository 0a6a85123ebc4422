package fence

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/controller/loop"
)

func TestWhenTheAPIServerIsKilled(t *testing.T) {
	always := func(int) bool { return true }
	for name, c := range map[string]struct {
		lost            func(second int) bool
		other, noLeader bool
		want            []int // seconds
	}{
		"all is well":                 {func(int) bool { return false }, true, false, nil},
		"its etcd is down":            {always, true, false, []int{26, 52}},
		"it is cut off":               {always, false, true, []int{26, 52}},
		"etcd is slow on all masters": {always, false, false, nil},
		"its etcd restarts":           {func(s int) bool { return s < 24 }, true, true, nil},
		"its etcd answers at times":   {func(s int) bool { return s%20 != 0 }, true, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				began := time.Now()
				second := func() int { return int(time.Since(began).Seconds()) }
				var got []int
				fence{
					lostEtcd:    func(context.Context) bool { return c.lost(second()) },
					otherServes: func(context.Context) bool { return c.other },
					noLeader:    func(context.Context) bool { return c.noLeader },
					kill:        func(context.Context) { got = append(got, second()) },
				}.Run(ctx)
				if !slices.Equal(got, c.want) {
					t.Errorf("killed at the seconds %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestHasLine(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, "[+]ping ok\n[-]etcd failed: reason withheld\nreadyz check failed\n")
	}))
	defer server.Close()
	page, err := loop.Page(t.Context(), nil, server.URL)
	if err != nil || !hasLine(page, "[-]etcd failed") || hasLine(page, "ok") {
		t.Errorf("want an API server that has lost its etcd, and is not ready: %q, %v", page, err)
	}
}
