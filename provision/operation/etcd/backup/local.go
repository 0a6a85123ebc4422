package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	archive "github.com/droverctl/drover/provision/internal/etcd/backup"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/machine/local"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// This file has what needs no plan and no lock.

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

// Origin is what a backup is held against to tell whose it is. With the zero value that is not checked.
type Origin struct {
	CAFingerprint string             // the operator's word, or ""
	Cluster       *inventory.Cluster // its hosts are asked unless CAFingerprint is set; may be nil
	Options       fleet.Options
}

// check returns what identity.BackupOrigin does.
func (o Origin) check(ctx context.Context, has string) (string, error) {
	if o.CAFingerprint == "" && o.Cluster == nil {
		return "", nil
	}
	var mu sync.Mutex
	seen := map[string]probe.Snapshot{}
	if o.CAFingerprint == "" {
		source := observed.ReadOnly(o.Cluster, o.Options)
		defer source.Fleet.Close()
		// A host that does not answer has no say. BackupOrigin refuses if none is left.
		source.Fleet.ConnectAll(ctx, o.Cluster.Hosts(), func(ctx context.Context, h fleet.Reader) error {
			snap, err := probe.Probe(ctx, h, identity.Scope())
			mu.Lock()
			defer mu.Unlock()
			seen[h.Name()] = snap
			return err
		})
	}
	proof, err := identity.BackupOrigin(o.Cluster, seen, has, o.CAFingerprint)
	return proof, cmp.Or(context.Cause(ctx), err)
}

// Verify decrypts a backup with a private key from one of the files, checks its origin, and reads all of it.
// Secrets that the backup's keys do not decrypt are no error: the result lists them. passphrase may be nil.
func Verify(ctx context.Context, path string, identityFiles []string, passphrase func(file string) ([]byte, error), of Origin) (File, error) {
	f, err := archive.OpenWith(ctx, path, identityFiles, passphrase)
	if err != nil {
		return File{}, err
	}
	origin, err := of.check(ctx, f.Manifest.CA)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", path, err)
	}
	contents, err := f.Inspect(ctx)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", path, err)
	}
	if want := f.Manifest.Snapshot.Revision; contents.Revision != want {
		return File{}, fmt.Errorf("%s: its snapshot has revision %d, and had %d when it was taken", path, contents.Revision, want)
	}
	return File{SchemaVersion: 1, Path: path, Manifest: f.Manifest, Origin: origin, Contents: &contents}, nil
}
