package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// format is the version of the archive's layout.
const format = 1

// The names of the archive's entries.
const (
	manifestEntry = "manifest.json"
	keysEntry     = "keys" // followed by a path on a master
	snapshotEntry = "etcd.db"
)

// Manifest describes a backup.
type Manifest struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	UID     string `json:"uid"`
	// CA is the fingerprint of the cluster's CA. Open takes it from the key in the backup, whatever the manifest claims.
	CA       string         `json:"ca_fingerprint"`
	Taken    time.Time      `json:"taken"`
	Drover   string         `json:"drover,omitempty"` // the version that wrote it
	Snapshot snapshot.Taken `json:"snapshot"`
}

// NewManifest describes a backup of a snapshot that was taken at a time, by a version of drover.
func NewManifest(cluster string, keys *trust.Bundle, s snapshot.Taken, taken time.Time, drover string) Manifest {
	return Manifest{Format: format, Cluster: cluster, UID: keys.UID(), CA: keys.Fingerprint(), Taken: taken.UTC(), Drover: drover, Snapshot: s}
}

// Backup is what is written to a file.
type Backup struct {
	Manifest Manifest
	Keys     *trust.Bundle
	Snapshot io.Reader // the bytes that Manifest.Snapshot describes
}

// Write encrypts the backup for the recipients, into a file with mode 0600. The file appears, or is replaced, only
// after the snapshot has proved to have the size and the digest that the manifest says.
func (b Backup) Write(ctx context.Context, path string, to []age.Recipient) error {
	out, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(0o600))
	if err != nil {
		return err
	}
	defer out.Cleanup()
	encrypted, err := age.Encrypt(out, to...)
	if err != nil {
		return err
	}
	if err := b.archive(ctx, encrypted); err != nil {
		return err
	}
	if err := encrypted.Close(); err != nil {
		return err
	}
	return out.CloseAtomicallyReplace()
}

func (b Backup) archive(ctx context.Context, out io.Writer) error {
	m := b.Manifest
	archive := tar.NewWriter(out)
	add := func(name string, size int64, content io.Reader) error {
		if err := archive.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: m.Taken}); err != nil {
			return err
		}
		_, err := io.Copy(archive, content)
		return err
	}
	manifest, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if err := add(manifestEntry, int64(len(manifest)), bytes.NewReader(manifest)); err != nil {
		return err
	}
	for _, f := range trust.Files() {
		content := b.Keys.Content(f.Path)
		if err := add(keysEntry+f.Path, int64(len(content)), bytes.NewReader(content)); err != nil {
			return err
		}
	}
	if err := add(snapshotEntry, m.Snapshot.Size, snapshot.Verified(ctx, b.Snapshot, m.Snapshot)); err != nil {
		return err
	}
	return archive.Close()
}
