package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"github.com/droverctl/drover/provision/internal/backup"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/local"
	"github.com/droverctl/drover/provision/internal/membership"
	"github.com/droverctl/drover/provision/internal/snapshot"
	"github.com/droverctl/drover/provision/internal/trust"
)

// BackupRequest says where a backup goes, and who can read it.
type BackupRequest struct {
	To         string // a file, or a directory in which it is named after the cluster and the time
	Recipients []age.Recipient
	Drover     string // the version of this program
	// BeforeUpgrade uses the snapshot that the last upgrade has taken, and so needs no running etcd.
	BeforeUpgrade bool
}

// Backup is a file with a snapshot of etcd and the cluster's keys.
type Backup struct {
	SchemaVersion int    `json:"schema_version"`
	File          string `json:"file"`
	backup.Manifest
	// Contents is only set by VerifyBackup.
	Contents *backup.Contents `json:"contents,omitempty"`
	// Unreachable has the error of each master that could not be asked.
	Unreachable map[string]error `json:"-"`
}

// Backup takes a snapshot as Snapshot does, and writes it with the cluster's keys into a local, encrypted file. Both
// are encrypted on their way from the master, and reach the local disk in no other form.
func (l *Lock) Backup(s LockState, r BackupRequest) (Backup, error) {
	l.recordStart()
	out, err := l.backup(l.Context(), l.unusable(s), r)
	l.run.Outcome = outcomeOf(l.Context(), err)
	return out, err
}

func (l *Lock) backup(ctx context.Context, unusable map[string]error, r BackupRequest) (out Backup, err error) {
	c, now := l.client, l.client.options.Now()
	out = Backup{SchemaVersion: 1, Unreachable: unusable}
	if out.File, err = backupPath(r.To, c.cluster.Name+now.UTC().Format("-20060102T150405Z")+snapshot.BackupSuffix); err != nil {
		return out, err
	}
	keys, err := l.readKeys(ctx, out.Unreachable)
	if err != nil {
		return out, err
	}
	var s Snapshot
	if r.BeforeUpgrade {
		s.Taken, now, err = l.snapshotBeforeUpgrade(ctx, out.Unreachable)
	} else {
		s, err = l.takeSnapshot(ctx, out.Unreachable, "")
	}
	if err != nil {
		return out, err
	}
	master, err := c.fleet.SecretsReader(ctx, s.Host)
	if err != nil {
		return out, err
	}
	out.Manifest = backup.NewManifest(c.cluster.Name, keys, s.Taken, now, r.Drover)
	b := backup.Backup{Manifest: out.Manifest, Keys: keys, Snapshot: snapshot.NewReader(ctx, master, s.Taken)}
	if err := b.Write(ctx, out.File, r.Recipients); err != nil {
		return out, fmt.Errorf("%s was not written: %w", out.File, err)
	}
	return out, nil
}

// snapshotBeforeUpgrade verifies the snapshot that the last upgrade has kept on a master, and returns when it was taken.
func (l *Lock) snapshotBeforeUpgrade(ctx context.Context, leftOut map[string]error) (snapshot.Taken, time.Time, error) {
	c := l.client
	var masters []facts.Snapshot
	for _, m := range c.cluster.KubeMasters {
		if leftOut[m.Name] != nil {
			continue
		}
		found, err := facts.Probe(ctx, c.fleet.Reader(m.Name), snapshot.Scope())
		if err != nil {
			return snapshot.Taken{}, time.Time{}, err
		}
		masters = append(masters, found)
	}
	kept := snapshot.BeforeUpgrade(masters)
	if kept == nil {
		return snapshot.Taken{}, time.Time{}, fleet.WithUnreachable(leftOut, errors.New("no master that was reached has a snapshot in "+snapshot.BeforeUpgradeDir))
	}
	master, err := c.fleet.Writer(kept.Host, l.lease)
	if err != nil {
		return snapshot.Taken{}, time.Time{}, err
	}
	return snapshot.Describe(ctx, master, kept.Path)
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

// readKeys reads the cluster's keys from a master that has them all. It adds to leftOut the masters that do not show
// that they belong to the cluster, so that the snapshot is of the same one.
func (l *Lock) readKeys(ctx context.Context, leftOut map[string]error) (*trust.Bundle, error) {
	c, seen := l.client, map[string]facts.Snapshot{}
	for _, m := range c.cluster.KubeMasters {
		if leftOut[m.Name] != nil {
			continue
		}
		found, err := facts.Probe(ctx, c.fleet.Reader(m.Name), identity.Scope())
		if err != nil {
			leftOut[m.Name] = err
			continue
		}
		if seen[m.Name] = found; found.Texts[membership.Path] == "" {
			leftOut[m.Name] = fmt.Errorf("%s has not joined the cluster", m.Name)
		}
	}
	holder, err := findCAHolder(ctx, c.cluster, seen, leftOut)
	if err != nil {
		return nil, err
	}
	master, err := c.fleet.SecretsReader(ctx, holder)
	if err != nil {
		return nil, err
	}
	return trust.Read(ctx, master)
}

// PackBackup runs on a master, for the controller's timer. It writes a snapshot that the master has kept, and the
// master's keys, into the file r.To.
func PackBackup(ctx context.Context, snapshotFile string, r BackupRequest) error {
	text, err := os.ReadFile(membership.Path)
	if err != nil {
		return err
	}
	note := membership.Parse(string(text))
	contents := map[string][]byte{}
	for _, f := range trust.Files() {
		if contents[f.Path], err = os.ReadFile(f.Path); err != nil && !errors.Is(err, fs.ErrNotExist) { // FromFiles names what is missing
			return err
		}
	}
	keys, err := trust.FromFiles(contents)
	if err != nil {
		return fmt.Errorf("%s: %w", note.Host, err)
	}
	taken, at, err := snapshot.Describe(ctx, local.Host(note.Host), snapshotFile)
	if err != nil {
		return err
	}
	taken = taken.Given(snapshot.CompareHere(ctx))
	in, err := os.Open(snapshotFile)
	if err != nil {
		return err
	}
	defer in.Close()
	b := backup.Backup{Manifest: backup.NewManifest(note.Cluster, keys, taken, at, r.Drover), Keys: keys, Snapshot: in}
	return b.Write(ctx, r.To, r.Recipients)
}

// VerifyBackup decrypts a backup with a private key from one of the files, and reads all of it. It needs no cluster.
// Secrets that the backup's keys do not decrypt are no error: the result lists them. passphrase may be nil.
func VerifyBackup(ctx context.Context, path string, identityFiles []string, passphrase func(file string) ([]byte, error)) (Backup, error) {
	f, err := backup.OpenWith(ctx, path, identityFiles, passphrase)
	if err != nil {
		return Backup{}, err
	}
	contents, err := f.Inspect(ctx)
	if err != nil {
		return Backup{}, fmt.Errorf("%s: %w", path, err)
	}
	if want := f.Manifest.Snapshot.Revision; contents.Revision != want {
		return Backup{}, fmt.Errorf("%s: its snapshot has revision %d, and had %d when it was taken", path, contents.Revision, want)
	}
	return Backup{SchemaVersion: 1, File: path, Manifest: f.Manifest, Contents: &contents}, nil
}
