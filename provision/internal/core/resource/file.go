package resource

import (
	"context"
	"fmt"
	"io/fs"
	"path"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the resources for a file and a directory. For each, Item gives the
// wanted state, Scope the paths to read from the host, and Observe the current state from what was read.

// File is a file whose content drover renders.
type File struct {
	Host    string
	Path    string
	Content []byte
	// Digest represents the content in the wanted state, and defaults to the digest of Content. To accept another
	// form of the file as well, set Digest to that form's digest and ContentDigest to the digest of Content.
	Digest, ContentDigest string
	// Secret means that no state has the digest of the content, from which a password could be guessed. Digest is then
	// that of the content without its secrets.
	Secret bool
	Mode   fs.FileMode
	Owner  string      // empty means "root:root"
	Needs  []plan.ID   // resources that must be in place first
	At     *diag.Range // the place in the inventory that asks for the file
}

// FileID returns the ID of a file on a host.
func FileID(hostname, path string) plan.ID { return plan.NewID(hostname, "file", path) }

// Item returns the wanted digest, mode and owner.
func (f File) Item() plan.Item {
	if f.Digest == "" {
		f.Digest = host.Digest(f.Content)
	}
	return plan.Item{ID: FileID(f.Host, f.Path), Needs: f.Needs, At: f.At, Want: plan.State{
		"content": f.Digest, "mode": modeText(f.Mode), "owner": ownerText(f.Owner),
	}}
}

// Scope returns the path of the file.
func (f File) Scope() probe.Scope { return probe.Scope{Paths: []string{f.Path}} }

// Observe returns the digest, mode and owner of the file.
func (f File) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(FileID(f.Host, f.Path))
	if err != nil {
		return nil, err
	}
	have, err := fileState(snap, f.Path)
	// A file that is to become public may have had a secret.
	hidden := f.Secret || have["mode"] == modeText(0o600) && f.Mode&0o004 != 0 && have["content"] != f.Item().Want["content"]
	switch {
	case f.ContentDigest != "" && have["content"] == f.ContentDigest:
		have["content"] = f.Digest
	case hidden && have["mode"] != "":
		have["content"] = "another"
	}
	return have, err
}

// Files returns the file to write. It implements FileSet, so that several files can be written with one command.
func (f File) Files(plan.Change) ([]host.File, error) {
	return []host.File{{Path: f.Path, Content: f.Content, FileMeta: host.FileMeta{Mode: f.Mode, Owner: f.Owner}}}, nil
}

// Apply replaces the file.
func (f File) Apply(ctx context.Context, w Env, c plan.Change) error { return write(ctx, w, f, c) }

// fileState returns the digest, mode and owner of the file at path p, or nil if it is absent. For a directory, a
// symbolic link or a file too large to have been hashed, "content" is a description, which matches no digest.
func fileState(snap probe.Snapshot, p string) (plan.State, error) {
	if _, dir := snap.Dirs[p]; dir {
		return plan.State{"content": "a directory"}, nil
	}
	have, ok := snap.Files[p]
	switch {
	case !ok:
		return nil, nil
	case have.Link != "":
		return plan.State{"content": "a link to " + have.Link}, nil
	case have.SHA256 == "":
		return plan.State{"content": fmt.Sprintf("%d bytes, larger than any file of drover", have.Size)}, nil
	}
	return plan.State{"content": have.SHA256, "mode": modeText(have.Mode), "owner": have.Owner}, nil
}

// Dir is a directory that must exist with a certain mode before files are written into it.
type Dir struct {
	Host  string
	Path  string
	Mode  fs.FileMode
	Needs []plan.ID
}

// DirID returns the ID of a directory on a host.
func DirID(hostname, path string) plan.ID { return plan.NewID(hostname, "dir", path) }

// Item returns the wanted mode.
func (d Dir) Item() plan.Item {
	return plan.Item{ID: DirID(d.Host, d.Path), Needs: d.Needs, Want: plan.State{"mode": modeText(d.Mode)}}
}

// Scope returns the path of the directory.
func (d Dir) Scope() probe.Scope { return probe.Scope{Paths: []string{d.Path}} }

// Observe returns the mode of the directory.
func (d Dir) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(d.Item().ID)
	if err != nil {
		return nil, err
	}
	if have, ok := snap.Dirs[d.Path]; ok {
		return plan.State{"mode": modeText(have.Mode)}, nil
	}
	if _, ok := snap.Files[d.Path]; ok {
		return plan.State{"mode": "not a directory"}, nil
	}
	return nil, nil
}

// Apply creates the directory. If a file has its path, that is an error; the file stays.
func (d Dir) Apply(ctx context.Context, w Env, _ plan.Change) error {
	h, err := w.Host(d.Host)
	if err != nil {
		return err
	}
	_, err = h.Run(ctx, host.Cmd{Argv: []string{"install", "-d", "-m", fmt.Sprintf("%04o", d.Mode), d.Path}})
	return err
}

func modeText(m fs.FileMode) string {
	switch m &= 0o7777; m { // nearly all files have one of these, and share the text
	case 0o600:
		return "0600"
	case 0o644:
		return "0644"
	case 0o755:
		return "0755"
	}
	return fmt.Sprintf("%04o", m)
}

func ownerText(owner string) string {
	if owner == "" {
		return "root:root"
	}
	return owner
}

// under joins path elements below a directory.
func under(dir string, elem ...string) string { return path.Join(append([]string{dir}, elem...)...) }
