package ltm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/wait"
)

const (
	savePause    = 10 * time.Second
	deniedPause  = time.Minute // each attempt is a line in the device's audit log
	handOverTime = 10 * time.Second
	syncTime     = time.Minute // for which a group may say that not all devices are synced
)

// ErrNotSaved is part of an error that leaves the active unit's running configuration as wanted: it
// could not be saved, or not be synced to the peers. A user with the role Manager may be denied both.
const ErrNotSaved = failure("the changes are in effect, but may not last")

// ErrNotSynced is part of an error with ErrNotSaved if the peers lack the changes.
const ErrNotSynced = failure("the group is not synced")

// errSyncing is normal for some seconds after each change.
const errSyncing = failure("the sync does not end")

type failure string

func (f failure) Error() string { return string(f) }

// backlog is what remains to be done about earlier writes.
type backlog struct {
	unsaved, unsynced bool
	saved             time.Time     // of the last attempt
	took              time.Duration // that one
	syncing           time.Time     // since when the group has been syncing
	denial            error         // of the last attempt, if the user may not save or sync
	denied            time.Time
	compared          bool // the peers were searched for writes that an earlier process has not synced
}

// Save makes earlier writes last. It deletes nodes that they have left unused, syncs the group if the
// active unit alone has changes, and saves the partition: at most every 10 s, and less often if that takes long.
// It makes no request
// if nothing is to be done. A sync copies the whole configuration, also what others have changed on
// the active unit. If a peer has changes of its own, they are kept and Save returns ErrNotSaved.
func (b *Balancer) Save(ctx context.Context) error { return b.save(ctx, savePause) }

// SaveNow is Save without the pause between two saves.
func (b *Balancer) SaveNow(ctx context.Context) error { return b.save(ctx, 0) }

func (b *Balancer) save(ctx context.Context, pause time.Duration) error {
	if err := b.saving.Lock(ctx); err != nil {
		return err
	}
	defer b.saving.Unlock()
	unit := b.current()
	if unit == nil {
		return nil
	}
	return errors.Join(b.sweep(ctx, unit), b.inherit(ctx, unit), b.persist(ctx, unit, pause))
}

func (b *Balancer) persist(ctx context.Context, unit *icontrol.Client, pause time.Duration) error {
	now := b.options.Now()
	b.mu.Lock()
	if denial := b.backlog.denial; denial != nil && pause > 0 && now.Sub(b.backlog.denied) < deniedPause {
		b.mu.Unlock()
		return denial
	}
	// The flags are cleared first, so that a write that ends meanwhile sets them again.
	var failures []error
	sync, save := b.backlog.unsynced, b.backlog.unsaved && now.Sub(b.backlog.saved) >= min(max(pause, 16*b.backlog.took), 30*pause)
	if b.unshared {
		failures = append(failures, fmt.Errorf("%w: the partition %s is in no device group; have its administrators put it into the pair's", ErrNotSynced, b.owner.partition))
	}
	b.backlog.unsynced = false
	if save {
		b.backlog.unsaved, b.backlog.saved = false, now
	}
	b.mu.Unlock()
	if sync {
		synced, err := syncGroup(ctx, unit)
		if b.backlog.syncing = cmp.Or(b.backlog.syncing, now); !errors.Is(err, errSyncing) { // only the holder of b.saving uses it
			b.backlog.syncing = time.Time{}
		} else if now.Sub(b.backlog.syncing) < syncTime {
			err = nil
		}
		if sync = !synced; err != nil {
			failures = append(failures, fmt.Errorf("%w: %w", ErrNotSynced, err))
		}
	}
	if save {
		began := b.options.Now()
		err := unit.Save(ctx, b.owner.partition)
		b.backlog.took = b.options.Now().Sub(began)
		if save = err != nil; save {
			failures = append(failures, fmt.Errorf("cannot save the configuration, so a reboot would lose the last changes%s: %w",
				ifDenied(err, "; the controller puts them back after one"), err))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog.unsynced, b.backlog.unsaved = b.backlog.unsynced || sync, b.backlog.unsaved || save
	b.backlog.denial = nil
	err := errors.Join(failures...)
	if err == nil {
		return nil
	}
	if err = fmt.Errorf("%w: %w", ErrNotSaved, err); errors.Is(err, icontrol.ErrDenied) {
		b.backlog.denial, b.backlog.denied = err, now
	}
	return err
}

// syncGroup reports whether the peers have all that the unit has. If not, it begins a sync where that overwrites nothing.
func syncGroup(ctx context.Context, unit *icontrol.Client) (bool, error) {
	status, err := unit.SyncStatus(ctx)
	switch {
	case err != nil:
		return false, err
	case status.Status == "Standalone" || status.Status == "In Sync":
		return true, nil
	case status.Status == "Syncing" || status.Status == "Not All Devices Synced":
		return false, fmt.Errorf("%s: %w: %s", unit.Host(), errSyncing, status.Status)
	case !status.Ahead:
		return false, fmt.Errorf("%s: its peers lack the last changes, and a sync could fail or overwrite theirs; sync the group by hand: %s: %s",
			unit.Host(), status.Status, strings.Join(status.Details, "; "))
	}
	if err := unit.SyncTo(ctx, status.Group); err != nil {
		return false, fmt.Errorf("cannot sync the device group %s%s: %w", status.Group,
			ifDenied(err, "; turn on its automatic sync"), err)
	}
	return false, nil
}

func ifDenied(err error, fix string) string {
	if errors.Is(err, icontrol.ErrDenied) {
		return fix
	}
	return ""
}

// handOver syncs this balancer's last writes from the unit that was active. A write to the new one
// before that would leave both with changes. If it fails, the writes are made again and Save reports the conflict.
func (b *Balancer) handOver(ctx context.Context, former *icontrol.Client) {
	b.mu.Lock()
	unsynced := b.backlog.unsynced
	b.backlog.unsaved = b.backlog.unsaved || unsynced
	b.mu.Unlock()
	ctx, cancel := wait.WithTimeout(ctx, handOverTime)
	defer cancel()
	for pause := 10 * time.Millisecond; unsynced; pause *= 2 {
		if synced, err := syncGroup(ctx, former); synced || err != nil && !errors.Is(err, errSyncing) {
			return
		}
		if wait.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// inherit finds out, once, whether an earlier process has ended between a write and the sync.
// Pending changes that are only those of others are theirs to sync.
func (b *Balancer) inherit(ctx context.Context, unit *icontrol.Client) error {
	b.mu.Lock()
	done := b.backlog.compared || len(b.units) == 1
	b.mu.Unlock()
	if done {
		return nil
	}
	status, err := unit.SyncStatus(ctx)
	if err != nil {
		return err
	}
	differ := false
	if status.Ahead {
		var readings []reading
		for _, unit := range b.units {
			found, err := b.owner.read(ctx, unit)
			if err != nil {
				return err
			}
			readings = append(readings, found)
			differ = differ || !found.same(readings[0])
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog.compared = true
	b.backlog.unsynced, b.backlog.unsaved = b.backlog.unsynced || differ, b.backlog.unsaved || differ
	return nil
}

// same reports whether two units have the same configuration for the cluster, whatever their monitors have found.
func (a reading) same(b reading) bool {
	sameMember := func(m, n member) bool {
		return m.fullPath == n.fullPath && m.disabled == n.disabled && m.offline() == n.offline()
	}
	return len(a.leftover) == len(b.leftover) && maps.EqualFunc(a.services, b.services, func(x, y objects) bool {
		return maps.EqualFunc(x, y, func(o, p object) bool {
			return maps.Equal(o.settings, p.settings) && slices.Equal(o.profiles, p.profiles) && slices.EqualFunc(o.members, p.members, sameMember)
		})
	})
}
