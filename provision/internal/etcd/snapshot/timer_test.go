package snapshot

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/machine/local"
)

// worker is this machine. It does the jobs of a timer in the test's process.
type worker struct{ local.Host }

func (w worker) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	if c.Argv[0] != "worker" {
		return w.Host.Run(ctx, c)
	}
	out := bytes.NewBufferString("*** a banner\nwithout an end ")
	err := Work(ctx, c.Argv[1], out)
	return host.Result{Stdout: out.Bytes()}, err
}

func newTimer(s Schedule, now time.Time) *Timer {
	s.Worker = []string{"worker"}
	return NewTimer(s, worker{"m1"}, now)
}

func TestTimer(t *testing.T) {
	a, _ := begin(t)
	a.ctl(t, "put", "k", "v")
	top, handed := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "handed")
	copies := layout{dir: filepath.Join(top, "prod1")}
	timer := newTimer(Schedule{
		Every: 6 * time.Hour, Directory: top, Cluster: "prod1",
		Command: []string{"/bin/sh", "-c", `echo secret >&2; [ -e "$0" ] && echo "${1##*/}" >>"$0"`, handed},
	}, noon)
	timer.layout, timer.spare = a, 0
	tick := func(after time.Duration, takes bool, errs ...string) {
		t.Helper()
		taken, err := timer.Tick(t.Context(), noon.Add(after))
		if (taken != nil) != takes || (err != nil) != (len(errs) > 0) {
			t.Fatalf("after %s: %v, %v", after, taken, err)
		}
		for _, want := range errs {
			if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("after %s: %v, want %q", after, err, want)
			}
		}
	}
	put := func(path string) {
		t.Helper()
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tick(59*time.Minute, false)
	tick(time.Hour, true, "is no directory", "exit code 1")
	if err := os.Mkdir(top, 0o700); err != nil {
		t.Fatal(err)
	}
	put(handed)
	tick(time.Hour+time.Minute, false, "is no directory", "exit code 1")
	tick(time.Hour+retryAfter, false)
	tick(6*time.Hour, false)
	first := []string{"etcd-20261129T130000.000Z.db"}
	if text, _ := os.ReadFile(handed); !slices.Equal(copies.held(t), first) || !slices.Equal(strings.Fields(string(text)), first) {
		t.Errorf("copied are %v, handed over %q", copies.held(t), text)
	}

	// A drover run's unfinished snapshot stays, one from the future does not stop the timer, and copies are pruned.
	put(filepath.Join(a.dir, ".etcd-unfinished"))
	put(filepath.Join(a.dir, noon.AddDate(1, 0, 0).Format(nameLayout)))
	for minute := range 9 {
		put(filepath.Join(copies.dir, noon.Add(time.Duration(minute)*time.Minute).Format(nameLayout)))
	}
	tick(7*time.Hour, true)
	if held := a.held(t); len(held) != 4 || len(copies.held(t)) != 1+Keep {
		t.Errorf("kept are %v, and the copies %v", held, copies.held(t))
	}

	damaged := noon.Add(8 * time.Hour).Format(nameLayout)
	put(filepath.Join(a.dir, damaged))
	tick(8*time.Hour, false, "is not what its digest says")
	timer.spare = 100
	tick(15*time.Hour, false, "a snapshot that leaves etcd some", "a copy needs")
	if held := copies.held(t); len(held) != 1+Keep || slices.Contains(held, damaged) {
		t.Errorf("the copies are %v", held)
	}
	if !timer.FailedAt(noon.Add(15*time.Hour)) || timer.FailedAt(noon.Add(15*time.Hour+time.Minute)) {
		t.Error("want the failure reported for its own tick alone")
	}

	// A new timer delivers nothing from before its start, also when it cannot take a snapshot.
	before, _ := os.ReadFile(handed)
	timer = newTimer(timer.schedule, noon.Add(20*time.Hour))
	timer.layout, timer.spare = a, 100
	tick(20*time.Hour, false, "a snapshot that leaves etcd some")
	if now, _ := os.ReadFile(handed); string(now) != string(before) {
		t.Errorf("handed over were %q, and now %q", before, now)
	}
}

func TestNothingIsPrunedWhileMembersDiffer(t *testing.T) {
	a, _ := begin(t)
	a.ctl(t, "put", "k", "v")
	top := t.TempDir()
	members := etcd.Agreement{Sides: []etcd.Side{{Members: []string{"m1", "m3"}}, {Members: []string{"m2"}}}}
	timer := newTimer(Schedule{Every: time.Minute, Directory: top, Cluster: "c", Compare: func(context.Context) etcd.Agreement { return members }}, noon)
	timer.layout, timer.spare = a, 0
	for n := 1; n <= Keep+3; n++ {
		want := n
		if n == Keep+3 {
			members, want = a.compare(t.Context()), Keep+1
		}
		taken, err := timer.Tick(t.Context(), noon.Add(time.Duration(n)*time.Minute))
		if err != nil || strings.Contains(taken.String(), "it holds the data of m1, m3") != (want == n) {
			t.Fatal(taken, err)
		}
		if held, copies := a.held(t), (layout{dir: top + "/c"}).held(t); len(held) != want || len(copies) != want {
			t.Fatalf("after %d, kept are %v and %v", n, held, copies)
		}
	}
	a.dir += "/dropped"
	for n, serves := range []bool{false, true} {
		if _, err := keepDropped(t.Context(), local.Host("m1"), noon.AddDate(0, 0, n), serves, a); err != nil || len(a.held(t)) != n+1 {
			t.Error(err, a.held(t))
		}
	}
}
