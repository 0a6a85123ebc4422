package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/provision/internal/snapshot"
	"github.com/droverctl/drover/provision/internal/trust"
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
	Format   int            `json:"format"`
	Cluster  string         `json:"cluster"`
	UID      string         `json:"uid"`
	Taken    time.Time      `json:"taken"`
	Drover   string         `json:"drover,omitempty"` // the version that wrote it
	Snapshot snapshot.Taken `json:"snapshot"`
}

// NewManifest describes a backup of a snapshot that was taken at a time, by a version of drover.
func NewManifest(cluster string, keys *trust.Bundle, s snapshot.Taken, taken time.Time, drover string) Manifest {
	return Manifest{Format: format, Cluster: cluster, UID: keys.UID(), Taken: taken.UTC(), Drover: drover, Snapshot: s}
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
	if err := add(snapshotEntry, m.Snapshot.Size, verified(ctx, b.Snapshot, m.Snapshot)); err != nil {
		return err
	}
	return archive.Close()
}

// verified returns a reader of a snapshot that ends with io.EOF only if the bytes were those that want describes.
func verified(ctx context.Context, r io.Reader, want snapshot.Taken) io.Reader {
	return &verifier{cause: func() error { return context.Cause(ctx) }, from: r, want: want.SHA256, sum: sha256.New()}
}

type verifier struct {
	cause func() error // of stopping early
	from  io.Reader
	want  string
	sum   hash.Hash
}

func (v *verifier) Read(p []byte) (int, error) {
	if err := v.cause(); err != nil {
		return 0, err
	}
	n, err := v.from.Read(p)
	v.sum.Write(p[:n])
	if err == io.EOF {
		if got := hex.EncodeToString(v.sum.Sum(nil)); got != v.want {
			err = fmt.Errorf("the snapshot has the digest %s, and had %s when it was taken", got, v.want)
		}
	}
	return n, err
}
