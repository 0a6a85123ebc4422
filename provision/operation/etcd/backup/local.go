package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	archive "github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/machine/local"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// This file has what needs no connection to a host.

// Pack runs on a master, for the controller's timer. It writes a snapshot that the master has kept, and the
// master's keys, into the file r.To.
func Pack(ctx context.Context, snapshotFile string, r Request) error {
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
	b := archive.Backup{Manifest: archive.NewManifest(note.Cluster, keys, taken, at, r.Drover), Keys: keys, Snapshot: in}
	return b.Write(ctx, r.To, r.Recipients)
}

// Verify decrypts a backup with a private key from one of the files, and reads all of it. It needs no cluster.
// Secrets that the backup's keys do not decrypt are no error: the result lists them. passphrase may be nil.
func Verify(ctx context.Context, path string, identityFiles []string, passphrase func(file string) ([]byte, error)) (File, error) {
	f, err := archive.OpenWith(ctx, path, identityFiles, passphrase)
	if err != nil {
		return File{}, err
	}
	contents, err := f.Inspect(ctx)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", path, err)
	}
	if want := f.Manifest.Snapshot.Revision; contents.Revision != want {
		return File{}, fmt.Errorf("%s: its snapshot has revision %d, and had %d when it was taken", path, contents.Revision, want)
	}
	return File{SchemaVersion: 1, Path: path, Manifest: f.Manifest, Contents: &contents}, nil
}
