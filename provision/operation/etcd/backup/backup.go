package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	archive "github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/operation"
)

// Request says where a backup goes, and who can read it.
type Request struct {
	To         string // a file, or a directory in which it is named after the cluster and the time
	Recipients []age.Recipient
	Drover     string // the version of this program
}

// Operation implements `drover backup`: it takes a snapshot as Snapshot does, and writes it with the cluster's keys into
// a local, encrypted file. Both are encrypted on their way from the master, and reach the local disk in no other form.
type Operation struct {
	Request
	// BeforeUpgrade uses the snapshot that the last upgrade has taken, and so needs no running etcd.
	BeforeUpgrade bool
	// Done is called with the file, once it is complete.
	Done func(File)
}

// File is a backup: a snapshot of etcd and the cluster's keys.
type File struct {
	SchemaVersion int    `json:"schema_version"`
	Path          string `json:"file"`
	archive.Manifest
	// Origin says what proves that it is the cluster's. It is empty if that was not checked.
	Origin string `json:"origin,omitempty"`
	// Contents is only set by Verify.
	Contents *archive.Contents `json:"contents,omitempty"`
	// Unreachable has the error of each master that could not be asked.
	Unreachable map[string]error `json:"-"`
}

// Select returns the masters and, for BeforeUpgrade, has them list their snapshots.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Selection{Hosts: c.KubeMasters}
	if o.BeforeUpgrade {
		s.ReadOnMasters = snapshot.Scope()
	}
	return s
}

// Assess does not ask for the API: a backup is needed most when something is wrong.
func (Operation) Assess(r assess.Request) (assess.Result, error) { return assess.AsItIs(r) }

// Observe reads nothing. The cluster's keys are read only when they are written.
func (o Operation) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns one step, which every run takes. It refuses unless a master has all of the cluster's keys.
func (o Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	m, err := mastersOf(in)
	if err != nil {
		return nil, err
	}
	b := backingUp{Operation: o, masters: m, cluster: in.Cluster.Name}
	if err := b.findSources(in.Cluster); err != nil {
		return &operation.Proposal{Unreachable: m.leftOut}, err
	}
	return once("backup", b.write), nil
}

// backingUp is a backup, with the masters that its parts come from.
type backingUp struct {
	Operation
	masters  *masters
	cluster  string         // its name
	caHolder string         // a master that has all keys
	kept     *snapshot.Kept // the snapshot to use; nil for a new one
}

// findSources finds the master with the keys and, for BeforeUpgrade, the snapshot. It leaves out the masters that do not
// show that they belong to the cluster, so that both are of the same one.
func (b *backingUp) findSources(c *inventory.Cluster) (err error) {
	m, seen := b.masters, map[string]probe.Snapshot{}
	if len(m.usable) == 0 {
		return errors.New("none of the masters that were reached can be used")
	}
	for _, probe := range m.usable {
		if seen[probe.Host] = probe; !identity.HasNote(probe) {
			m.leftOut[probe.Host] = fmt.Errorf("%s has not joined the cluster", probe.Host)
		}
	}
	m.usable = slices.DeleteFunc(m.usable, func(probe probe.Snapshot) bool { return m.leftOut[probe.Host] != nil })
	if b.caHolder, err = identity.CAHolder(c, seen); err != nil || !b.BeforeUpgrade {
		return err
	}
	if b.kept = snapshot.BeforeUpgrade(m.usable); b.kept == nil {
		return errors.New("no master that was reached has a snapshot in " + snapshot.BeforeUpgradeDir)
	}
	return nil
}

// write writes the backup. It takes the snapshot only after it has found a place for the file, and has read the keys.
func (b backingUp) write(ctx context.Context, w resource.Env) error {
	path, err := backupPath(b.To, b.cluster+b.masters.now().UTC().Format("-20060102T150405Z")+snapshot.BackupSuffix)
	if err != nil {
		return err
	}
	holder, err := w.Secrets(ctx, b.caHolder)
	if err != nil {
		return err
	}
	keys, err := trust.Read(ctx, holder)
	if err != nil {
		return err
	}
	taken, at, err := b.snapshot(ctx, w)
	if err != nil {
		return err
	}
	master, err := w.Secrets(ctx, taken.Host)
	if err != nil {
		return err
	}
	all := archive.Backup{Manifest: archive.NewManifest(b.cluster, keys, taken, at, b.Drover), Keys: keys, Snapshot: snapshot.NewReader(ctx, master, taken)}
	if err := all.Write(ctx, path, b.Recipients); err != nil {
		return fmt.Errorf("%s was not written: %w", path, err)
	}
	b.Done(File{SchemaVersion: 1, Path: path, Manifest: all.Manifest, Unreachable: b.masters.leftOut})
	return nil
}

// snapshot takes a snapshot, or verifies the one that was kept. It also returns when that was taken.
func (b backingUp) snapshot(ctx context.Context, w resource.Env) (snapshot.Taken, time.Time, error) {
	if b.kept == nil {
		at := b.masters.now()
		taken, err := b.masters.take(ctx, w)
		return taken, at, err
	}
	master, err := w.Host(b.kept.Host)
	if err != nil {
		return snapshot.Taken{}, time.Time{}, err
	}
	return snapshot.Describe(ctx, master, b.kept.Path)
}

// backupPath returns "to", or the file "name" in it if it is a directory.
func backupPath(to, name string) (string, error) {
	info, err := os.Stat(to)
	if err == nil && info.IsDir() {
		return filepath.Join(to, name), nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(to))
		return to, err
	}
	// The rename would replace a device, or a link such as /dev/stdout.
	if info, err = os.Lstat(to); err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is no regular file: name a file or a directory", to)
	}
	return to, err
}
