package snapshot

import (
	"slices"

	"golang.org/x/sys/unix"
)

// diskKiB returns the available room and the size of a directory's disk, as df does.
func diskKiB(dir string) (free, total int64, err error) {
	var s unix.Statfs_t
	err = unix.Statfs(dir, &s)
	return int64(s.Bavail * uint64(s.Frsize) / 1024), int64(s.Blocks * uint64(s.Frsize) / 1024), err
}

// onOneDisk reports whether dir is, or may be, on the disk of one of the others.
func onOneDisk(dir string, others ...string) bool {
	var own, other unix.Stat_t
	return unix.Stat(dir, &own) != nil || slices.ContainsFunc(others, func(name string) bool {
		return unix.Stat(name, &other) == nil && other.Dev == own.Dev
	})
}
