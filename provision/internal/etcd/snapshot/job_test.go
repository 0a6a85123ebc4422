package snapshot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/local"
)

func write(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// withDigest appends the digest that ends a snapshot.
func withDigest(content []byte) []byte {
	sum := sha256.Sum256(content)
	return append(slices.Clone(content), sum[:]...)
}

// A timer and a drover run prune the same directory, so they must keep the same files.
func TestTimerPrunesAsARunDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(tiertest.Seed(t), 0))
	for _, files := range []int{0, 3, 8, 20, 60, 100} {
		names := []string{"notes", "etcd-20260101.db", ".etcd-20260101T000000.000Z.db", "etcd-20260101T000000.000Z.db.old"}
		for range files + 1 {
			name := noon.Add(time.Duration(random.IntN(files*8+1)) * time.Hour).Format(nameLayout)
			names = append(names, []string{name, name, filepath.Base(backupOf(name))}[random.IntN(3)])
		}
		arrived, byTimer, byRun := names[len(names)-1], layout{dir: t.TempDir()}, layout{dir: t.TempDir()}
		for _, name := range names {
			write(t, filepath.Join(byTimer.dir, name), nil)
			write(t, filepath.Join(byRun.dir, name), nil)
		}
		root, err := os.OpenRoot(byTimer.dir)
		if err != nil {
			t.Fatal(err)
		}
		prune(root, arrived)
		root.Close()
		header := host.Header("test", [][2]string{{"dir", byRun.dir}, {"name", arrived}, {"keep", byRun.keep()}, {"days", strconv.Itoa(KeepDays)}}...)
		if _, err := local.Host("m1").Run(t.Context(), host.Script{Text: header + pruneScript + "prune"}.Cmd()); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(byRun.held(t), byTimer.held(t)); d != "" {
			t.Errorf("after %s of %d files (-run +timer):\n%s", arrived, files, d)
		}
	}
}

// A copy gets its name only when it is whole, and replaces a damaged one.
func TestCopyIsVerified(t *testing.T) {
	name, good := noon.Format(nameLayout), withDigest([]byte("data"))
	j := job{File: filepath.Join(t.TempDir(), name), Directory: t.TempDir(), Cluster: "c", Writer: "m1", Prunes: true}
	copies := layout{dir: filepath.Join(j.Directory, "c")}
	write(t, j.File, good[1:])
	if err := j.copy(t.Context()); err == nil || err.Error() != "the copy is not what its digest says" || len(copies.held(t)) > 0 {
		t.Errorf("%v: %v", err, copies.held(t))
	}
	if info, err := os.Stat(copies.dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", info, err)
	}
	write(t, j.File, good)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if err := j.copy(stopped); err == nil || len(copies.held(t)) > 0 {
		t.Errorf("stopped: %v: %v", err, copies.held(t))
	}
	write(t, filepath.Join(copies.dir, name), good[1:])
	write(t, filepath.Join(copies.dir, ".copy-of-m1"), nil)
	err := j.copy(t.Context())
	if have, _ := os.ReadFile(filepath.Join(copies.dir, name)); err != nil || !slices.Equal(have, good) || len(copies.held(t)) != 1 {
		t.Errorf("%v: %q in %v", err, have, copies.held(t))
	}
	if j.Spare = 100; j.copy(t.Context()) != nil {
		t.Error("a copy that is there needs room")
	}
}

// Others may write to the operator's directory.
func TestCopyFollowsNoLink(t *testing.T) {
	name := noon.Format(nameLayout)
	for _, link := range []string{"c", "c/.copy-of-m1", "c/" + name} {
		j := job{File: filepath.Join(t.TempDir(), name), Directory: t.TempDir(), Cluster: "c", Writer: "m1"}
		write(t, j.File, withDigest([]byte("data")))
		elsewhere, at := layout{dir: t.TempDir()}, filepath.Join(j.Directory, link)
		to := map[string]string{"c": elsewhere.dir, "c/.copy-of-m1": elsewhere.dir + "/file", "c/" + name: j.File}[link]
		if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.Symlink(to, at)); err != nil {
			t.Fatal(err)
		}
		err := j.copy(t.Context())
		info, _ := os.Lstat(filepath.Join(j.Directory, "c", name))
		if copied := info != nil && info.Mode().IsRegular(); (err == nil) != (link != "c") || copied != (err == nil) || len(elsewhere.held(t)) > 0 {
			t.Errorf("with the link %s: %v; copied: %t; elsewhere: %v", link, err, copied, elsewhere.held(t))
		}
	}
}

// A timer describes a snapshot as etcdutl does, and accepts none that snapshot.sh refuses.
func TestTimerVerifies(t *testing.T) {
	a, member := begin(t)
	timer := newTimer(Schedule{}, noon)
	timer.layout, timer.spare = a, 0
	var taken Taken
	for n, change := range [][]string{{"get", "a"}, {"put", "a", "1"}, {"put", "b", "1"}, {"put", "b", "2"}, {"del", "a"}} {
		a.ctl(t, change...)
		var err error
		if taken, err = timer.takeAs(t.Context(), noon.Add(time.Duration(n)*time.Second).Format(nameLayout)); err != nil {
			t.Fatal(err)
		}
		if want, _, err := describe(t.Context(), local.Host("m1"), taken.Path, a); err != nil || taken != want {
			t.Errorf("after %v: %+v, want %+v: %v", change, taken, want, err)
		}
	}
	if info, err := os.Stat(a.dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("%v, %v", info, err)
	}
	whole, err := os.ReadFile(taken.Path)
	if err != nil {
		t.Fatal(err)
	}
	for want, content := range map[string][]byte{
		"is no whole snapshot":        whole[1:],
		"is not what its digest says": whole[512:],
		"cannot be read":              withDigest(make([]byte, 512)),
		fmt.Sprintf("the snapshot is of revision %d, and etcd was at %d before", taken.Revision, taken.Revision+1): whole,
	} {
		file := filepath.Join(t.TempDir(), "sent")
		write(t, file, content)
		if _, err := verify(t.Context(), file, taken.Revision+1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	before := a.held(t)
	write(t, filepath.Join(a.dir, ".timer-etcd-killed"), nil)
	member.Stop()
	_, err = timer.takeAs(t.Context(), noon.Add(time.Hour).Format(nameLayout))
	if err == nil || !strings.HasPrefix(err.Error(), "m1: no snapshot of etcd was taken: a read through etcd's quorum failed: ") || !slices.Equal(a.held(t), before) {
		t.Errorf("of an etcd that is not there: %v: %v", err, a.held(t))
	}
}

func TestCommandThatOthersCanChangeIsRefused(t *testing.T) {
	dir := t.TempDir()
	program, link := filepath.Join(dir, "upload"), filepath.Join(t.TempDir(), "link")
	write(t, program, nil)
	if err := errors.Join(os.Symlink(program, link), os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(link), 0o755), onlyOursToChange(link)); err != nil {
		t.Fatal(err)
	}
	for _, open := range []string{program, dir, filepath.Dir(link)} {
		if err := os.Chmod(open, 0o777); err != nil {
			t.Fatal(err)
		}
		if err := onlyOursToChange(link); err == nil || !strings.Contains(err.Error(), open+":") {
			t.Errorf("all may write to %s: %v", open, err)
		}
		if err := os.Chmod(open, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// The directory is a link, or a mount, to one that has the files of others.
func TestPruningLeavesTheFilesOfOthers(t *testing.T) {
	tiertest.Root(t)
	for how, place := range map[string]func(from, at string) error{
		"link": os.Symlink,
		"mount": func(from, at string) error {
			return errors.Join(os.Mkdir(at, 0o700), exec.Command("mount", "--bind", from, at).Run())
		},
	} {
		shared, at := layout{dir: t.TempDir()}, filepath.Join(t.TempDir(), "snapshots")
		if err := place(shared.dir, at); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = exec.Command("umount", at).Run() })
		others := []string{"etcd-20200101T000000.000Z.db.old", "etcd-manual.db", "notes"}
		for _, by := range []func(name string){
			func(name string) {
				root, _ := os.OpenRoot(at)
				defer root.Close()
				prune(root, name)
			},
			func(name string) {
				header := host.Header("test", [][2]string{{"dir", at}, {"name", name}, {"keep", shared.keep()}, {"days", "1"}}...)
				_, _ = local.Host("m1").Run(t.Context(), host.Script{Text: header + pruneScript + "prune"}.Cmd())
			},
		} {
			names := slices.Clone(others)
			for minute := range 100 {
				names = append(names, noon.Add(time.Duration(minute)*time.Minute).Format(nameLayout))
			}
			for _, name := range names {
				write(t, filepath.Join(at, name), nil)
			}
			by(names[len(names)-1])
			if held := shared.held(t); len(held) == len(names) || slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(held, name) }) {
				t.Errorf("behind a %s, these are left: %v", how, held)
			}
		}
	}
}
