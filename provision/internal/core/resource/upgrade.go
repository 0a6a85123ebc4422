package resource

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// This file upgrades programs and rolls them back. An upgrade first unpacks all new releases next to the
// versions in use. Then, host by host, it repoints a program's "current" symlink and restarts its unit. A
// "previous" symlink points to the old version until the new one has run successfully. If the unit fails with
// the new version, the program is switched back. So are its helpers: programs without a unit of their own that
// it executes, such as runc for containerd. They are the artifacts among the unit's Needs.

// Release is a new version of an Artifact that is staged: unpacked on the host, but not yet in use.
type Release struct{ Artifact }

// ReleaseID returns the ID of a component's new release on a host.
func ReleaseID(hostname, component string) plan.ID {
	return plan.NewID(hostname, "release", component)
}

// Item returns the same wanted state as the Artifact, under the release's own ID.
func (r Release) Item() plan.Item {
	item := r.Artifact.Item()
	item.ID = ReleaseID(r.Host, r.Component)
	return item
}

// Observe returns whether the version is installed, and whether its files are intact.
func (r Release) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(ReleaseID(r.Host, r.Component))
	if err != nil {
		return nil, err
	}
	if _, ok := snap.Files[under(r.dir(), r.Version, "record.drover")]; !ok {
		return nil, nil
	}
	return r.state(snap, r.Version), nil
}

// Apply fetches, verifies and unpacks the release. It runs the program once, so that a binary that cannot run
// on this host fails before the version in use is stopped. It also deletes versions that are no longer needed.
func (r Release) Apply(ctx context.Context, w Env, _ plan.Change) error {
	h, err := w.Host(r.Host)
	if err != nil {
		return err
	}
	return r.fetch(ctx, w, h, toStage)
}

var (
	//go:embed switch.sh
	switchScript host.Code
	//go:embed switchback.sh
	switchBackScript host.Code
)

// switchScript returns the script that points "current" to a staged version, and "previous" to the old one.
func (a Artifact) switchScript() host.Code {
	return host.Header("switch", [][2]string{
		{"dir", a.dir()}, {"version", a.Version}, {"digest", a.SHA256}, {"final", host.Flag(a.Final)},
	}...) + linkScript + switchScript
}

// programs returns the components among the inputs of a unit, and then its helpers.
func (u Unit) programs() []string {
	return append(components(u.WithDigest().inputs.ids), components(u.Needs)...)
}

// components returns the names of the components whose artifacts are among ids.
func components(ids []plan.ID) (names []string) {
	for _, id := range ids {
		if name, ok := strings.CutPrefix(id.What(), "artifact:"); ok {
			names = append(names, name)
		}
	}
	return names
}

// upgradedUptime is the minimum time that a unit must run with a new version. systemd reports some services as
// active as soon as they are executed, even if they exit immediately.
const upgradedUptime = 5 * time.Second

// mayGoBack reports whether a failed start can be rolled back: an existing unit's programs are being upgraded.
func (u Unit) mayGoBack(a plan.Action) bool {
	return u.Upgraded && a != plan.Create && len(u.programs()) > 0
}

// helperLinks returns the paths of the "previous" links that the unit's helpers may have. Helpers are no inputs of
// the unit, so only such a link shows that it has yet to run with them.
func (u Unit) helperLinks() (paths []string) {
	if !u.Upgraded {
		return nil
	}
	for _, name := range components(u.Needs) {
		paths = append(paths, under(OptDir, name, "previous"))
	}
	return paths
}

// unfinished reports whether only a "previous" link shows that the unit has to be started: that of a helper, or that of its
// own program if that was switched forth and back without a start. started is the digest of the inputs of its last start.
func (u Unit) unfinished(snap probe.Snapshot, started string) bool {
	left := func(name string) bool { return snap.Files[under(OptDir, name, "previous")].Link != "" }
	return u.Upgraded && (slices.ContainsFunc(components(u.Needs), left) || started == u.WithDigest().inputs.digest && slices.ContainsFunc(u.programs(), left))
}

// keep makes the upgrade final: it deletes the "previous" links after the unit has run with the new versions.
func (u Unit) keep(ctx context.Context, w Env) error {
	h, err := w.Host(u.Host)
	if err != nil {
		return err
	}
	argv := []string{"rm", "-f"}
	for _, name := range u.programs() {
		argv = append(argv, under(OptDir, name, "previous"))
	}
	_, err = h.Run(ctx, host.Cmd{Argv: argv})
	return err
}

// switchBack switches the unit's programs back to their previous versions and starts it with them. It returns
// why the new version does not run, and what runs now.
func (u Unit) switchBack(ctx context.Context, w Env, c plan.Change, failed error) error {
	h, err := w.Host(u.Host)
	if err != nil || ctx.Err() != nil || host.Lost(failed) {
		return failed
	}
	logged := u.Evidence(ctx, w) // collect the new version's logs before switching back
	back, err := u.runPrevious(ctx, w, h, c)
	switch {
	case back == "" && err == nil:
		return failed
	case back == "":
		failed = fmt.Errorf("%w\n  it could not be switched back to its previous version: %w", failed, err)
	case err != nil:
		failed = fmt.Errorf("%w\n  it was switched back to %s, which does not run either: %w", failed, back, err)
	default:
		failed = fmt.Errorf("%w\n  it runs %s again, as before", failed, back)
	}
	return explainedError{fmt.Errorf("%w\n%s", failed, logged)}
}

// runPrevious switches to the previous versions and waits until the unit runs with them. It returns the programs'
// names and versions as text, or "" if there are no previous versions.
func (u Unit) runPrevious(ctx context.Context, w Env, h host.Writer, c plan.Change) (versions string, err error) {
	var ready func(context.Context) error
	if u.Ready != nil {
		ready = u.Ready(ctx, w, c.Action)
	}
	if len(u.FormerFiles) > 0 {
		if err := h.WriteFiles(ctx, u.FormerFiles); err != nil {
			return "", err
		}
	}
	header := host.Header("switch back", [][2]string{{"top", OptDir}, {"programs", strings.Join(u.programs(), " ")}, {"unit", u.Name}}...)
	res, err := h.Run(ctx, host.Script{Text: host.Whole(header + switchBackScript), Limit: time.Minute}.Cmd())
	var programs []string
	for nameAndVersion := range slices.Chunk(strings.Fields(string(res.Stdout)), 2) {
		programs = append(programs, strings.Join(nameAndVersion, " "))
	}
	versions = strings.Join(programs, ", ")
	if err != nil || versions == "" {
		return versions, err
	}
	if err := u.waitUntilUp(ctx, w, h, c.Action, ready, u.limit()); err != nil {
		return versions, err
	}
	// Restore the record of the inputs that the unit was last started with, so that it matches the old versions.
	if before := c.Before["inputs"]; strings.HasPrefix(before, "sha256:") {
		err = h.WriteFiles(ctx, []host.File{{Path: u.startedFile(), Content: []byte(before + "\n"), FileMeta: host.FileMeta{Mode: 0o644}}})
	}
	return versions, err
}
