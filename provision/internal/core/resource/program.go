package resource

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/mod/semver"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// Binary is a drover binary on this machine that runs on the hosts too.
type Binary struct {
	Path    string // empty if there is none, because drover runs on another platform than the hosts
	Version string // as `drover version` prints it
}

// oldest stands for the version of a binary that was built without one.
const oldest = "v0.0.0-0"

// version returns the version as a valid semantic version.
func (b Binary) version() string {
	if !semver.IsValid(b.Version) {
		return oldest
	}
	return b.Version
}

// HasVersion reports whether the binary was built with one. If not, it replaces no installed program.
func (b Binary) HasVersion() bool { return b.NewerThan(oldest) }

// NewerThan reports whether the binary is newer than an installed version. Any binary is newer than "".
func (b Binary) NewerThan(installed string) bool { return semver.Compare(b.version(), installed) > 0 }

// Program is drover's own binary on a host, installed like an Artifact. It is only ever replaced by a newer
// version, or if it is damaged: two callers with different versions of drover would otherwise take turns. The
// binary is read only when it is sent.
type Program struct {
	Host string
	Name string // of its directory below OptDir, and of its file
	Unit string // the systemd unit that runs it
	Binary
	Verify bool // see Artifact
	Needs  []plan.ID
}

// ProgramID returns the ID of a Program on a host.
func ProgramID(hostname, name string) plan.ID { return plan.NewID(hostname, "program", name) }

func (p Program) artifact() Artifact {
	return Artifact{Host: p.Host, Component: p.Name, Version: p.version(), URL: p.Name, Push: true, Verify: p.Verify}
}

// Item returns the wanted state: at least this version, and unchanged since its installation.
func (p Program) Item() plan.Item {
	return plan.Item{ID: ProgramID(p.Host, p.Name), Needs: p.Needs, Want: plan.State{"version": p.version() + " or newer", "files": "intact"}}
}

// Large marks the installation as slow because of the file's size, so that small changes do not wait for it.
func (Program) Large() bool { return true }

// Scope returns the program's directory.
func (p Program) Scope() probe.Scope { return p.artifact().Scope() }

// UploadPath returns the file that an interrupted installation may leave.
func (p Program) UploadPath() string { return p.artifact().uploadPath() }

// Observe returns the installed version and whether its file has changed. Without a binary to send, any
// installed program is as wanted.
func (p Program) Observe(ctx context.Context, seen Observation) (plan.State, error) {
	have, err := p.artifact().Observe(ctx, seen)
	switch {
	case have == nil || err != nil:
		return nil, err
	case p.Path == "":
		return p.Item().Want, nil
	case !p.NewerThan(have["version"]):
		have["version"] = p.Item().Want["version"]
	}
	delete(have, "digest")
	return have, nil
}

// Apply sends the binary, runs it once, switches to it and deletes the other versions.
func (p Program) Apply(ctx context.Context, w Env, _ plan.Change) error {
	h, err := w.Host(p.Host)
	if err != nil {
		return err
	}
	a := p.artifact()
	if a.SHA256, err = p.send(ctx, h); err != nil {
		return fmt.Errorf("sending drover's binary: %w", err)
	}
	script := a.script(fanout.Source{}, asDrover, [2]string{"says", p.Version}, [2]string{"started", Unit{Name: p.Unit}.startedFile()})
	_, err = w.RunLast(ctx, h, script, 10*time.Minute)
	return err
}

// send copies the binary to UploadPath, and returns its digest.
func (p Program) send(ctx context.Context, h host.Writer) (string, error) {
	file, err := os.Open(p.Path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	size, err := io.Copy(hash, file)
	if err != nil {
		return "", err
	}
	sum, meta := hex.EncodeToString(hash.Sum(nil)), host.FileMeta{Mode: 0o600}
	err = h.Upload(ctx, p.UploadPath(), host.Content{ReaderAt: file, Size: size, SHA256: sum}, meta)
	if errors.As(err, new(*host.NoSFTPError)) { // hosts that download their releases need SFTP for nothing else
		var content []byte
		if content, err = io.ReadAll(io.NewSectionReader(file, 0, size)); err == nil {
			err = h.WriteFile(ctx, p.UploadPath(), content, meta)
		}
	}
	return "sha256:" + sum, err
}
