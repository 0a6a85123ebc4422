package readiness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/plan"
)

// This file finds out, before anything is changed, whether the downloads of a run will work.

// hostDownloads is what a run brings to one host.
type hostDownloads struct {
	releases []release
	images   []string // as Lock.Image names them
	// allImages means that the host pulls the cluster's images, except those in has.
	allImages bool
	has       []string
	// registries are those whose settings change there. They are tried before they are written.
	registries []inventory.Registry
}

// release is a download with its digest.
type release struct {
	artifact.Download
	digest string
}

// downloads returns what a plan brings to each host.
func (k *planChecker) downloads(p plan.Plan) map[string]*hostDownloads {
	all, byID := map[string]*hostDownloads{}, k.wanted.ByID()
	of := func(name string) *hostDownloads {
		if all[name] == nil {
			all[name] = &hostDownloads{has: resource.PinnedImages(k.State.Probes[name])}
		}
		return all[name]
	}
	registries, newImages := k.Cluster.AllRegistries(), false
	for _, c := range p.Pending() {
		name := c.ID.Host()
		switch r := byID[c.ID].(type) {
		case resource.Release:
			of(name).releases = append(of(name).releases, release{r.Download(), r.SHA256})
		case resource.Artifact:
			if !r.Staged {
				of(name).releases = append(of(name).releases, release{r.Download(), r.SHA256})
			}
		case resource.Images:
			of(name).images = append(of(name).images, r.Missing(c)...)
		case resource.Object:
			newImages = newImages || strings.Contains(c.Before["fields"], "].image: ")
		case resource.File:
			newImages = newImages || r.Path == versions.Path && c.Before != nil && c.Before["content"] != c.Want["content"]
			for _, registry := range registries {
				if r.Path == manifests.RegistryPath(registry.Name) || r.Path == manifests.RegistryCAPath(registry.Name) {
					of(name).registries = append(of(name).registries, registry)
				}
			}
		case resource.Step:
			if c.ID == desired.PullID(name) {
				of(name).allImages = true
			}
		}
	}
	for _, h := range k.Cluster.Hosts() {
		if newImages && k.Cluster.Artifacts.Bundle == "" && k.Selection.Targets[h.Name] && k.Unreachable[h.Name] == nil {
			of(h.Name).allImages = true
		}
	}
	return all
}

// downloadsOfNew returns what an apply would bring to the hosts on which drover's containerd does not run yet, as far as
// the lock file pins it.
func downloadsOfNew(c *inventory.Cluster, seen []Facts) map[string]*hostDownloads {
	all := map[string]*hostDownloads{}
	lock, _ := artifact.ReadLock(c.Artifacts.Lock) // apply tells of an error
	for _, f := range seen {
		if f.Drover.Member || slices.ContainsFunc(f.Units, func(u hostfacts.Unit) bool { return u.Ours && u.Name == manifests.ContainerdUnit }) {
			continue
		}
		d, releases := &hostDownloads{allImages: true, registries: c.AllRegistries()}, artifact.NodeReleases(c)
		if h, _ := c.Host(f.Host); h.Role == inventory.RoleMaster {
			releases = append(releases, artifact.MasterReleases(c)...)
		}
		for _, r := range releases {
			if digest := lock.Files[r.Path]; digest != "" {
				d.releases = append(d.releases, release{artifact.ReleaseDownload(c, r), digest})
			}
		}
		all[f.Host] = d
	}
	return all
}

// downloadCheck asks for the downloads of one run.
type downloadCheck struct {
	surveyor
	from     artifact.Fetcher
	hosts    map[string]*hostDownloads
	releases map[string]release // all that hosts get, by URL
	images   map[string]bool    // likewise; only pinned ones, unless they come from a bundle
	all      []string           // the cluster's images, if a host gets any or its registries change
}

// askDownloads returns the downloads that would fail. facts are those of the hosts that were surveyed.
func (s surveyor) askDownloads(ctx context.Context, hosts map[string]*hostDownloads, facts map[string]Facts, cache string) (failures []preflight.Failure) {
	k := downloadCheck{surveyor: s, from: artifact.NewFetcher(s.Cluster, cache), hosts: hosts, releases: map[string]release{}, images: map[string]bool{}}
	lock, _ := artifact.ReadLock(s.Cluster.Artifacts.Lock) // a plan has read it
	bundled := s.Cluster.Artifacts.Bundle != ""
	if lock.Check([]artifact.Release{artifact.CalicoManifest(s.Cluster)}) == nil &&
		slices.ContainsFunc(slices.Collect(maps.Values(hosts)), func(d *hostDownloads) bool { return d.allImages || d.registries != nil }) {
		var err error
		if k.all, err = desired.Images(ctx, k.from, lock); err != nil {
			failure := k.plain(err)
			if away, ok := errors.AsType[*artifact.Failure](err); ok && !away.Answered() { // an apply may have it in its cache
				failure = k.failure("", away, false)
			}
			return []preflight.Failure{failure}
		}
	}
	for _, d := range hosts {
		for _, r := range d.releases {
			k.releases[r.URL] = r
		}
		if d.allImages {
			d.images = slices.DeleteFunc(slices.Clone(k.all), func(image string) bool { return slices.Contains(d.has, image) })
		}
		// An image that the lock file does not pin may have been loaded by hand.
		d.images = slices.DeleteFunc(d.images, func(image string) bool { return !bundled && !strings.Contains(image, "@") })
		for _, image := range d.images {
			k.images[image] = true
		}
	}
	if bundled {
		failures = k.readBundle(ctx)
		clear(k.releases)
		clear(k.images)
	}
	failures = append(failures, k.askHere(ctx, lock)...)
	if slices.ContainsFunc(failures, func(f preflight.Failure) bool { return f.Severity == diag.Error }) {
		return failures // hosts would only repeat it, and many wrong logins lock a user out
	}
	there := k.askHosts(ctx, facts)
	return append(slices.DeleteFunc(failures, func(here preflight.Failure) bool {
		return slices.ContainsFunc(there, func(f preflight.Failure) bool { return f.Cause == here.Cause })
	}), there...)
}

// plain returns an error of this machine as a failure.
func (k downloadCheck) plain(err error) preflight.Failure {
	text, fix, _ := diag.FixBelow.Cut(err.Error())
	return preflight.Failure{Cause: text, Text: text, Fix: cmp.Or(fix, "check the artifacts block"), At: k.Cluster.Artifacts.Where.Block}
}

// readBundle verifies all that the run takes from the bundle, up to the first fault.
func (k downloadCheck) readBundle(ctx context.Context) []preflight.Failure {
	for _, url := range slices.Sorted(maps.Keys(k.releases)) {
		if err := k.from.Release(ctx, k.releases[url].Download, k.releases[url].digest, io.Discard); err != nil {
			return []preflight.Failure{k.plain(err)}
		}
	}
	for _, image := range slices.Sorted(maps.Keys(k.images)) {
		if err := k.from.BundledImage(image, io.Discard); err != nil {
			return []preflight.Failure{k.plain(err)}
		}
	}
	return nil
}

// askHere asks from this machine for all pinned releases if the run needs one, likewise for the images, and for the trials. The first
// request to a server goes alone, and the others follow only if it is let in.
func (k downloadCheck) askHere(ctx context.Context, lock artifact.Lock) (failures []preflight.Failure) {
	byServer, needed := map[string][]artifact.Download{}, map[string]bool{}
	add := func(d artifact.Download, need bool) {
		if _, twice := needed[d.URL]; !twice {
			key := d.Server() + " " + d.Authorization()
			byServer[key], needed[d.URL] = append(byServer[key], d), need
		}
	}
	for _, url := range slices.Sorted(maps.Keys(k.releases)) {
		add(k.releases[url].Download, true)
	}
	for _, r := range artifact.All(k.Cluster) {
		if len(k.releases) > 0 && lock.Files[r.Path] != "" {
			add(artifact.ReleaseDownload(k.Cluster, r), false)
		}
	}
	for _, image := range slices.Concat(slices.Sorted(maps.Keys(k.images)), k.all) {
		if len(k.images) > 0 && strings.Contains(image, "@") {
			add(artifact.ImageDownload(k.Cluster, image), k.images[image])
		}
	}
	tried := map[string]bool{}
	for _, d := range k.hosts {
		for _, one := range k.trials(d) {
			tried[one.URL] = true
			add(one, false)
		}
	}
	var mu sync.Mutex
	var asked sync.WaitGroup
	ask := func(d artifact.Download) (goOn bool) {
		f := k.from.Ask(ctx, d)
		if f == nil {
			return true
		}
		// Hosts may reach and trust a server that this machine does not.
		sent := d.Registry.Name == "" && k.Cluster.Artifacts.Sent()
		failure := k.failure("", f, needed[d.URL] && (f.Status != 0 || sent) || tried[d.URL] && refutes(f))
		mu.Lock()
		defer mu.Unlock()
		failures = append(failures, failure)
		return f.Status == http.StatusNotFound
	}
	for _, all := range byServer {
		asked.Go(func() {
			if ask(all[0]) {
				for _, d := range all[1:] {
					asked.Go(func() { ask(d) })
				}
			}
		})
	}
	asked.Wait()
	slices.SortFunc(failures, func(a, b preflight.Failure) int { return strings.Compare(a.Text, b.Text) })
	return failures
}

// failure converts the failure of a download. It is only a warning if the run can do without it, or has another source.
func (k downloadCheck) failure(name string, f *artifact.Failure, stops bool) preflight.Failure {
	out := preflight.Failure{Host: name, Cause: f.Cause(), Text: f.Text(), Fix: f.Fix(), At: k.Cluster.Artifacts.Where.At("mirror")}
	if f.Registry.Name != "" {
		out.At = f.Registry.Where.Block
	}
	if f.Status == http.StatusNotFound { // each file that is missing has to be brought
		out.Cause += f.URL
	}
	if name == "" && !f.Answered() {
		out.Text = "from this machine, " + out.Text
	}
	if !stops || f.Registry.Fallback {
		out.Severity = diag.Warning
	}
	return out
}

// askHosts has each host ask for one download from each of its servers. The first host goes alone: if a server refuses its
// login, the others do not try.
func (k downloadCheck) askHosts(ctx context.Context, facts map[string]Facts) []preflight.Failure {
	names := slices.DeleteFunc(inventory.Names(k.Cluster.Hosts()), func(name string) bool { return k.hosts[name] == nil || !k.Fleet.Connected(name) })
	found, refused := make([][]preflight.Failure, len(names)), false
	ask := func(i int, name string) (unauthorized bool) {
		all, needed := k.samples(k.hosts[name])
		if f, surveyed := facts[name]; len(all) == 0 || surveyed && !canAsk(k.Cluster, f) {
			return false
		}
		shell := k.Fleet.Reader(name)
		var failed []*artifact.Failure
		var err error
		if slices.ContainsFunc(all, artifact.Download.HasLogin) {
			shell, err = k.Fleet.SecretsReader(ctx, name)
		}
		if err == nil {
			failed, err = artifact.AskFrom(ctx, shell, k.Cluster, all)
		}
		if err != nil {
			f := k.plain(fmt.Errorf("its downloads could not be tried: %w", err))
			f.Host, f.Severity = name, diag.Warning
			found[i] = append(found[i], f)
		}
		for _, f := range failed {
			found[i] = append(found[i], k.failure(name, f, needed[f.URL] || f.Untrusted || refutes(f)))
			unauthorized = unauthorized || f.Status == http.StatusUnauthorized
		}
		return unauthorized
	}
	first := 0
	if len(names) > 1 && slices.ContainsFunc(k.Cluster.AllRegistries(), inventory.Registry.HasLogin) {
		first, refused = 1, ask(0, names[0])
	}
	if !refused {
		k.Fleet.Each(names[first:], func(i int, name string) error {
			ask(first+i, name)
			return nil
		})
	}
	return slices.Concat(found...)
}

// samples returns one download from each server that a host needs, and from each registry whose settings change there.
// needed has the URLs of the former.
func (k downloadCheck) samples(d *hostDownloads) (all []artifact.Download, needed map[string]bool) {
	needed = map[string]bool{}
	add := func(one artifact.Download, need bool) {
		if !slices.ContainsFunc(all, func(o artifact.Download) bool {
			return o.Server() == one.Server() && o.Registry.Name == one.Registry.Name
		}) {
			all, needed[one.URL] = append(all, one), need
		}
	}
	if a := k.Cluster.Artifacts; a.Bundle == "" {
		for _, r := range d.releases {
			if !a.Sent() {
				add(r.Download, true)
			}
		}
		for _, image := range d.images {
			add(artifact.ImageDownload(k.Cluster, image), true)
		}
	}
	for _, one := range k.trials(d) {
		add(one, false)
	}
	return all, needed
}

// trials returns a request for each registry whose settings change on a host: for one of the cluster's images, which also
// tries the path, or else for the login.
func (k downloadCheck) trials(d *hostDownloads) (all []artifact.Download) {
	for _, r := range d.registries {
		served := func(image string) bool {
			return strings.HasPrefix(image, r.Name+"/") && k.Cluster.Artifacts.Bundle == "" && (r.Mirror != "" || strings.Contains(image, "@"))
		}
		if i := slices.IndexFunc(k.all, served); i >= 0 {
			all = append(all, artifact.ImageDownload(k.Cluster, k.all[i]))
		} else if r.Access != (inventory.Access{}) {
			all = append(all, artifact.LoginDownload(r))
		}
	}
	return all
}

// refutes reports whether the failure of a trial shows that the settings are wrong. A registry that is only away holds up
// nothing.
func refutes(f *artifact.Failure) bool {
	return f.Status == http.StatusUnauthorized || f.Name != "" && (f.Status == http.StatusForbidden || f.Status == http.StatusNotFound)
}

// canAsk reports whether a host has the packages that a request needs. Another check reports those that are missing,
// unless the run installs them.
func canAsk(c *inventory.Cluster, f Facts) bool {
	return !slices.ContainsFunc(ospackage.Of(c), func(p ospackage.Package) bool {
		return (p.Name == "curl" || p.Name == "ca-certificates") && !p.Installed(f.Commands)
	})
}
