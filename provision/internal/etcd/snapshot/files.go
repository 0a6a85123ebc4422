package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
)

// This file has the rules for a Timer's files. Those of a drover run follow the same, in functions.sh and prune.sh:
// a master may have no binary of drover.

// openOwn opens the subdirectory name of a directory that others may write to, and makes it if it is missing. It refuses
// a link, also one that appears meanwhile.
func openOwn(dir, name string) (*os.Root, error) {
	own := path.Join(dir, name)
	if err := os.Mkdir(own, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	root, err := os.OpenRoot(own)
	if err != nil {
		return nil, err
	}
	opened, err := root.Stat(".")
	named, lstatErr := os.Lstat(own)
	if err = cmp.Or(err, lstatErr); err == nil && !os.SameFile(opened, named) {
		err = fmt.Errorf("%s is a link, which drover does not follow there: remove it", own)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// place writes a file with mode 0600 under the name draft, and renames it after check has accepted its path.
func place(ctx context.Context, from io.Reader, dir *os.Root, draft, to string, check func(draft string) error) error {
	out, err := dir.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer dir.Remove(draft)
	if _, err = io.Copy(out, until(ctx, from)); err == nil {
		err = out.Sync()
	}
	if err := cmp.Or(err, out.Close()); err != nil {
		return fmt.Errorf("saving it: %w", err)
	}
	if err := check(path.Join(dir.Name(), draft)); err != nil {
		return err
	}
	return dir.Rename(draft, to)
}

// until returns a reader that fails once ctx has ended.
func until(ctx context.Context, r io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		if err := context.Cause(ctx); err != nil {
			return 0, err
		}
		return r.Read(p)
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// room returns an error unless dir has room for a file as large as like. what begins the need in the message.
func room(dir, like, what string) error {
	return needKiB(dir, like, what, func(size, _ int64) int64 { return size })
}

// roomBesideEtcd is room for a disk that must not get full, which would stop etcd. As much again stays free, and
// 64 MiB, and Spare percent of the disk.
func (j job) roomBesideEtcd(dir, like, what string) error {
	return needKiB(dir, like, what, func(size, total int64) int64 { return 2*size + 64<<10 + total/100*int64(j.Spare) })
}

// needKiB compares the free room of dir with a need, which follows from the sizes of the file like and of the disk.
func needKiB(dir, like, what string, need func(size, total int64) int64) error {
	info, err := os.Stat(like)
	if err != nil {
		return err
	}
	free, total, err := diskKiB(dir)
	if err != nil {
		return fmt.Errorf("reading the free room of %s: %w", dir, err)
	}
	if needed := need(info.Size()/1024, total); free < needed {
		return fmt.Errorf("there are %d KiB left for %s, and %s %d KiB: make room", free, dir, what, needed)
	}
	return nil
}

// takenName matches the name of a snapshot or a backup. It captures the day and the suffix.
var takenName = regexp.MustCompile(`^etcd-(\d{8})T\d{6}\.\d{3}Z(\.db|\.tar\.age)$`)

// namePattern matches the name of a snapshot or a backup without its suffix, for path.Match.
const namePattern = "etcd-????????T??????.???Z"

// prune deletes the files in dir that are not kept after the file name has arrived there. Kept are that one, whatever
// time its name tells; the newest ones; and the first of each of the last days that have any. Snapshots and backups are
// counted apart, and files of other names are left alone. What cannot be deleted is tried again the next time.
func prune(dir *os.Root, name string) {
	entries, err := fs.ReadDir(dir.FS(), ".") // sorted by name, and so by time
	arrived := takenName.FindStringSubmatch(name)
	if err != nil || arrived == nil {
		return
	}
	var others, firsts []string
	day := ""
	for _, e := range entries {
		m := takenName.FindStringSubmatch(e.Name())
		if m == nil || m[2] != arrived[2] {
			continue
		}
		if m[1] != day {
			firsts, day = append(firsts, e.Name()), m[1]
		}
		if e.Name() != name {
			others = append(others, e.Name())
		}
	}
	firsts = firsts[max(0, len(firsts)-KeepDays):]
	for _, old := range others[:max(0, len(others)-(Keep-1))] {
		if !slices.Contains(firsts, old) {
			_ = dir.Remove(old)
		}
	}
}

// removeMatching deletes the files in dir that match a pattern, except the one named keep.
func removeMatching(dir, pattern, keep string) {
	entries, _ := os.ReadDir(dir) // what is missed is found the next time
	for _, e := range entries {
		if is, _ := path.Match(pattern, e.Name()); is && e.Name() != keep {
			_ = os.Remove(path.Join(dir, e.Name()))
		}
	}
}
