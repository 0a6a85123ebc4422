package desired

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// unneededContainers are init containers of calico-node that drover's clusters do not need. Each starts a
// large program on every host. upgrade-ipam takes over addresses from the host-local IPAM plugin,
// and mount-bpffs is for the eBPF data plane.
var unneededContainers = [...]string{"upgrade-ipam", "mount-bpffs"}

// readinessDelay is the initial delay in seconds of calico-node's readiness probe. Earlier probes would waste
// CPU, because calico-node is not ready before its first BGP session is up.
const readinessDelay = 7

// The liveness probe runs twice a minute instead of six times, and still restarts calico-node after
// a minute. Each probe costs 0.3 s of CPU, which is most of the load of an idle host.
const (
	livenessPeriod   = 30 // seconds
	livenessFailures = 2
)

// keepRunning adjusts set, the wanted manifest of one of drover's Deployments or DaemonSets, to the live object in
// the cluster, so that applying it does not restart pods over differences that do not matter. For pin, see PinsCalico.
func keepRunning(ctx context.Context, api getter, set *unstructured.Unstructured, pin bool) (*unstructured.Unstructured, error) {
	live, err := api.Get(ctx, kube.Ref{Key: kube.KeyOf(set), Version: set.GroupVersionKind().Version})
	if err != nil {
		return set, err
	}
	if live != nil {
		if set, err = sameImages(set, live); err != nil {
			return nil, err
		}
	}
	if set.GetName() == "calico-kube-controllers" {
		return readySooner(set, live)
	}
	if kube.KeyOf(set) != CalicoNode() {
		return set, nil
	}
	if live != nil && !pin {
		if set, err = withoutNewPin(set, live); err != nil {
			return nil, err
		}
	}
	return trimCalicoNode(set, live)
}

// controllersPeriod is the period in seconds of the readiness probe of Calico's controllers. With the release's 10, they
// are the last that a bootstrap waits for.
const controllersPeriod = int64(2)

// readySooner returns the Deployment of Calico's controllers with controllersPeriod, unless the live one was made without it.
func readySooner(set, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	probe := func(container any) map[string]any {
		c, _ := container.(map[string]any)
		p, _ := c["readinessProbe"].(map[string]any)
		return p
	}
	if live != nil && !slices.ContainsFunc(containers(live, "containers"), func(c any) bool { return probe(c)["periodSeconds"] == controllersPeriod }) {
		return set, nil
	}
	set, main := set.DeepCopy(), containers(set, "containers")
	for _, c := range main {
		if p := probe(c); p != nil {
			p["periodSeconds"] = controllersPeriod
		}
	}
	return set, unstructured.SetNestedSlice(set.Object, main, podSpec("containers")...)
}

// PinsCalico reports whether a run may pin the data plane of a calico-node that runs. A host that is down would stop its
// rollout, and one that is only out of reach would keep legacy rules that drop the traffic of new pods.
func (in Inputs) PinsCalico() bool {
	return !slices.ContainsFunc(in.Cluster.Hosts(), func(h inventory.Host) bool { return in.Unreachable(h.Name) })
}

// withoutNewPin returns set without the variables that pin the data plane, if the live object lacks them.
func withoutNewPin(set, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	env := func(container any) []any {
		c, _ := container.(map[string]any)
		list, _ := c["env"].([]any)
		return list
	}
	pins := func(variable any) bool {
		v, _ := variable.(map[string]any)
		return v["name"] == calico.BackendVariable || v["name"] == calico.ModeVariable
	}
	if slices.ContainsFunc(containers(live, "containers"), func(c any) bool { return slices.ContainsFunc(env(c), pins) }) {
		return set, nil
	}
	set, main := set.DeepCopy(), containers(set, "containers")
	for _, c := range main {
		if list := env(c); list != nil {
			c.(map[string]any)["env"] = slices.DeleteFunc(list, pins)
		}
	}
	return set, unstructured.SetNestedSlice(set.Object, main, podSpec("containers")...)
}

// sameImages returns a copy of set that keeps live's image references where the two differ only by an @digest
// suffix. Such an image is pinned to its digest at the next version change. An image of Calico also keeps its
// registry until then.
func sameImages(set, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	set = set.DeepCopy()
	for _, kind := range []string{"initContainers", "containers"} {
		has := map[any]string{}
		for _, c := range containers(live, kind) {
			c, _ := c.(map[string]any)
			has[c["name"]], _ = c["image"].(string)
		}
		wanted := containers(set, kind)
		for _, c := range wanted {
			c, _ := c.(map[string]any)
			image, _ := c["image"].(string)
			if runs := has[c["name"]]; strings.HasPrefix(image, runs+"@") || strings.HasPrefix(runs, image+"@") || otherRegistry(image, runs) {
				c["image"] = runs
			}
		}
		if len(wanted) == 0 {
			continue
		}
		if err := unstructured.SetNestedSlice(set.Object, wanted, podSpec(kind)...); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// otherRegistry reports whether a and b are one version of an image of Calico, on Docker Hub and on quay.io.
func otherRegistry(a, b string) bool {
	a, _, _ = strings.Cut(a, "@")
	b, _, _ = strings.Cut(b, "@")
	return a != b && artifact.OnQuay(a) == artifact.OnQuay(b)
}

// trimCalicoNode returns the calico-node DaemonSet without unneededContainers and with less frequent probes. If
// the live DaemonSet still has those containers, set is returned unchanged, because trimming it would restart
// Calico on every host.
func trimCalicoNode(set, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if live != nil && slices.ContainsFunc(containers(live, "initContainers"), isUnneeded) {
		return set, nil
	}
	lean := set.DeepCopy()
	steps := slices.DeleteFunc(containers(lean, "initContainers"), isUnneeded)
	if err := unstructured.SetNestedSlice(lean.Object, steps, podSpec("initContainers")...); err != nil {
		return nil, err
	}
	main := containers(lean, "containers")
	for _, c := range main {
		c, _ := c.(map[string]any)
		if probe, ok := c["readinessProbe"].(map[string]any); ok {
			probe["initialDelaySeconds"] = int64(readinessDelay)
		}
		if probe, ok := c["livenessProbe"].(map[string]any); ok {
			probe["periodSeconds"], probe["failureThreshold"] = int64(livenessPeriod), int64(livenessFailures)
		}
	}
	return lean, unstructured.SetNestedSlice(lean.Object, main, podSpec("containers")...)
}

func podSpec(field string) []string { return []string{"spec", "template", "spec", field} }

func containers(set *unstructured.Unstructured, kind string) []any {
	all, _, _ := unstructured.NestedSlice(set.Object, podSpec(kind)...) // none if the object has another form
	return all
}

func isUnneeded(container any) bool {
	c, _ := container.(map[string]any)
	name, _ := c["name"].(string)
	return slices.Contains(unneededContainers[:], name)
}
