package resource

import (
	"context"
	_ "embed"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// OptDir is the directory of drover's binaries: COMPONENT/VERSION/… and COMPONENT/current, a
// symbolic link to the version in use. An upgrade or rollback only changes the link.
const OptDir = "/opt/drover"

// Artifact is a release file of a component, installed on a host. The host downloads it from URL or
// receives it from drover. It checks the digest before it unpacks the file.
type Artifact struct {
	Host      string
	Component string
	Version   string
	URL       string
	SHA256    string // "sha256:" and 64 hexadecimal digits
	// Access is for URL. It is nil for a public server.
	Access *inventory.Access
	// Strip is the number of leading path elements to remove from names in an archive. A file that
	// is not an archive (.tgz, .tar.gz) is installed under the name Component.
	Strip int
	// Push means that drover sends the file; the host does not download it. It is not part of the
	// wanted state, because the result is the same.
	Push bool
	// Verify means that the digests of the installed files are checked. It is not part of the
	// wanted state.
	Verify bool
	// Staged means that a Release has installed the file next to the version in use, so that Apply only
	// switches to it.
	Staged bool
	// Final means that no unit is restarted to try a Staged version, so that it is never switched back.
	Final bool
	Needs []plan.ID   // resources that must be in place first
	At    *diag.Range // the place in the inventory that asks for the component
}

// ArtifactID returns the ID of a component on a host.
func ArtifactID(hostname, component string) plan.ID {
	return plan.NewID(hostname, "artifact", component)
}

// Item returns the wanted state: this version and digest, with no file modified since the installation.
func (a Artifact) Item() plan.Item {
	return plan.Item{ID: ArtifactID(a.Host, a.Component), Needs: a.Needs, At: a.At, Want: plan.State{
		"version": a.Version, "digest": a.SHA256, "files": "intact",
	}}
}

// Large marks the installation as slow because of the file's size, so that small changes do not wait for it.
func (a Artifact) Large() bool { return true }

func (a Artifact) dir() string { return under(OptDir, a.Component) }

// Scope returns what must be read from the host for Observe: the component's directory.
func (a Artifact) Scope() probe.Scope {
	s := probe.Scope{Trees: []string{a.dir()}}
	if a.Verify {
		s.Digested = s.Trees
	}
	return s
}

// Observe returns the version in use and whether its files changed since their installation. By
// default it compares size, times and inode with the record that was written then: reading 600 MB
// for digests would take a hundred times as long. With Verify it compares digests. Only they reveal
// a failing disk, or a change after which the times were reset.
func (a Artifact) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(ArtifactID(a.Host, a.Component))
	if err != nil {
		return nil, err
	}
	current, ok := snap.Files[under(a.dir(), "current")]
	if !ok {
		return nil, nil
	}
	return a.state(snap, current.Link), nil
}

// state returns the state of an installed version. It compares the files with record.drover, which the installation
// wrote: the digest of the release file on the first line, then one recordLine per file.
func (a Artifact) state(snap probe.Snapshot, version string) plan.State {
	s := plan.State{"version": version}
	record := snap.Texts[under(a.dir(), version, "record.drover")]
	archive, rest, _ := strings.Cut(record, "\n")
	if archive == "" {
		s["files"] = "of unknown origin"
		return s
	}
	s["digest"], s["files"] = archive, "intact"
	for line := range strings.Lines(rest) {
		was, ok := parseRecordLine(line)
		if !ok {
			continue
		}
		have, there := snap.Files[under(a.dir(), version, was.name)]
		if !there || have.Stamp != was.stamp || a.Verify && have.SHA256 != was.digest {
			s["files"] = "changed: " + path.Clean(was.name)
			return s
		}
	}
	return s
}

// recordLine is a line of record.drover, which lists the metadata and digest of each file at installation.
type recordLine struct {
	stamp  string // size, mtime, ctime and inode
	digest string
	name   string // begins with "./"
}

func parseRecordLine(line string) (recordLine, bool) {
	stamp, rest, ok := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
	digest, name, _ := strings.Cut(rest, " ")
	return recordLine{stamp, "sha256:" + digest, strings.TrimLeft(name, " *")}, ok
}

// Apply downloads or receives the file, verifies and unpacks it, and switches to the new version.
func (a Artifact) Apply(ctx context.Context, w Env, _ plan.Change) error {
	h, err := w.Host(a.Host)
	if err != nil {
		return err
	}
	if a.Staged {
		_, err := w.RunLast(ctx, h, a.switchScript(), time.Minute)
		return err
	}
	return a.fetch(ctx, w, h, toUse)
}

// purpose tells artifact.sh what to do with a version besides installing it.
type purpose string

const (
	// toUse switches to it.
	toUse purpose = "use"
	// toStage runs its program once, and deletes the versions that neither "current" nor "previous" points to.
	toStage purpose = "stage"
	// asDrover checks that it is the right drover, switches to it, and deletes all other versions.
	asDrover purpose = "drover"
)

// fetch downloads or receives the file, verifies and unpacks it.
func (a Artifact) fetch(ctx context.Context, w Env, h host.Writer, p purpose) error {
	if w.Peers == nil {
		_, err := a.install(ctx, w, h, fanout.Source{}, p)
		return err
	}
	return w.Peers.Get(ctx, h, a.Sum(), func(ctx context.Context, way fanout.Source) (host.Result, error) {
		return a.install(ctx, w, h, way, p)
	})
}

// install runs the installation script on the host. If way.URL is set, the host downloads a copy from another host,
// and verifies it like any other file. Otherwise the file comes from a.URL or, with Push, from drover.
func (a Artifact) install(ctx context.Context, w Env, h host.Writer, way fanout.Source, p purpose) (host.Result, error) {
	if a.Push && way.URL == "" {
		if err := w.Releases.Send(ctx, h, a.Download(), a.SHA256, a.uploadPath()); err != nil {
			return host.Result{}, err
		}
	}
	return w.runLastWhile(ctx, h, a.script(way, p), 10*time.Minute, growing(h, under(a.dir(), ".partial")))
}

// Download returns where the file is asked for.
func (a Artifact) Download() artifact.Download {
	d := artifact.Download{Name: a.Component + " " + a.Version, URL: a.URL}
	if a.Access != nil {
		d.Access = *a.Access
	}
	return d
}

// Sum returns the digest without "sha256:".
func (a Artifact) Sum() string { return strings.TrimPrefix(a.SHA256, "sha256:") }

// uploadPath returns where drover uploads the file. A file left by an interrupted upload is replaced by
// the next one.
func (a Artifact) uploadPath() string { return under(a.dir(), ".sent") }

var (
	//go:embed artifact.sh
	artifactScript host.Code
	//go:embed link.sh
	linkScript host.Code
)

// script returns the script that installs the artifact next to the version in use. more has the variables that only
// its purpose needs.
func (a Artifact) script(way fanout.Source, p purpose, more ...[2]string) host.Code {
	archive := strings.HasSuffix(a.URL, ".tgz") || strings.HasSuffix(a.URL, ".tar.gz")
	var access inventory.Access
	if !a.Push {
		access = a.Download().Access
	}
	return host.Header("artifact", slices.Concat([][2]string{
		{"dir", a.dir()}, {"component", a.Component}, {"version", a.Version}, {"purpose", string(p)},
		{"url", a.URL}, {"sent", host.Flag(a.Push)}, {"wanted", a.Sum()}, {"fix", diag.FixLabel + artifact.DigestFix},
		{"archive", host.Flag(archive)}, {"strip", strconv.Itoa(a.Strip)},
	}, way.Variables(), artifact.CurlVariables(access), more)...) + artifact.CurlScript() + fanout.Script() + linkScript + artifactScript
}
