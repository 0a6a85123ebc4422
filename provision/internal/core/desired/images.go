package desired

import (
	"context"
	_ "embed"
	"fmt"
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

// images returns the step that pre-pulls the pause image and Calico's images on a new host while the masters
// start, to save time. A failed pull is not an error, because the kubelet retries it.
func (b *builder) images(h inventory.Host, containerd plan.ID) resource.Step {
	tried := false // one attempt counts as success, so that a failed pull does not fail the run
	return resource.Step{
		ID: plan.NewID(h.Name, "images", "network"), Needs: []plan.ID{containerd},
		Want: plan.State{"images": "pulled"}, IsLarge: true,
		Reads: probe.Scope{Paths: []string{kubeletClientCert}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			// On a node that has joined, the kubelet pulls them.
			if _, joined := seen.Hosts[h.Name].Files[kubeletClientCert]; !joined && !tried {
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
			args := append([]string{ctr, manifests.ContainerdCertsDir}, b.networkImages()...)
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
