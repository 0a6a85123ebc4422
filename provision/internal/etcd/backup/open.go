package backup

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"

	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// File is a backup that was decrypted and verified. It holds no open file.
type File struct {
	Manifest Manifest
	Keys     *trust.Bundle // with the private keys

	path    string
	decrypt func(io.Reader) (io.Reader, error) // a function, so that the operator's keys cannot be printed
}

// Open is OpenWith for keys that have no passphrase.
func Open(path string, identityFiles []string) (*File, error) {
	return OpenWith(context.Background(), path, identityFiles, nil)
}

// OpenWith decrypts the whole backup once, with a private key (age or SSH) from one of the files. It checks the digest
// of the snapshot, and that the cluster's keys are complete and fit together. It writes nothing. ask may be nil.
func OpenWith(ctx context.Context, path string, identityFiles []string, ask Passphrase) (*File, error) {
	ids, err := readIdentities(identityFiles, ask)
	if err != nil {
		return nil, err
	}
	in, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	f := &File{path: path, decrypt: func(r io.Reader) (io.Reader, error) { return age.Decrypt(r, ids...) }}
	plain, err := f.decrypt(in)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, fmt.Errorf("%s is not encrypted for the key in %s: use the private key of one of its recipients", path, strings.Join(identityFiles, " or "))
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be decrypted: %w", path, err)
	}
	if err := f.verify(ctx, plain); err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, fmt.Errorf("%s is damaged, or is no backup that this drover can use: %w", path, err)
	}
	return f, nil
}

// verify reads the decrypted archive to its end, and sets Manifest and Keys.
func (f *File) verify(ctx context.Context, plain io.Reader) error {
	archive := tar.NewReader(plain)
	entries, err := readUpToSnapshot(archive)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(entries[manifestEntry], &f.Manifest); err != nil {
		return fmt.Errorf("%s: %w", manifestEntry, err)
	}
	if f.Manifest.Format != format {
		return fmt.Errorf("it has format %d, not %d: use the drover that wrote it, %s", f.Manifest.Format, format, f.Manifest.Drover)
	}
	keys := map[string][]byte{}
	for name, content := range entries {
		if path, ok := strings.CutPrefix(name, keysEntry); ok {
			keys[path] = content
		}
	}
	if f.Keys, err = trust.FromFiles(keys); err != nil {
		return err
	}
	if uid := f.Keys.UID(); uid != f.Manifest.UID {
		return fmt.Errorf("its keys are those of cluster %s, not of %s", uid, f.Manifest.UID)
	}
	f.Manifest.CA = f.Keys.Fingerprint()
	// age notices a missing end only when it is read.
	_, err = io.Copy(io.Discard, io.MultiReader(snapshot.Verified(ctx, archive, f.Manifest.Snapshot), plain))
	return err
}

// readUpToSnapshot returns the entries before the snapshot, by name, and leaves the archive at the snapshot's start.
func readUpToSnapshot(archive *tar.Reader) (map[string][]byte, error) {
	entries := map[string][]byte{}
	for room := int64(16 << 20); ; {
		h, err := archive.Next()
		switch {
		case err == io.EOF:
			return nil, fmt.Errorf("it has no %s", snapshotEntry)
		case err != nil:
			return nil, err
		case h.Name == snapshotEntry:
			return entries, nil
		case h.Size > room:
			return nil, fmt.Errorf("%q is too large", h.Name)
		}
		room -= h.Size
		if entries[h.Name], err = io.ReadAll(archive); err != nil {
			return nil, err
		}
	}
}

// Snapshot returns the decrypted snapshot of etcd, of Manifest.Snapshot.Size bytes. Each call reads the file anew. If
// that has changed since Open, the reader ends with an error and not with io.EOF.
func (f *File) Snapshot() (io.ReadCloser, error) { return f.snapshot(context.Background()) }

func (f *File) snapshot(ctx context.Context) (io.ReadCloser, error) {
	in, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	plain, err := f.decrypt(in)
	archive := tar.NewReader(plain)
	if err == nil {
		_, err = readUpToSnapshot(archive)
	}
	if err != nil {
		in.Close()
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	return struct {
		io.Reader
		io.Closer
	}{snapshot.Verified(ctx, archive, f.Manifest.Snapshot), in}, nil
}
