package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
)

// This file gives a lab machine a volume: a file system of its own, which can be full while the host's is not. It
// lies in a sparse file, and is mounted over the machine's directory until the lab is removed.

// volumeSize is more than the 37 GiB that drover's preflight recommends for a master.
const volumeSize = "64G"

func (p Power) volume() string { return p.Dir.Path("volumes", p.Machine.Name) }

// MakeVolume shuts the machine down and moves its disk to a volume, unless it has one.
func (p Power) MakeVolume(ctx context.Context) error {
	if _, err := os.Stat(p.volume()); err == nil {
		return p.MountVolume(ctx)
	}
	partial := p.volume() + ".partial"
	if err := errors.Join(p.Stop(ctx), os.MkdirAll(p.Dir.Path("volumes"), 0o700), os.RemoveAll(partial)); err != nil {
		return err
	}
	// No blocks are reserved for root, and no tables are written that are not in use.
	err := run(ctx, "mkfs.ext4", "-q", "-m", "0", "-J", "size=64", "-E", "lazy_itable_init,lazy_journal_init", "-d", p.disk(), partial, volumeSize)
	if err != nil {
		return err
	}
	if err := os.Rename(partial, p.volume()); err != nil {
		return err
	}
	return p.MountVolume(ctx)
}

// MountVolume mounts the machine's volume, if it has one that is not mounted.
func (p Power) MountVolume(ctx context.Context) error {
	if _, err := os.Stat(p.volume()); errors.Is(err, fs.ErrNotExist) || p.onVolume() {
		return nil
	}
	return run(ctx, "mount", "-o", "loop,noinit_itable", p.volume(), p.disk())
}

// onVolume reports whether the machine's directory is known to be a file system of its own.
func (p Power) onVolume() bool {
	var own, shared unix.Stat_t
	return unix.Stat(p.disk(), &own) == nil && unix.Stat(p.disk(".."), &shared) == nil && own.Dev != shared.Dev
}

// UnmountVolumes unmounts all volumes of a lab. Their loop devices go with them.
func UnmountVolumes(dir state.Dir) error {
	volumes, err := os.ReadDir(dir.Path("volumes"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, v := range volumes {
		failed := unix.Unmount(dir.Machine(v.Name()), unix.MNT_DETACH)
		if failed != nil && !errors.Is(failed, unix.EINVAL) && !errors.Is(failed, unix.ENOENT) { // those: not mounted
			err = errors.Join(err, fmt.Errorf("unmount the disk of %s: %w", v.Name(), failed))
		}
	}
	return err
}

// Fill takes all free blocks of the machine's volume, for a file that the machine does not see. They are not
// written, so they take no room on the host. The disk stays full until Free, as under a runaway writer.
func (p Power) Fill(context.Context) error {
	if !p.onVolume() {
		return fmt.Errorf("it shares the disk of this machine: `drover-lab disk own %s` gives it its own", p.Machine.Name)
	}
	f, err := os.OpenFile(p.disk("filler"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil { // blocks of deleted files are free only after a commit
		return err
	}
	for end, step := int64(0), int64(1<<30); step >= 4096; {
		switch err := unix.Fallocate(int(f.Fd()), 0, end, step); {
		case err == nil:
			end += step
		case errors.Is(err, unix.ENOSPC):
			step /= 64
		case !errors.Is(err, unix.EINTR):
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	return p.reserve(1 << 23) // 32 GiB: what the machine deletes from now on does not become available
}

// Free gives back what Fill took.
func (p Power) Free(context.Context) error {
	if !p.onVolume() {
		return nil
	}
	return errors.Join(os.RemoveAll(p.disk("filler")), p.reserve(4096)) // ext4's documented default
}

// reserve sets how many free blocks of 4 KiB ext4 keeps from all users of the mounted volume, root included.
func (p Power) reserve(blocks int) error {
	var s unix.Stat_t
	if err := unix.Stat(p.disk(), &s); err != nil {
		return err
	}
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev)))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join("/sys/fs/ext4", filepath.Base(device), "reserved_clusters"), []byte(strconv.Itoa(blocks)), 0)
}
