package resource

import (
	"context"
	_ "embed"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

const (
	// ImagesPath lists the images that drover has pinned in a host's containerd. It lies beside them, so that it goes with
	// their disk.
	ImagesPath = "/var/lib/containerd/images.drover"
	// imageUploadPath is where an image of the bundle is until containerd has it. SFTP cannot enter containerd's own directory.
	imageUploadPath = OptDir + "/containerd/.image"
	// Ctr is containerd's client on a host.
	Ctr = OptDir + "/containerd/current/bin/ctr"
)

// PinnedImages returns the images that ImagesPath lists.
func PinnedImages(snap probe.Snapshot) []string { return strings.Fields(snap.Texts[ImagesPath]) }

// Images are images that a host has before a pod needs them, and that the kubelet's garbage collection spares. Each is
// NAME:TAG@DIGEST, or NAME:TAG if the lock file does not pin it.
type Images struct {
	Host   string
	Names  []string
	Former bool // they are left to the garbage collection again
	Sent   bool // they come from the bundle, and not from registries
	Needs  []plan.ID
}

// ImagesID returns the ID of a host's Images.
func ImagesID(hostname string) plan.ID { return plan.NewID(hostname, "images", "pinned") }

// The states of an image.
const pinned, unpinned = "pinned", "not pinned"

// imageKey is the name of an image in a state, with a short digest.
func imageKey(image string) string {
	tagged, digest, _ := strings.Cut(image, "@sha256:")
	return strings.TrimSuffix(tagged+"@"+digest[:min(len(digest), 12)], "@")
}

// Item returns the wanted state of each image.
func (r Images) Item() plan.Item {
	if r.Former {
		return plan.Item{ID: plan.NewID(r.Host, "images", "former"), Needs: r.Needs, Want: r.state(nil)}
	}
	return plan.Item{ID: ImagesID(r.Host), Needs: r.Needs, Want: r.state(r.Names)}
}

func (r Images) state(have []string) plan.State {
	s := plan.State{}
	for _, image := range r.Names {
		if s[imageKey(image)] = unpinned; slices.Contains(have, image) {
			s[imageKey(image)] = pinned
		}
	}
	return s
}

// Large marks the change as slow because of the images' size, so that small changes do not wait for it.
func (Images) Large() bool { return true }

// Scope returns the list of pinned images.
func (Images) Scope() probe.Scope { return probe.Scope{Paths: []string{ImagesPath}} }

// Observe returns which of the images are pinned.
func (r Images) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(ImagesID(r.Host))
	if _, listed := snap.Files[ImagesPath]; err != nil || !listed {
		return nil, err
	}
	return r.state(PinnedImages(snap)), nil
}

// Missing returns the images that a change brings to the host.
func (r Images) Missing(c plan.Change) []string {
	return slices.DeleteFunc(slices.Clone(r.Names), func(image string) bool { return r.Former || c.Before[imageKey(image)] == pinned })
}

//go:embed images.sh
var imagesScript host.Code

// imageLimit is how long the download or the import of an image may make no progress.
const imageLimit = 10 * time.Minute

// Apply brings and pins the missing images, or unpins former ones.
func (r Images) Apply(ctx context.Context, w Env, c plan.Change) error {
	h, err := w.Host(r.Host)
	if err != nil {
		return err
	}
	names := r.Missing(c)
	if r.Former {
		names = r.Names
	}
	for _, image := range names {
		archive := ""
		if r.Sent {
			archive = imageUploadPath
			if err := w.Releases.SendImage(ctx, h, image, archive); err != nil {
				return err
			}
		}
		script := host.Header("images", [][2]string{
			{"ctr", Ctr}, {"hosts", manifests.ContainerdCertsDir}, {"record", ImagesPath},
			{"image", image}, {"name", artifact.Pulled(image)}, {"aliases", strings.Join(artifact.Aliases(image), " ")},
			{"archive", archive}, {"release", host.Flag(r.Former)},
		}...) + imagesScript
		if _, err := h.Run(ctx, host.Script{Text: host.Whole(script), Limit: imageLimit}.Cmd().While(w.Pulling(r.Host))); err != nil {
			return err
		}
	}
	return nil
}
