package resource

import (
	"context"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/fanout"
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
func (a Artifact) Scope() facts.Scope {
	s := facts.Scope{Trees: []string{a.dir()}}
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
func (a Artifact) state(snap facts.Snapshot, version string) plan.State {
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
	return a.fetch(ctx, w, h, "", a.useScript())
}

// fetch downloads or receives the file, verifies and unpacks it. The parameters "try" and "then" are shell
// snippets. "try" runs in the temporary directory with the unpacked files. "then" runs in the component's directory
// after the files were moved into place.
func (a Artifact) fetch(ctx context.Context, w Env, h host.Writer, try, then string) error {
	if w.Peers == nil {
		_, err := a.install(ctx, w, h, fanout.Source{}, try, then)
		return err
	}
	return w.Peers.Get(ctx, h, a.Sum(), func(ctx context.Context, way fanout.Source) (host.Result, error) {
		return a.install(ctx, w, h, way, try, then)
	})
}

// install runs the installation script on the host. If way.URL is set, the host downloads a copy from another host,
// and verifies it like any other file. Otherwise the file comes from a.URL or, with Push, from drover.
func (a Artifact) install(ctx context.Context, w Env, h host.Writer, way fanout.Source, try, then string) (host.Result, error) {
	if a.Push && way.URL == "" {
		if err := w.Releases.Send(ctx, h, a.URL, a.SHA256, a.uploadPath()); err != nil {
			return host.Result{}, err
		}
	}
	return w.RunLast(ctx, h, a.script(way, try, then), 10*time.Minute)
}

// Sum returns the digest without "sha256:".
func (a Artifact) Sum() string { return strings.TrimPrefix(a.SHA256, "sha256:") }

// fetchScript returns the part of the script that fetches the file.
func (a Artifact) fetchScript(way fanout.Source) string {
	switch {
	case way.URL != "":
		// A host that sends too slowly is replaced by another one. curl's exit code 23 means that
		// the disk of this host is full, which is not the sender's fault. A file that an earlier
		// run sent is not needed.
		return fmt.Sprintf(`rm -f ../.sent
command -v curl >/dev/null || { echo "curl is not installed on this host" >&2; exit 127; }
curl --fail --silent --show-error --noproxy '*' --connect-timeout 5 --speed-limit 10000 --speed-time 30 --output .download %s || {
  code=$?
  [ "$code" -ne 23 ] || exit 23
  echo "%s: cannot get the copy from "%s >&2
  exit %d
}`, host.Quote(way.URL), a.URL, host.Quote(way.From), fanout.ExitNoCopy)
	case a.Push:
		return "mv -T ../.sent .download"
	}
	return "curl --fail --silent --show-error --location --connect-timeout 10 --retry 3 --output .download " + host.Quote(a.URL)
}

// digestMismatch returns the part of the script that reports a wrong digest.
func (a Artifact) digestMismatch(way fanout.Source) string {
	if way.URL != "" {
		return fmt.Sprintf(`  echo "the copy of %s on %s has digest sha256:$sum, wanted sha256:%s: check the kernel log of that host, its disk or memory may be failing" >&2
  exit %d`, a.URL, way.From, a.Sum(), fanout.ExitCorrupt)
	}
	return fmt.Sprintf(`  echo "%s has digest sha256:$sum, wanted sha256:%s" >&2
  echo "  %s"%s >&2
  exit 1`, a.URL, a.Sum(), diag.FixLabel, host.Quote(artifact.DigestFix))
}

// uploadPath returns where drover uploads the file. A file left by an interrupted upload is replaced by
// the next one.
func (a Artifact) uploadPath() string { return under(a.dir(), ".sent") }

// script returns the script that installs the artifact next to the version in use. See fetch for the
// parameters try and then.
func (a Artifact) script(way fanout.Source, try, then string) string {
	// One command per line: set -e ignores failures before &&.
	unpack := fmt.Sprintf("mv .download %[1]s\nchmod 0755 %[1]s", host.Quote(a.Component))
	// If way.Copies is set, the host keeps the verified file in that directory and serves it to other hosts. keep
	// holds the shell lines that start serving it.
	keep, copied := "", host.Quote(way.Copies+"/"+a.Sum())
	if way.Copies != "" { // other hosts download the installed binary through a symbolic link
		unpack = fmt.Sprintf("mkdir -p %s\n%s", host.Quote(way.Copies), unpack)
		keep = fmt.Sprintf("ln -sfn %s %s\n%s", host.Quote(under(a.dir(), a.Version, a.Component)), copied, way.Serve)
	}
	sums := fmt.Sprintf(`echo "$sum  ./"%s >../.sums`, host.Quote(a.Component)) // the digest that was just verified
	if strings.HasSuffix(a.URL, ".tgz") || strings.HasSuffix(a.URL, ".tar.gz") {
		unpack = fmt.Sprintf("tar -I \"$unzip\" -xf .download --no-same-owner --strip-components=%d\nrm .download", a.Strip)
		if way.Copies != "" {
			unpack = fmt.Sprintf("tar -I \"$unzip\" -xf .download --no-same-owner --strip-components=%d\nchmod 0644 .download\nmkdir -p %s\nmv .download %s",
				a.Strip, host.Quote(way.Copies), copied)
			keep = way.Serve
		}
		// find runs the commands directly: a shell could print text at its start, which would end
		// up in the record.
		sums = `find . -type f -exec openssl dgst -sha256 -r {} + >../.sums 2>/dev/null || find . -type f -exec sha256sum {} + >../.sums`
	}
	return fmt.Sprintf(`# drover artifact
set -eu
umask 022
unzip=gzip
! command -v igzip >/dev/null || unzip=igzip # it takes a quarter of the time
digest() { # openssl takes a quarter of the time, where there is one
  { openssl dgst -sha256 -r "$1" 2>/dev/null || sha256sum "$1"; } | cut -d' ' -f1
}
failed() { # what is left of a failure takes room, for want of which it may have failed
  code=$?
  [ "$code" -ne 0 ] || return 0
  free=$(df -k --output=avail . | tail -n 1)
  [ "${free:-1024}" -ge 1024 ] || echo "$PWD: No space left on device" >&2
  rm -rf %[1]s/.partial %[1]s/.stamps %[1]s/.sums %[1]s/.record
  exit "$code"
}
%[9]smkdir -p %[1]s
cd %[1]s
trap failed EXIT
rm -rf .partial
mkdir .partial
cd .partial
%[2]s
sum=$(digest .download)
if [ "$sum" != %[3]s ]; then
%[4]s
fi
%[5]s
find . -type f -exec stat -c '%%s.%%Y.%%Z.%%i' {} + >../.stamps
%[8]s
{ echo sha256:$sum; paste -d ' ' ../.stamps ../.sums; } >../.record
rm ../.stamps ../.sums
mv ../.record record.drover
%[11]scd ..
rm -rf %[6]s
mv .partial %[6]s
%[10]s
%[7]s
`, host.Quote(a.dir()), a.fetchScript(way), host.Quote(a.Sum()), a.digestMismatch(way), unpack, host.Quote(a.Version), keep, sums, way.Begin, then, try)
}

// useScript returns the lines that switch to the new version after its installation, so that a power failure
// leaves the old version intact. When it replaces another version, the files are flushed to disk first. A
// first installation is not flushed: a file that a power failure truncated does not match its recorded size
// and is installed again.
func (a Artifact) useScript() string {
	return fmt.Sprintf(`[ ! -e current ] || sync -f .
%s`, link("current", host.Quote(a.Version)))
}

// link returns shell commands that create or replace a symbolic link. target must already be shell-quoted.
func link(name, target string) string {
	return fmt.Sprintf(`rm -f .%[1]s
ln -sfn %[2]s .%[1]s
# uutils 0.0.30 moves no link over one to a directory.
mv -fT .%[1]s %[1]s 2>/dev/null || { [ -L %[1]s ]; rm -f %[1]s; mv -T .%[1]s %[1]s; }`, name, target)
}
