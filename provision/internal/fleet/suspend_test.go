package fleet

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
)

func TestSuspend(t *testing.T) {
	for readOnly, connections := range map[bool]int{true: 2, false: 1} {
		h, server := serve(t, "a")
		f := open(t, &inventory.Cluster{Name: "one"})
		f.opts.ReadOnly = readOnly
		if _, err := f.Connect(t.Context(), h); err != nil {
			t.Fatal(err)
		}
		f.Suspend("a")
		if !f.Connected("a") || !slices.Equal(f.Names(), []string{"a"}) || f.Stats().Sent == 0 {
			t.Errorf("read-only %t: the host is forgotten: %v, %+v", readOnly, f.Names(), f.Stats())
		}
		errs := f.Each([]string{"a", "a", "a"}, func(_ int, name string) error {
			_, err := f.Reader(name).Probe(t.Context(), host.Cmd{Argv: []string{"true"}})
			return err
		})
		if err := errors.Join(errs...); err != nil || server.Connections() != connections {
			t.Errorf("read-only %t: %d connections, want %d: %v", readOnly, server.Connections(), connections, err)
		}
		if _, err := f.Writer("a", &lock.Lease{}); (err != nil) != readOnly {
			t.Errorf("read-only %t: Writer: %v", readOnly, err)
		}
	}
}

func TestWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := &window{make(chan struct{}, 1), func() bool { return time.Since(start) < time.Second }}
		w.enter()()
		defer w.enter()()
		if waited := time.Since(start); waited != 0 {
			t.Errorf("waited %s for a free slot", waited)
		}
		w.enter()()
		if waited := time.Since(start); waited != time.Second {
			t.Errorf("waited %s; the processors were busy for 1s", waited)
		}
		if len(w.slots) != 1 {
			t.Error("a host without a slot freed that of another")
		}
	})
}
