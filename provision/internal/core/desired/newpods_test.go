package desired

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

func nodeSet(steps ...string) *unstructured.Unstructured {
	var init []any
	for _, name := range steps {
		init = append(init, map[string]any{"name": name})
	}
	main := map[string]any{
		"name":           "calico-node",
		"readinessProbe": map[string]any{"periodSeconds": int64(10)},
		"livenessProbe":  map[string]any{"periodSeconds": int64(10), "failureThreshold": int64(6)},
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": map[string]any{"namespace": "kube-system", "name": "calico-node"},
		"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"initContainers": init, "containers": []any{main}}}},
	}}
}

// calico-node in a new cluster has no unneeded init containers. An existing one that has them is
// not changed.
func TestCalicoNodeIsLeanInNewClustersAlone(t *testing.T) {
	release := nodeSet("upgrade-ipam", "install-cni", "mount-bpffs")
	lean, err := keepRunning(t.Context(), objects{}, release, true)
	if err != nil {
		t.Fatal(err)
	}
	names := func(set *unstructured.Unstructured) (out []string) {
		for _, c := range containers(set, "initContainers") {
			out = append(out, c.(map[string]any)["name"].(string))
		}
		return out
	}
	delay, _, _ := unstructured.NestedInt64(containers(lean, "containers")[0].(map[string]any), "readinessProbe", "initialDelaySeconds")
	if got := names(lean); !slices.Equal(got, []string{"install-cni"}) || delay != readinessDelay {
		t.Errorf("%v, first asked after %d s", got, delay)
	}
	alive := containers(lean, "containers")[0].(map[string]any)["livenessProbe"].(map[string]any)
	if every, failures := alive["periodSeconds"], alive["failureThreshold"]; every != int64(30) || failures != int64(2) {
		t.Errorf("asked every %v s, and started anew after %v", every, failures)
	}
	key := kube.KeyOf(release).String()
	for name, c := range map[string]struct {
		live *unstructured.Unstructured
		want int
	}{"as the release has it": {release, 3}, "lean": {lean, 1}} {
		got, err := keepRunning(t.Context(), objects{key: c.live}, release, true)
		if err != nil || len(names(got)) != c.want {
			t.Errorf("over one that is %s: %v, %v", name, names(got), err)
		}
	}
}

// A new digest alone does not restart pods. It is applied with the next version, or if the lock
// file has another digest.
func TestPodsRunOnWithTheSameImage(t *testing.T) {
	one, other := "@sha256:"+strings.Repeat("1", 64), "@sha256:"+strings.Repeat("2", 64)
	set := func(image string) *unstructured.Unstructured {
		container := []any{map[string]any{"name": "coredns", "image": image}}
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "apps/v1", "kind": "Deployment", "metadata": map[string]any{"namespace": "kube-system", "name": "coredns"},
			"spec": map[string]any{"template": map[string]any{"spec": map[string]any{"initContainers": container, "containers": container}}},
		}}
	}
	for _, c := range []struct{ wanted, runs, want string }{
		{"r/dns:v1" + one, "r/dns:v1", "r/dns:v1"},
		{"r/dns:v1", "r/dns:v1" + one, "r/dns:v1" + one},
		{"r/dns:v1" + one, "r/dns:v1" + other, "r/dns:v1" + one},
		{"r/dns:v12" + one, "r/dns:v1", "r/dns:v12" + one},
		{"r/dns:v1" + one, "", "r/dns:v1" + one},
	} {
		wanted, there := set(c.wanted), objects{}
		if c.runs != "" {
			there[kube.KeyOf(wanted).String()] = set(c.runs)
		}
		got, err := keepRunning(t.Context(), there, wanted, true)
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range []string{"initContainers", "containers"} {
			if image := containers(got, kind)[0].(map[string]any)["image"]; image != c.want {
				t.Errorf("%s over %q: %s", c.wanted, c.runs, image)
			}
		}
		if containers(wanted, "containers")[0].(map[string]any)["image"] != c.wanted {
			t.Error("what is wanted was written to")
		}
	}
}

// While a host is away, a calico-node that runs gets no pin, and loses none.
func TestPinWaitsForAllHosts(t *testing.T) {
	with := func(names ...string) *unstructured.Unstructured {
		set, env := nodeSet("upgrade-ipam"), []any{}
		for _, name := range names {
			env = append(env, map[string]any{"name": name})
		}
		if err := unstructured.SetNestedSlice(set.Object, []any{map[string]any{"env": env}}, podSpec("containers")...); err != nil {
			t.Fatal(err)
		}
		return set
	}
	pinned, former := with("IP", calico.BackendVariable, calico.ModeVariable), with("IP")
	for _, c := range []struct {
		live, want *unstructured.Unstructured
		pin        bool
	}{{former, pinned, true}, {former, former, false}, {pinned, pinned, false}} {
		got, err := keepRunning(t.Context(), objects{CalicoNode().String(): c.live}, pinned, c.pin)
		if d := cmp.Diff(c.want, got); err != nil || d != "" {
			t.Errorf("pin %t: %v\n%s", c.pin, err, d)
		}
	}
}
