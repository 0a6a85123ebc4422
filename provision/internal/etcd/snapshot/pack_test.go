package snapshot

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/machine/local"
)

func TestOnlyBackupsLeaveTheMaster(t *testing.T) {
	a, _ := begin(t)
	a.ctl(t, "put", "k", "v")
	top, works := t.TempDir(), filepath.Join(t.TempDir(), "works")
	copies, kept := layout{dir: filepath.Join(top, "prod1")}, layout{dir: filepath.Join(a.dir, backupSubdir)}
	handed := layout{dir: t.TempDir()}
	timer := newTimer(Schedule{
		Every: time.Hour, Directory: top, Cluster: "prod1",
		Pack:    []string{"sh", "-c", `umask 077; cat "$0" && echo encrypted >"$2"`, works},
		Command: []string{"/bin/sh", "-c", `cp "$1" "$0"`, handed.dir},
	}, noon)
	timer.layout, timer.spare = a, 0

	taken, err := timer.Tick(t.Context(), noon.Add(time.Hour))
	if left, _ := os.ReadDir(top); taken == nil || err == nil || !strings.Contains(err.Error(), "no backup was made") || len(left)+len(handed.held(t)) > 0 {
		t.Fatalf("%v, %v; copied are %v, handed over %v", taken, err, left, handed.held(t))
	}
	if again, at, err := describe(t.Context(), local.Host("m1"), taken.Path, a); err != nil || again != *taken || !at.Equal(noon.Add(time.Hour)) {
		t.Errorf("described as %+v of %s, taken as %+v: %v", again, at, taken, err)
	}

	// Backups are pruned like snapshots, and do not push out the copies from before.
	plain := noon.Add(time.Minute).Format(nameLayout)
	files := []string{works, filepath.Join(copies.dir, plain)}
	for minute := range 9 {
		files = append(files, filepath.Join(copies.dir, filepath.Base(backupOf(noon.Add(time.Duration(minute)*time.Minute).Format(nameLayout)))))
	}
	if err := os.Mkdir(copies.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, after := range []time.Duration{time.Hour + retryAfter, 2 * time.Hour} {
		if _, err := timer.Tick(t.Context(), noon.Add(after)); err != nil {
			t.Fatal(err)
		}
	}
	both := []string{"etcd-20261129T130000.000Z.tar.age", "etcd-20261129T140000.000Z.tar.age"}
	if !slices.Equal(handed.held(t), both) || !slices.Equal(kept.held(t), both[1:]) {
		t.Errorf("handed over are %v, and kept %v", handed.held(t), kept.held(t))
	}
	if held := copies.held(t); len(held) != 2+Keep || !slices.Contains(held, plain) || !slices.Equal(held[Keep:], both) {
		t.Errorf("the copies are %v", held)
	}

	timer.spare = 100
	if err := timer.makeBackup(t.Context(), taken.Path); err == nil || !strings.Contains(err.Error(), "make room") {
		t.Error(err)
	}
	if err := os.Truncate(taken.Path, taken.Size-1); err != nil {
		t.Fatal(err)
	}
	if _, _, err := describe(t.Context(), local.Host("m1"), taken.Path, a); err == nil || !strings.Contains(err.Error(), "not what its digest says") {
		t.Error(err)
	}
}
