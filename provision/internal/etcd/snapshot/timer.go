package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/etcd"
)

const (
	// firstAfter is how long a Timer waits on a master without any snapshot. A new cluster has nothing to save yet.
	firstAfter = time.Hour
	// retryAfter is how long a Timer waits after a failure.
	retryAfter = 15 * time.Minute
	// deliveryLimit is the timeout of a copy, and of the operator's command.
	deliveryLimit = 30 * time.Minute
	// sparePercent is the part of a disk that a Timer leaves free. Below it, a kubelet evicts pods by default.
	sparePercent = 15
)

// Schedule says when a Timer takes snapshots, and where it delivers them.
type Schedule struct {
	Every time.Duration
	// Worker is a program and its arguments. It gets one more, and passes that to Work.
	Worker []string
	// Directory, if set, must exist. Its subdirectory Cluster gets the copies, which are pruned like the snapshots.
	Directory, Cluster string
	// Command, if set, is a program and its arguments. It gets the path of a snapshot as its last argument.
	Command []string
	// Pack, if set, is a program and its arguments. It gets the path of a snapshot, and that of a backup to make of it.
	// Directory and Command then get the backup, and never the snapshot.
	Pack []string
	// Compare, if set, compares etcd's members, once for each snapshot. While they are in doubt, nothing is pruned.
	Compare func(context.Context) etcd.Agreement
}

// Timer takes snapshots on the master that this process runs on. It is not safe for concurrent use.
type Timer struct {
	schedule Schedule
	master   Runner
	layout   layout
	started  time.Time
	spare    int    // percent of a disk
	compared string // the snapshot for which layout.keepAll was set
	take     attempt
	pack     attempt
	copy     attempt
	command  attempt
}

// attempt is the last result of a step that is repeated after a failure.
type attempt struct {
	done   string // the snapshot that it last succeeded with
	failed time.Time
	err    error
}

// NewTimer returns a timer that starts at now.
func NewTimer(s Schedule, master Runner, now time.Time) *Timer {
	return &Timer{schedule: s, master: master, layout: defaultLayout(), started: now, spare: sparePercent}
}

// Tick takes a snapshot if the newest one on this master is too old, and returns it; otherwise nil. It then delivers
// the newest one, unless it has already or that is from before its start. Call it about once a minute. A step that has failed is tried again after 15
// minutes, and its error is returned until then.
func (t *Timer) Tick(ctx context.Context, now time.Time) (*Taken, error) {
	name, at, err := t.newest(now)
	if err != nil {
		return nil, err
	}
	due := at.Add(t.schedule.Every)
	if name == "" {
		due = t.started.Add(min(firstAfter, t.schedule.Every))
	}
	var taken *Taken
	var errs []error
	if !now.Before(due) {
		next := now.UTC().Format(nameLayout)
		errs = append(errs, t.take.try(next, now, func() error {
			members := t.compare(ctx, next)
			s, err := t.takeAs(ctx, next)
			if err == nil {
				s = s.Given(members)
				taken, name, at = &s, next, now
			}
			return err
		}))
	}
	if at.Before(t.started) { // none; or it may be stale, or of a cluster that was reset
		return taken, errors.Join(errs...)
	}
	if t.compared < name { // a drover run has taken it
		t.compare(ctx, name)
	}
	file := path.Join(t.layout.dir, name)
	if len(t.schedule.Pack) > 0 {
		if err := t.pack.try(name, now, func() error { return t.makeBackup(ctx, file) }); err != nil {
			return taken, errors.Join(append(errs, err)...)
		}
		file = backupOf(file)
	}
	if t.schedule.Directory != "" {
		errs = append(errs, t.copy.try(name, now, func() error { return t.copyToDirectory(ctx, file) }))
	}
	if len(t.schedule.Command) > 0 {
		errs = append(errs, t.command.try(name, now, func() error { return t.handToCommand(ctx, file) }))
	}
	return taken, errors.Join(errs...)
}

// compare decides whether the snapshot name, its backup and its copy may push out older ones.
func (t *Timer) compare(ctx context.Context, name string) (members etcd.Agreement) {
	if t.schedule.Compare != nil {
		members = t.schedule.Compare(ctx)
	}
	t.compared, t.layout.keepAll = name, members.InDoubt()
	return members
}

// FailedAt reports whether the Tick of that time tried to take a snapshot, and failed.
func (t *Timer) FailedAt(now time.Time) bool { return t.take.err != nil && t.take.failed.Equal(now) }

// try runs step for the snapshot name, unless it has succeeded with it or has failed a short while ago.
func (a *attempt) try(name string, now time.Time, step func() error) error {
	if a.done == name || a.err != nil && now.Sub(a.failed).Abs() < retryAfter {
		return a.err
	}
	if a.err = step(); a.err != nil {
		a.failed = now
	} else {
		a.done = name
	}
	return a.err
}

// newest returns the name and time of the newest snapshot, or "". It ignores those from the future, which a wrong clock
// has named: they would stop the timer.
func (t *Timer) newest(now time.Time) (name string, at time.Time, err error) {
	entries, err := os.ReadDir(t.layout.dir) // sorted by name, and so by time
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", at, err
	}
	for _, e := range slices.Backward(entries) {
		if at, err := time.Parse(nameLayout, e.Name()); err == nil && !at.After(now) {
			return e.Name(), at, nil
		}
	}
	return "", time.Time{}, nil
}

// do has the Worker do a job, with the timer's settings.
func (t *Timer) do(ctx context.Context, j job, limit time.Duration) (Taken, error) {
	j.Prunes, j.Spare, j.Writer = !t.layout.keepAll, t.spare, t.master.Name()
	j.Database, j.Endpoint, j.PKI = t.layout.db, t.layout.endpoint, t.layout.pki
	request, err := json.Marshal(j)
	if err != nil {
		return Taken{}, err
	}
	res, err := t.master.Run(ctx, host.Cmd{Limit: limit, Argv: append(slices.Clone(t.schedule.Worker), string(request))})
	if err != nil {
		return Taken{}, stderrOr(err)
	}
	var o outcome
	answer := bytes.TrimSpace(res.Stdout)
	answer = answer[bytes.LastIndexByte(answer, '\n')+1:] // the host's sh may print a banner
	if err := json.Unmarshal(answer, &o); err != nil {
		return Taken{}, fmt.Errorf("reading the answer of %s: %w", t.schedule.Worker[0], err)
	}
	if o.Error != "" {
		return Taken{}, errors.New(o.Error)
	}
	return o.Taken, nil
}

// takeAs takes a snapshot with the given name.
func (t *Timer) takeAs(ctx context.Context, name string) (Taken, error) {
	file := path.Join(t.layout.dir, name)
	s, err := t.do(ctx, job{Verb: "take", File: file}, limit)
	if err != nil {
		return Taken{}, fmt.Errorf("%s: no snapshot of etcd was taken: %w", t.master.Name(), err)
	}
	s.Host, s.Path = t.master.Name(), file
	return s, nil
}

func (t *Timer) copyToDirectory(ctx context.Context, file string) error {
	if _, err := t.do(ctx, job{Verb: "copy", File: file, Directory: t.schedule.Directory, Cluster: t.schedule.Cluster}, deliveryLimit); err != nil {
		return fmt.Errorf("%s was not copied to %s: %w", file, t.schedule.Directory, err)
	}
	return nil
}

// handToCommand runs the operator's command. Its arguments and its output stay out of the error: they may have secrets.
func (t *Timer) handToCommand(ctx context.Context, file string) error {
	err := onlyOursToChange(t.schedule.Command[0])
	if err == nil {
		_, err = t.master.Run(ctx, host.Cmd{Limit: deliveryLimit, Argv: append(slices.Clone(t.schedule.Command), file)})
	}
	if exit := (*host.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("exit code %d; run it by hand on %s to see why", exit.Exit, t.master.Name())
	}
	if err != nil {
		return fmt.Errorf("%s did not take %s: %w", t.schedule.Command[0], file, err)
	}
	return nil
}

// onlyOursToChange returns an error if another user than root, or the one that runs this, could replace a program.
func onlyOursToChange(program string) error {
	target, err := filepath.EvalSymlinks(program)
	if err != nil {
		return err
	}
	for _, name := range []string{filepath.Dir(program), target} {
		for ; ; name = filepath.Dir(name) {
			info, err := os.Stat(name)
			if err != nil {
				return err
			}
			owner, mode := info.Sys().(*syscall.Stat_t), info.Mode()
			shared := mode&0o002 != 0 || mode&0o020 != 0 && owner.Gid != 0
			if owner.Uid != 0 && int(owner.Uid) != os.Geteuid() || shared && !(mode.IsDir() && mode&os.ModeSticky != 0) {
				return fmt.Errorf("it is not run as root, because others can change %s: give that to root, and let no other user write to it", name)
			}
			if name == filepath.Dir(name) {
				break
			}
		}
	}
	return nil
}
