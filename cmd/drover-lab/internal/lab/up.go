package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2"
	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip"
	"github.com/droverctl/drover/cmd/drover-lab/internal/lab/preflight"
	"github.com/droverctl/drover/cmd/drover-lab/internal/lockfile"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/image"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file implements `drover-lab up`, which creates a lab: systemd-nspawn machines for the hosts of an inventory,
// their network, and a mirror. Here, an image is a machine's root file system, and components are the cluster's
// software (Kubernetes, etcd and others), which the mirror serves.

// UpOptions say which lab to bring up.
type UpOptions struct {
	Name           string // of the lab
	Inventory      string // the inventory's path, for messages
	Hosts          []topology.Host
	Accounts       []bigip.Account // one for each services block
	SkipComponents bool            // serve only the components the cache has already
	Puppet         bool            // with a Puppet server
	// Releases is where missing components are downloaded from. nil means upstream or, if that is
	// unreachable, compiling them.
	Releases *components.Download
	// Sets are the optional sets of components that the inventory's versions need.
	Sets []string
}

// Up creates the lab, or its missing parts, and leaves running parts alone. It returns when every machine is
// reachable over SSH and has finished booting.
func (l Labs) Up(ctx context.Context, o UpOptions) error {
	start := time.Now()
	h, err := l.plan(o)
	if err != nil {
		return err
	}
	if err := l.prepareThisMachine(ctx, h.lab, &o); err != nil {
		return err
	}
	lock, err := lockfile.Acquire(ctx, h.dir.LockPath(), "up", lockPatience)
	if err != nil {
		return fmt.Errorf("lab %q: %w", o.Name, err)
	}
	defer lock.Unlock()
	// Plan again: another command may have changed the lab before the lock was taken.
	if h, err = l.plan(o); err != nil {
		return err
	}
	if h.tree, err = cgroup.Open(); err != nil {
		return err
	}
	// Join the lab's cgroup, so that Down can kill any child process that outlives this command.
	if err := h.tree.Enter(machine.WorkGroup(h.lab.Name)); err != nil {
		return err
	}
	made, err := l.make(ctx, h.lab, o)
	if err != nil {
		return err
	}
	// Only now, so that compiling the components has not slowed down the user's other work.
	if err := h.tree.SetCPUWeight(machine.LabsGroup, machine.LabsWeight); err != nil {
		return err
	}
	if err := build(ctx, h, made); err != nil {
		return err
	}
	if err := startBigIPs(ctx, h, o.Accounts); err != nil {
		return fmt.Errorf("the BIG-IPs' load balancing: %w", err)
	}
	l.say("lab %q: %d machines ready in %s", h.lab.Name, len(h.lab.Machines), time.Since(start).Round(100*time.Millisecond))
	return nil
}

// plan computes the desired topology: the existing lab, if any, plus the inventory's new hosts.
func (l Labs) plan(o UpOptions) (handle, error) {
	h := handle{dir: l.Root.Lab(o.Name)}
	have, err := h.dir.Load()
	if errors.Is(err, state.ErrNoLab) {
		h.lab, err = topology.Build(o.Name, o.Inventory, o.Hosts)
	} else if err == nil {
		h.lab, err = have.Extend(o.Hosts)
	}
	if err == nil && o.Puppet {
		h.lab, err = h.lab.WithPuppet()
	}
	return h, err
}

// prepareThisMachine chooses the source of components and stores it in o.Releases, installs missing packages and
// runs the preflight checks. It runs before any part of the lab is created.
func (l Labs) prepareThisMachine(ctx context.Context, lab topology.Lab, o *UpOptions) error {
	if err := preflight.Root(); err != nil {
		return err
	}
	wanted := labTools()
	if slices.Contains(imageKinds(lab), image.VM) {
		wanted = append(wanted, "qemu-system-x86", "fdisk", "e2fsprogs")
	}
	full := o.SkipComponents // no component has to be downloaded or compiled
	if !o.SkipComponents {
		var err error
		if o.Releases, full, err = l.releases(ctx, o.Releases, o.Sets); err != nil {
			return err
		}
		if o.Releases == nil && !full { // components will be compiled
			wanted = append(wanted, components.AptPackages()...)
		}
	}
	if err := l.install(ctx, wanted); err != nil {
		return err
	}
	images, err := l.imagesCached(lab)
	if err != nil {
		return err
	}
	if err := preflight.Check(ctx, preflight.Wanted{Lab: lab, StateDir: string(l.Root), CacheDir: l.Cache, CacheFull: full && images}); err != nil {
		return err
	}
	return l.raiseLimits(inotifyFile)
}

// InstallTools installs the Debian packages that are needed to build components.
func (l Labs) InstallTools(ctx context.Context) error {
	return l.install(ctx, components.AptPackages())
}

// labTools returns the Debian packages that this machine needs to run a lab.
func labTools() []string {
	packages := []string{"debian-archive-keyring"} // needed to build Debian images, even on Ubuntu
	for _, pkg := range preflight.Tools() {
		packages = append(packages, pkg)
	}
	return packages
}

// install installs missing packages if this process is root on a Debian-based system. Otherwise it does nothing,
// and the preflight checks report missing tools.
func (l Labs) install(ctx context.Context, packages []string) error {
	if os.Geteuid() != 0 || !debian.IsDebian() {
		return nil
	}
	missing, err := debian.Missing(ctx, packages)
	if err != nil || len(missing) == 0 {
		return err
	}
	l.say("installing on this machine: %s", strings.Join(missing, " "))
	return debian.Install(ctx, missing, func(holder string) {
		l.say("waiting for %s, which is installing packages", holder)
	})
}

// made holds the machine images and cluster components that a lab needs.
type made struct {
	images map[image.Kind]image.Image
	set    components.Set
}

// make returns the images and components, and builds those that are not cached.
func (l Labs) make(ctx context.Context, lab topology.Lab, o UpOptions) (made, error) {
	kinds := imageKinds(lab)
	images := make([]image.Image, len(kinds))
	var set components.Set
	g, ctx := errgroup.WithContext(ctx)
	for i, kind := range kinds {
		g.Go(func() (err error) {
			images[i], err = l.image(ctx, kind)
			return err
		})
	}
	g.Go(func() (err error) {
		set, err = l.components(ctx, o)
		return err
	})
	err := g.Wait()
	m := made{images: map[image.Kind]image.Image{}, set: set}
	for i, kind := range kinds {
		m.images[kind] = images[i]
	}
	return m, err
}

// imageKinds returns the images that a lab needs.
func imageKinds(lab topology.Lab) []image.Kind {
	kinds := []image.Kind{image.Host, image.Router}
	for _, m := range lab.Machines {
		if kind := image.Of(m); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func (l Labs) image(ctx context.Context, kind image.Kind) (image.Image, error) {
	start := time.Now()
	img, err := image.Ensure(ctx, l.Cache, kind, io.Discard, func() { l.say("image %s: building", kind) })
	if err == nil && time.Since(start) > time.Second {
		l.say("image %s: built in %s", kind, time.Since(start).Round(time.Second))
	}
	return img, err
}

// build sets up the lab's disks, SSH access, network and mirror, and starts its machines. Each step is
// idempotent.
func build(ctx context.Context, h handle, m made) error {
	if err := os.MkdirAll(h.dir.Path("machines"), 0o755); err != nil {
		return err
	}
	if err := h.dir.Save(h.lab); err != nil {
		return err
	}
	if err := machine.EnsureKey(h.dir, h.lab.Name); err != nil {
		return err
	}
	if err := each(h.lab.Machines, func(mc topology.Machine) error {
		if err := h.power(mc).MountVolume(ctx); err != nil {
			return err
		}
		return machine.Prepare(h.dir, h.lab, mc, m.images[image.Of(mc)].Rootfs)
	}); err != nil {
		return err
	}
	if err := machine.WriteAccess(h.dir, h.lab); err != nil {
		return err
	}
	if err := network.Ensure(ctx, h.lab); err != nil {
		return err
	}
	if err := m.linkRepositories(h.dir.Path("mirror", "apt")); err != nil {
		return err
	}
	if err := startMirror(ctx, h, m); err != nil {
		return err
	}
	return each(h.lab.Machines, func(mc topology.Machine) error {
		p := h.power(mc)
		if err := p.Start(ctx); err != nil {
			return err
		}
		return p.AwaitReady(ctx)
	})
}

// linkRepositories fills the directory that the mirror serves as /apt with a link to each image's repository.
func (m made) linkRepositories(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for kind, img := range m.images {
		link := filepath.Join(dir, string(kind))
		if have, _ := os.Readlink(link); have != img.Apt {
			if err := renameio.Symlink(img.Apt, link); err != nil {
				return err
			}
		}
	}
	return nil
}
