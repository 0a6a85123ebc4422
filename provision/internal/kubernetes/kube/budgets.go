package kube

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Blocked explains why a drain of the nodes in gone could never finish. It returns a message for each
// PodDisruptionBudget that requires all of its pods to be available, and for each pod with several budgets. Budgets
// that block evictions only until more pods are ready are not included.
func (l Load) Blocked(gone ...string) []string {
	moving := l.Evicted(gone...)
	covers := map[string][]string{} // pod name → names of its budgets
	var out []string
	for _, b := range l.Budgets {
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err != nil {
			continue
		}
		var held []string
		for i := range moving {
			if p := &moving[i]; p.Namespace == b.Namespace && selector.Matches(labels.Set(p.Labels)) {
				if budgetApplies(b, p) {
					held = append(held, podName(p))
				}
				covers[podName(p)] = append(covers[podName(p)], b.Name)
			}
		}
		s := b.Status
		if len(held) > 0 && s.DisruptionsAllowed == 0 && s.ExpectedPods > 0 && s.DesiredHealthy >= s.ExpectedPods {
			out = append(out, fmt.Sprintf("PodDisruptionBudget %s/%s allows no disruption of its %d pods (%s), but these must be evicted: %s",
				b.Namespace, b.Name, s.ExpectedPods, budgetRule(b), firstFew(held)))
		}
	}
	for i := range moving {
		name := podName(&moving[i])
		if by := covers[name]; len(by) > 1 {
			out = append(out, fmt.Sprintf("pod %s has %d PodDisruptionBudgets (%s), and the API refuses to evict a pod with more than one", name, len(by), firstFew(by)))
		}
	}
	return out
}

// WithoutBudget lists the pods that a drain of the nodes in gone evicts and that no PodDisruptionBudget covers.
func (l Load) WithoutBudget(gone ...string) []corev1.Pod {
	pods := l.Evicted(gone...)
	for _, b := range l.Budgets {
		if selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector); err == nil {
			pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return p.Namespace == b.Namespace && selector.Matches(labels.Set(p.Labels)) })
		}
	}
	return pods
}

// budgetApplies reports whether a budget applies to the eviction of a pod that it covers. It does not apply
// to pending pods nor, with AlwaysAllow, to pods that are not ready.
func budgetApplies(b policyv1.PodDisruptionBudget, p *corev1.Pod) bool {
	if p.Status.Phase == corev1.PodPending {
		return false
	}
	by := b.Spec.UnhealthyPodEvictionPolicy
	return by == nil || *by != policyv1.AlwaysAllow || podReady(p)
}

func budgetRule(b policyv1.PodDisruptionBudget) string {
	switch {
	case b.Spec.MinAvailable != nil:
		return "minAvailable " + b.Spec.MinAvailable.String()
	case b.Spec.MaxUnavailable != nil:
		return "maxUnavailable " + b.Spec.MaxUnavailable.String()
	}
	return "neither minAvailable nor maxUnavailable is set"
}
