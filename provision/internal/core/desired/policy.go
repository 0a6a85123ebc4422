package desired

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
)

// policy is the kubelet's CPU or memory manager policy. The kubelet records its assignments in a
// state file and does not start with another policy until that file is deleted. Before that, all
// pods with assignments must be gone.
// https://kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies/
type policy struct {
	setting      string // field in the kubelet's configuration
	flag         string // flag that overrides the field
	file         string // the kubelet's state file
	defaultValue string // the kubelet's policy if neither field nor flag is set
}

var kubeletPolicies = [...]policy{
	{"cpuManagerPolicy", "cpu-manager-policy", manifests.KubeletDir + "/cpu_manager_state", "none"},
	{"memoryManagerPolicy", "memory-manager-policy", manifests.KubeletDir + "/memory_manager_state", "None"},
}

// wanted returns the policy that the inventory sets.
func (p policy) wanted(h inventory.Host) string {
	if given := h.Kubelet.ExtraArgs[p.flag]; len(given) > 0 {
		return given[len(given)-1]
	}
	if s, ok := h.Kubelet.Config[p.setting].(string); ok {
		return s
	}
	return p.defaultValue
}

//go:embed policies.sh
var policiesScript host.Code

// resetPolicies returns a shell script that stops the kubelet and deletes a state file if that file records a
// policy other than the wanted one.
func resetPolicies(h inventory.Host) host.Code {
	var lines []string
	for _, p := range kubeletPolicies {
		lines = append(lines, fmt.Sprintf(`%s "policyName":%q`, p.file, p.wanted(h)))
	}
	return host.Header("policies", [][2]string{{"unit", manifests.KubeletUnit}, {"policies", strings.Join(lines, "\n")}}...) + policiesScript
}

// canRestartKubelet returns the check that runs before a kubelet is restarted. If a policy changes, the check fails
// until the node is drained.
func canRestartKubelet(h inventory.Host) func(context.Context, resource.Env) error {
	return func(ctx context.Context, w resource.Env) error {
		on, err := w.Host(h.Name)
		if err != nil {
			return err
		}
		for _, p := range kubeletPolicies {
			have, err := p.current(ctx, on)
			if err != nil {
				return err
			}
			if have == "" || strings.EqualFold(have, p.wanted(h)) {
				continue
			}
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			pods, err := api.Leaving(ctx, h.Name) // the pods that a drain would evict
			if err != nil {
				return err
			}
			if pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
				return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
			}); len(pods) > 0 {
				return fmt.Errorf("its %s changes from %s to %s. This requires that no pods run there, but %d do: run "+
					"`drover node drain %s`, apply, then `drover node uncordon %[5]s`", p.setting, have, p.wanted(h), len(pods), h.Name)
			}
		}
		return nil
	}
}

//go:embed policy.sh
var policyScript host.Code

// current returns the policy in the state file, or "" if there is none.
func (p policy) current(ctx context.Context, h host.Reader) (string, error) {
	res, err := h.Probe(ctx, host.Shell("drover-policy", policyScript, p.file))
	if err != nil {
		return "", err
	}
	if len(strings.TrimSpace(string(res.Stdout))) == 0 && res.Exit == 0 {
		return "", nil
	}
	var state struct{ PolicyName string }
	if err := json.Unmarshal(res.Stdout, &state); err != nil || res.Exit != 0 {
		return "", fmt.Errorf("%s: cannot read %s: %v %s", h.Name(), p.file, err, res.Stderr)
	}
	return state.PolicyName, nil
}
