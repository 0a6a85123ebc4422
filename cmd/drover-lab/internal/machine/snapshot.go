package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// This file copies the disks of lab machines, as a hypervisor does. Memory is not copied, so a machine boots from a
// copy as after a power loss.

func (p Power) disk(elem ...string) string { return p.Dir.Machine(p.Machine.Name, elem...) }

func (p Power) snapshot() string { return p.Dir.Path("snapshots", p.Machine.Name) }

// Snapshot saves the machine's disk, in place of an earlier snapshot.
func (p Power) Snapshot(ctx context.Context) error {
	partial := p.snapshot() + ".partial"
	if err := p.copyTo(ctx, partial); err != nil {
		return err
	}
	if err := os.RemoveAll(p.snapshot()); err != nil {
		return err
	}
	return os.Rename(partial, p.snapshot())
}

// Revert cuts the machine's power and gives it the disk of its snapshot, which stays.
func (p Power) Revert(ctx context.Context) error {
	if _, err := os.Stat(p.snapshot()); err != nil {
		return fmt.Errorf("%w: `drover-lab snapshot %s` takes one", err, p.Machine.Name)
	}
	if err := p.Cut(ctx); err != nil {
		return err
	}
	if err := syncDisk(ctx, p.snapshot(), p.disk()); err != nil {
		return err
	}
	return WriteAccess(p.Dir, p.Lab)
}

// CloneOf cuts the machine's power and gives it a copy of another's disk, with that one's machine ID and SSH host
// key. It keeps its own host name and address.
func (p Power) CloneOf(ctx context.Context, original Power) error {
	image, err := os.Readlink(p.disk("image"))
	if err != nil {
		return err
	}
	other, err := os.Readlink(original.disk("image"))
	if err != nil {
		return err
	}
	if other != image || original.Machine.Name == p.Machine.Name {
		return fmt.Errorf("a clone of %s needs another machine of the same image", original.Machine.Name)
	}
	if err := p.Cut(ctx); err != nil {
		return err
	}
	if err := original.copyTo(ctx, p.disk()); err != nil {
		return err
	}
	hostname, hosts := names(p.Lab, p.Machine)
	return errors.Join(hostname.write(p.disk("upper"), image), hosts.write(p.disk("upper"), image), WriteAccess(p.Dir, p.Lab))
}

// copyTo replaces the disk in a directory by the machine's disk as it is at one moment. A running machine is frozen
// only for what has changed during a first pass.
func (p Power) copyTo(ctx context.Context, to string) error {
	// Different files of two machines can have the same size and time, so nothing is reused.
	err := errors.Join(os.RemoveAll(filepath.Join(to, "upper")), os.RemoveAll(filepath.Join(to, "data")), os.MkdirAll(to, 0o755))
	if err != nil {
		return err
	}
	on, err := p.On()
	if err != nil {
		return err
	}
	pass := func() error { return syncDisk(ctx, p.disk(), to) }
	if !on {
		return pass()
	}
	_ = pass() // files vanish under it; any other error comes again
	return p.Tree.Frozen(ctx, BootGroup(p.Lab.Name, p.Machine.Name), pass)
}

// syncDisk makes the disk in one directory equal to that in another. It skips files of the same size and time, to the
// nanosecond. Overlays keep deletions in device files and extended attributes.
func syncDisk(ctx context.Context, from, to string) error {
	return run(ctx, "rsync", "--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--delete", "--modify-window=-1",
		filepath.Join(from, "upper"), filepath.Join(from, "data"), to)
}

func run(ctx context.Context, name string, args ...string) error {
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(string(out)))
	}
	return nil
}
