package desired

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// pullLimit is how long the pull of the pause image and Calico's images may make no progress.
const pullLimit = 10 * time.Minute

// Images returns the images of a cluster as Lock.Image names them. It needs Calico's manifest for their names.
func Images(ctx context.Context, from artifact.Fetcher, lock artifact.Lock) ([]string, error) {
	manifest, err := from.Small(ctx, artifact.CalicoManifest(from.Cluster), lock)
	if err != nil {
		return nil, err
	}
	release, err := calico.Split(manifest)
	if err != nil {
		return nil, fmt.Errorf("calico: %w", err)
	}
	images := baseImages(from.Cluster, lock)
	for _, image := range calico.Images(release) {
		images = append(images, lock.Image(from.Cluster, lock.CalicoImage(image)))
	}
	return images, nil
}

// baseImages returns the images that are not Calico's.
func baseImages(c *inventory.Cluster, lock artifact.Lock) []string {
	return []string{lock.Image(c, artifact.PauseImage(c)), lock.Image(c, artifact.CoreDNSImage(c))}
}

// Runtime is what a host's containerd has.
type Runtime struct {
	Runs   bool
	Pinned []string // see resource.PinnedImages
}

// formerImages adds the unpinning of the images that a host need no longer keep, for when their successors run. An image
// stays while the inventory has its version, also if an upgrade to that has yet to come.
func (b *builder) formerImages(h inventory.Host) {
	r := resource.Images{Host: h.Name, Former: true, Needs: []plan.ID{resource.GateID(gateWorkloads), resource.UnitID(h.Name, manifests.ContainerdUnit)}}
	d := cmp.Or(b.Declared, b.Cluster)
	for _, image := range b.Runtime(h.Name).Pinned {
		tagged, _, _ := strings.Cut(image, "@")
		wanted := slices.ContainsFunc(b.images, func(w string) bool { return w == image || w == tagged })
		comes := tagged == artifact.PauseImage(d) || tagged == artifact.CoreDNSImage(d) || strings.HasSuffix(tagged, ":v"+d.Calico.Version)
		replaced := slices.ContainsFunc(b.images, func(w string) bool { return strings.HasPrefix(w, tagged+"@") }) // by another digest
		if !wanted && (!comes || replaced) && b.Only == nil && b.release != nil {
			r.Names = append(r.Names, image)
		}
	}
	if r.Names != nil {
		b.add(r)
	}
}

// PullID identifies the step that pulls images on a new host.
func PullID(name string) plan.ID { return plan.NewID(name, "images", "network") }

// pull returns the step that pre-pulls the pause image and Calico's images on a new host while the masters
// start, to save time. A failed pull is not an error, because the kubelet retries it.
func (b *builder) pull(h inventory.Host, containerd plan.ID) resource.Step {
	tried := false // one attempt counts as success, so that a failed pull does not fail the run
	return resource.Step{
		ID: PullID(h.Name), Needs: []plan.ID{containerd},
		Want: plan.State{"images": "pulled"}, IsLarge: true,
		Reads: probe.Scope{Paths: []string{kubeletClientCert, resource.ImagesPath}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			// On a node that has joined, the kubelet pulls them.
			staged := resource.PinnedImages(seen.Hosts[h.Name])
			lacks := slices.ContainsFunc(b.images, func(image string) bool { return !slices.Contains(staged, image) })
			if _, joined := seen.Hosts[h.Name].Files[kubeletClientCert]; !joined && !tried && lacks {
				return nil, nil
			}
			return plan.State{"images": "pulled"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			out, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			tried = true
			args := append([]string{resource.Ctr, manifests.ContainerdCertsDir}, b.networkImages()...)
			_, err = out.Run(ctx, host.Shell("drover-pull", pullScript, args...).Within(pullLimit).While(w.Pulling(h.Name)))
			if err != nil && ctx.Err() == nil {
				w.AddNote(fmt.Sprintf("%s: the images for its network could not be pulled yet: %v", h.Name, err))
				return nil // if the SSH connection was lost, the next step reports that
			}
			return err
		},
	}
}

// pullScript pulls images into k8s.io, the containerd namespace that the kubelet uses. It reads containerd's hosts
// directory, so that the same registry mirrors apply.
//
//go:embed pull.sh
var pullScript host.Code

// networkImages returns the images that a host needs before its first pod gets an address.
func (b *builder) networkImages() []string {
	images := []string{b.Lock.Image(b.Cluster, artifact.PauseImage(b.Cluster))}
	for _, o := range b.release { // the objects of Calico's release manifest
		if o.GetKind() == "DaemonSet" {
			images = append(images, calico.Images([]*unstructured.Unstructured{o})...)
		}
	}
	for i := range images {
		images[i] = artifact.Pulled(images[i]) // use the kubelet's name for it, or it would be pulled twice
	}
	return images
}
