package ltm

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// draw returns the numbers 1 to n in the soak, else some of them, chosen by the seed.
func draw(t *testing.T, some, n int) []int {
	seed := tiertest.Seed(t)
	all := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(t.Name()))))).Perm(n)
	for i := range all {
		all[i]++
	}
	if tiertest.IsSoak() {
		return all
	}
	return all[:min(some, n)]
}

// story takes a Service through its life. A step may fail, and is then run again.
func story() []func(*bench) error {
	var steps []func(*bench) error
	for _, s := range []Service{web(1, 2), web(-1, 2, 5), elaborate(2, 5), named("web", 11, web(5, 6))} {
		steps = append(steps, func(b *bench) error { _, err := b.Sync(b.Context(), s); return err })
	}
	return append(steps, func(b *bench) error { return b.Remove(b.Context(), "shop", "web") })
}

func TestCutOffAtEveryWrite(t *testing.T) {
	undisturbed := newBench(t, usual())
	undisturbed.addOthers()
	var dumps []string
	var counts []int
	for _, step := range story() {
		counts = append(counts, len(undisturbed.writes(func() { undisturbed.must(step(undisturbed)) })))
		dumps = append(dumps, undisturbed.device.Dump())
	}
	for _, c := range []struct{ applied, killed bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			b := newBench(t, usual())
			b.addOthers()
			for _, drawn := range draw(t, 1, slices.Max(counts)) {
				for i, step := range story() {
					n := 1 + (drawn-1)%counts[i]
					b.device.FailWrite(n, c.applied)
					if err := step(b); !errors.Is(err, icontrol.ErrUnavailable) {
						t.Fatalf("write %d of step %d: got %v", n, i, err)
					}
					if c.killed {
						b.restart()
					}
					b.must(step(b))
					b.must(b.Load(t.Context()))
					b.must(b.Save(t.Context()))
					if got := b.device.Dump(); got != dumps[i] {
						t.Fatalf("write %d of step %d:\n%s\nwant:\n%s", n, i, got, dumps[i])
					}
				}
			}
		})
	}
}

func TestARestartOfTheDaemonsAtEveryRequestWritesNothingWrong(t *testing.T) {
	b := newBench(t, usual())
	intact := func() {
		t.Helper()
		if got := b.Services(); len(got) != 1 || len(got[0].Ports[0].Members) < 2 || !got[0].Address.IsValid() {
			t.Fatalf("got %+v", got)
		}
	}
	round := func() error {
		if err := b.Load(t.Context()); err != nil {
			return err
		}
		intact()
		_, err := b.Sync(t.Context(), web(2, 3))
		return err
	}
	b.sync(web(1, 2))
	requests := b.device.Requests()
	want := b.writes(func() { b.must(round()) })
	requests = b.device.Requests() - requests
	for _, length := range []int{1, 1000} {
		for _, n := range draw(t, 3, requests) {
			b.sync(web(1, 2))
			at := b.device.Requests() + n - 1
			b.onRequest(func(*http.Request) {
				if b.device.Requests() == at {
					b.device.Disturb(bigiptest.Loading, length)
				}
			})
			b.expectWrites(func() {
				_ = round()
				intact()
				b.before.Store(nil)
				b.device.Disturb(bigiptest.Running, 0)
				b.must(round())
				b.must(b.sweep(t.Context(), b.current()))
			}, want...)
		}
	}
}
