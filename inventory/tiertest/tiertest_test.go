package tiertest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// fake is a test that notes how it ends.
type fake struct {
	testing.TB
	outcome string
}

func (f *fake) Skip(...any)                       { f.end("skipped") }
func (f *fake) Fatal(args ...any)                 { f.end("failed: " + fmt.Sprint(args...)) }
func (f *fake) Fatalf(format string, args ...any) { f.Fatal(fmt.Sprintf(format, args...)) }

func (f *fake) end(outcome string) {
	f.outcome = outcome
	runtime.Goexit()
}

func TestTiers(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"etcd-1/bin/etcd", "next-etcd-2/bin/etcd", "minor-etcd-3/bin/etcdctl"} {
		if err := os.MkdirAll(filepath.Join(cache, "drover-lab/components", path), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	seed := func(t testing.TB) any { return Seed(t) }
	soak := func(t testing.TB) any { Soak(t); return "ran" }
	sh := func(t testing.TB) any { return Program(t, "sh") }
	etcd := func(t testing.TB) any { return Component(t, "etcd", "etcd") }
	for name, c := range map[string]struct {
		real, soak, seed string
		call             func(testing.TB) any
		want             string
	}{
		"a program in make test":   {call: sh, want: "skipped"},
		"a component in make test": {call: etcd, want: "skipped"},
		"root in make test":        {call: func(t testing.TB) any { Root(t); return "ran" }, want: "skipped"},
		"a program":                {real: "1", call: sh, want: "/sh>"},
		"a missing program":        {real: "1", call: func(t testing.TB) any { return Program(t, "no-such-program") }, want: "failed: "},
		"a component":              {real: "1", call: etcd, want: "/etcd-1/bin/etcd>"},
		"a missing component":      {real: "1", call: func(t testing.TB) any { return Component(t, "etcd", "etcdctl") }, want: "`make components` builds it"},
		"outside the soak":         {real: "1", call: soak, want: "skipped"},
		"in the soak":              {soak: "1", call: soak, want: "<ran>"},
		"the fixed seed":           {call: seed, want: "<1>"},
		"another seed":             {seed: "42", call: seed, want: "<42>"},
		"a bad seed":               {seed: "today", call: seed, want: "failed: DROVER_SEED"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("DROVER_REAL", c.real)
			t.Setenv("DROVER_SOAK", c.soak)
			t.Setenv("DROVER_SEED", c.seed)
			f, done := &fake{TB: t}, make(chan struct{})
			go func() {
				defer close(done)
				f.outcome = fmt.Sprintf("<%v>", c.call(f))
			}()
			<-done
			if !strings.Contains(f.outcome, c.want) {
				t.Errorf("got %q, want %q", f.outcome, c.want)
			}
		})
	}
}
