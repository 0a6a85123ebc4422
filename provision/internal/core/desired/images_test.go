package desired

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// runtimeOf returns the containerd configuration of a host, and its unit.
func runtimeOf(t *testing.T, pause string, images map[string]string) (config resource.File, unit plan.Item) {
	t.Helper()
	c := &inventory.Cluster{}
	c.Pause.Version = pause
	b := newBuilder(Inputs{Cluster: c, Lock: artifact.Lock{Images: images}})
	if err := b.containerd(inventory.Host{Name: "n"}, nil); err != nil {
		t.Fatal(err)
	}
	for _, r := range b.out {
		switch r := r.(type) {
		case resource.File:
			if r.Path == manifests.ContainerdConfigPath {
				config = r
			}
		case resource.Unit:
			unit = r.Item()
		}
	}
	return config, unit
}

// The digest of the pause image does not restart containerd. An existing host keeps the image name
// with the tag, and a new host gets the one with the digest.
func TestContainerdRunsOnWithTheSamePauseImage(t *testing.T) {
	one := "sha256:" + strings.Repeat("1", 64)
	tagged, unit := runtimeOf(t, "3.10", nil)
	locked, same := runtimeOf(t, "3.10", map[string]string{"registry.k8s.io/pause:3.10": one})
	if !bytes.Contains(locked.Content, []byte("'registry.k8s.io/pause@"+one+"'")) {
		t.Errorf("it is not named by its digest:\n%s", locked.Content)
	}
	if d := cmp.Diff(unit, same); d != "" {
		t.Errorf("containerd restarts: %s", d)
	}
	for what, content := range map[string][]byte{"its tag": tagged.Content, "its digest": locked.Content} {
		there := probe.Snapshot{Files: map[string]probe.File{locked.Path: {SHA256: host.Digest(content), Mode: 0o644, Owner: "root:root"}}}
		have, err := locked.Observe(t.Context(), resource.Observation{Hosts: map[string]probe.Snapshot{"n": there}})
		if d := cmp.Diff(locked.Item().Want, have); err != nil || d != "" {
			t.Errorf("a host that has it by %s is changed: %v %s", what, err, d)
		}
	}
	if _, next := runtimeOf(t, "3.11", map[string]string{"registry.k8s.io/pause:3.11": one}); cmp.Equal(unit, next) {
		t.Error("another version is not taken up")
	}
}

// containerd does not find an image under the name in a pod if it was pulled with both a tag and a
// digest.
func TestImagesArePulledByTheNamesOfPods(t *testing.T) {
	c := load(t, examples[0], sure)
	c.Pause.Version, c.Artifacts.Registry = "3.10", "r:5000"
	one := "@sha256:" + strings.Repeat("1", 64)
	b := newBuilder(Inputs{Cluster: c, CalicoManifest: manifest(t), Lock: artifact.Lock{Images: map[string]string{
		"r:5000/registry.k8s.io/pause:3.10": one[1:], "r:5000/docker.io/calico/node:v3.30.1": one[1:],
		"docker.io/calico/cni:v3.30.1": one[1:], // in a cluster with another registry
	}}})
	if err := b.calico(); err != nil {
		t.Fatal(err)
	}
	want := []string{"registry.k8s.io/pause" + one, "docker.io/calico/cni:v3.30.1", "docker.io/calico/node" + one}
	if got := b.networkImages(); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestCalicoComesFromQuay(t *testing.T) {
	b := newBuilder(Inputs{Cluster: load(t, examples[0], sure), CalicoManifest: manifest(t)})
	if err := b.calico(); err != nil {
		t.Fatal(err)
	}
	if got := b.networkImages()[1:]; !slices.Equal(got, []string{"quay.io/calico/cni:v3.30.1", "quay.io/calico/node:v3.30.1"}) {
		t.Errorf("%q", got)
	}
	for wanted, stays := range map[string]bool{
		"quay.io/calico/node:v3.30.1@sha256:2": true, "quay.io/calico/node:v3.30.2": false, "docker.io/calico/node:v3.30.1@sha256:2": false,
	} {
		if otherRegistry(wanted, "docker.io/calico/node:v3.30.1@sha256:1") != stays {
			t.Errorf("with %s, what runs is to stay: %v", wanted, stays)
		}
	}
}
