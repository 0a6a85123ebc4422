package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/local"
)

// This file has the work of a Timer on its master's files. Another process does it, because the controller may not
// write there, has too little memory for a large database, and must not hang on a directory that does not answer.

// job is one step of a Timer, as it is passed to Work.
type job struct {
	Verb   string // "take", "pack" or "copy"
	File   string // the snapshot to take, or the file to pack or copy
	Prunes bool   // older files may be deleted
	Spare  int    // the percentage of etcd's disk to leave free

	Database, Endpoint, PKI string // as in layout

	Pack []string // as in Schedule
	// Directory and Cluster are as in Schedule. Writer is the name of this master.
	Directory, Cluster, Writer string
}

// outcome is what Work answers.
type outcome struct {
	Taken Taken
	Error string
}

// Work does the job that a Timer has passed to its Schedule.Worker, and writes the outcome to out. A job that fails is
// no error here.
func Work(ctx context.Context, request string, out io.Writer) error {
	var j job
	err := json.Unmarshal([]byte(request), &j)
	if err != nil {
		return fmt.Errorf("reading the job: %w", err)
	}
	var o outcome
	switch j.Verb {
	case "take":
		o.Taken, err = j.take(ctx)
	case "pack":
		err = j.pack(ctx)
	case "copy":
		err = j.copy(ctx)
	default:
		return fmt.Errorf("unknown job %q", j.Verb)
	}
	if err != nil {
		o = outcome{Error: err.Error()}
	}
	fmt.Fprintln(out) // so that the answer is a line of its own
	return json.NewEncoder(out).Encode(o)
}

// stderrOr returns what a command that has failed printed as an error, or else err.
func stderrOr(err error) error {
	if exit := (*host.ExitError)(nil); errors.As(err, &exit) && exit.Stderr != "" {
		return errors.New(exit.Stderr)
	}
	return err
}

// take saves, verifies and prunes as snapshot.sh does for a drover run.
func (j job) take(ctx context.Context) (t Taken, err error) {
	dir, name := path.Dir(j.File), path.Base(j.File)
	if err := os.MkdirAll(path.Dir(dir), 0o755); err != nil {
		return t, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return t, err
	}
	// A timer does not hold the cluster's lock, so its unfinished files have other names than those of a run.
	const draft = ".timer-"
	removeMatching(dir, draft+"etcd-*", "") // of a process that was killed

	client, err := connect(j.Endpoint, j.PKI, 10*time.Second)
	if err != nil {
		return t, err
	}
	defer client.Close()
	least, err := client.Revision(ctx)
	if err != nil {
		return t, fmt.Errorf("a read through etcd's quorum failed: %w", err)
	}
	if err := j.roomBesideEtcd(dir, j.Database, "a snapshot that leaves etcd some takes"); err != nil {
		return t, err
	}
	sent, err := client.Snapshot(ctx)
	if err != nil {
		return t, fmt.Errorf("etcd did not send it: %w", err)
	}
	defer sent.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return t, err
	}
	defer root.Close()
	err = place(ctx, sent, root, draft+name, name, func(draft string) (err error) {
		t, err = verify(ctx, draft, least)
		return err
	})
	if err == nil && j.Prunes {
		prune(root, name)
	}
	return t, err
}

// pack has the program Pack write the backup of a snapshot, and then deletes the backups before it.
func (j job) pack(ctx context.Context) error {
	to := backupOf(j.File)
	dir := path.Dir(to)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	removeMatching(dir, "."+namePattern+".*", "") // of a program that was killed
	if err := j.roomBesideEtcd(dir, j.File, "a backup that leaves etcd some takes"); err != nil {
		return err
	}
	if _, err := local.Host(j.Writer).Run(ctx, host.Cmd{Limit: deliveryLimit, Argv: append(j.Pack, j.File, to)}); err != nil {
		return stderrOr(err)
	}
	if j.Prunes {
		removeMatching(dir, namePattern+BackupSuffix, path.Base(to))
	}
	return nil
}

// copy delivers a snapshot or a backup to the operator's directory, and prunes there.
func (j job) copy(ctx context.Context) error {
	// It is not created: it may be on a disk that is not mounted.
	if info, err := os.Stat(j.Directory); err != nil || !info.IsDir() {
		return fmt.Errorf("%s is no directory: create it on every master", j.Directory)
	}
	dir, name := path.Join(j.Directory, j.Cluster), path.Base(j.File)
	root, err := openOwn(j.Directory, j.Cluster)
	if err != nil {
		return err
	}
	defer root.Close()
	draft := ".copy-of-" + j.Writer // masters may share the directory
	_ = root.Remove(draft)          // if it stays, place fails
	if info, err := root.Lstat(name); err == nil && info.Mode().IsRegular() {
		if same, _ := equal(ctx, path.Join(dir, name), j.File); same {
			return nil
		}
	}
	needs := room
	if onOneDisk(dir, j.Database, j.File, "/") {
		needs = j.roomBesideEtcd
	}
	if err := needs(dir, j.File, "a copy needs"); err != nil {
		return err
	}
	from, err := os.Open(j.File)
	if err != nil {
		return err
	}
	defer from.Close()
	err = place(ctx, from, root, draft, name, func(draft string) error { return verifyCopy(ctx, draft, j.File) })
	if err == nil && j.Prunes {
		prune(root, name)
	}
	return err
}
