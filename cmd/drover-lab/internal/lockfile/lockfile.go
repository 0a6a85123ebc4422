package lockfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// BusyError means that another process holds the lock. Holder is that process's command and PID.
type BusyError struct{ Holder string }

func (e *BusyError) Error() string {
	return fmt.Sprintf("another drover-lab is at work (%s): wait for it, or stop it", e.Holder)
}

// Lock is a lock that is held.
type Lock struct{ file *os.File }

// Acquire takes the lock at path. It waits up to patience, and then returns a *BusyError. The kernel releases the
// lock when the process exits. The parameter what, such as "up", is written into the file, so that waiting
// processes can name the holder.
func Acquire(ctx context.Context, path, what string, patience time.Duration) (*Lock, error) {
	deadline := time.Now().Add(patience)
	for {
		lock, holder, err := tryLock(path, what)
		if err != nil || lock != nil {
			return lock, err
		}
		if !time.Now().Before(deadline) {
			return nil, &BusyError{Holder: holder}
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for another drover-lab (%s): %w", holder, ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// tryLock returns the lock, or the description of its holder.
func tryLock(path, what string) (*Lock, string, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, "", fmt.Errorf("lock: %w", err)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, "", fmt.Errorf("lock: %w", err)
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		holder, _ := os.ReadFile(path) // best effort: only used in messages
		f.Close()
		return nil, strings.TrimSpace(string(holder)), nil
	}
	if err != nil {
		f.Close()
		return nil, "", fmt.Errorf("lock %s: %w", path, err)
	}
	// The previous holder may have removed the file between the open and the flock above. A lock on a removed
	// file excludes no other process, so the caller must retry with a new file.
	opened, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, "", fmt.Errorf("lock: %w", err)
	}
	if current, err := os.Stat(path); err != nil || !os.SameFile(opened, current) {
		f.Close()
		return nil, "just finished", nil
	}
	if err := f.Truncate(0); err != nil {
		f.Close()
		return nil, "", fmt.Errorf("lock: %w", err)
	}
	if _, err := fmt.Fprintf(f, "%s, pid %d\n", what, os.Getpid()); err != nil {
		f.Close()
		return nil, "", fmt.Errorf("lock: %w", err)
	}
	return &Lock{file: f}, "", nil
}

// Unlock frees the lock and leaves the file.
func (l *Lock) Unlock() error { return l.file.Close() }

// Remove releases the lock and deletes its file. A waiting process then locks a new file.
func (l *Lock) Remove() error {
	return errors.Join(os.Remove(l.file.Name()), l.file.Close())
}
