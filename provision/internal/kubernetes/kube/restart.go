package kube

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// KeepRunningAnnotation with the value "true" exempts a pod from a Restart.
const KeepRunningAnnotation = "drover.io/keep-running"

// Restart replaces the pods that may have read a token or the cluster's CA before some time. It evicts them, so their
// disruption budgets hold. Without a budget, a tenth of a controller's pods are out of service at once, or one.
type Restart struct {
	Drain
	// MadeBy is the latest creation time of a pod to replace. Zero means all pods.
	MadeBy time.Time
	// SkipNodes are nodes whose pods stay.
	SkipNodes []string
	// SpareJobs leaves the pods of Jobs running. An eviction would count as a failure of the Job.
	SpareJobs bool

	sizes       map[types.UID]size // what each controller had at the first call of Step
	controllers ControllerManager
}

// size counts the pods of a controller that are not terminating.
type size struct{ all, ready int }

// Due returns the pods that are to be replaced.
func (r *Restart) Due(pods []corev1.Pod) []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(pods), func(p corev1.Pod) bool { return !r.due(&p) })
}

func (r *Restart) due(p *corev1.Pod) bool {
	if by := metav1.GetControllerOf(p); r.SpareJobs && by != nil && by.Kind == "Job" {
		return false
	}
	return (r.MadeBy.IsZero() || !p.CreationTimestamp.After(r.MadeBy)) && !finished(p) && !slices.Contains(r.SkipNodes, p.Spec.NodeName) &&
		p.Annotations[KeepRunningAnnotation] != "true" && slices.ContainsFunc(p.Spec.Volumes, givesAPIAccess)
}

// givesAPIAccess reports whether a volume has a service account's token or the cluster's CA.
func givesAPIAccess(v corev1.Volume) bool {
	if v.Projected == nil {
		return v.ConfigMap != nil && v.ConfigMap.Name == rootCA
	}
	return slices.ContainsFunc(v.Projected.Sources, func(s corev1.VolumeProjection) bool {
		return s.ServiceAccountToken != nil || s.ConfigMap != nil && s.ConfigMap.Name == rootCA
	})
}

// podGroup has the pods of one controller, or a single pod that nothing replaces.
type podGroup struct {
	name     string        // for messages
	replaced bool          // its controller makes new pods, which become Ready
	old      []*corev1.Pod // due, and not terminating
	leaving  []*corev1.Pod // due, and terminating
	size     size
	starting int // not due, not Ready, and younger than startLimit
}

// startLimit is how long a new pod is waited for if the pod that it replaces was not Ready either.
const startLimit = 2 * time.Minute

// leastAtOnce is how many pods of the whole cluster may be out of service at once, or a twentieth if that is more.
const leastAtOnce = 5

// Step evicts the pods that may go now. It returns nil when none is left and their replacements are Ready, and until
// then a *NotReadyError. Call it again until it returns nil.
func (r *Restart) Step(ctx context.Context, c *Client) error {
	if err := r.controllers.Works(ctx, c); err != nil {
		return err
	}
	pods, err := c.pods(ctx, metav1.NamespaceAll)
	if err != nil {
		return err
	}
	if problems := r.Problems(r.Due(pods)); len(problems) > 0 {
		return &DrainBlockedError{problems}
	}
	return r.step(pods, func(p *corev1.Pod) error { return c.evict(ctx, p, r.Drain) })
}

func (r *Restart) step(pods []corev1.Pod, evict func(*corev1.Pod) error) error {
	order, groups := r.groups(pods)
	if r.sizes == nil {
		r.sizes = map[types.UID]size{}
	}
	out := map[types.UID]int{} // pods out of service, by group
	room := max(leastAtOnce, len(pods)/20)
	for _, id := range order {
		g := groups[id]
		if _, known := r.sizes[id]; !known && len(g.old)+len(g.leaving) > 0 {
			r.sizes[id] = g.size
		}
		out[id] = len(g.leaving)
		if had, known := r.sizes[id]; known && g.replaced {
			out[id] = max(out[id], had.all-g.size.all+g.starting, had.ready-g.size.ready)
		}
		room -= out[id]
	}
	var left []string
	for _, id := range order {
		g := groups[id]
		for _, p := range g.leaving {
			left = append(left, fmt.Sprintf("pod %s %s", podName(p), waitingFor(p, time.Now())))
		}
		if len(g.leaving) == 0 && out[id] > 0 {
			left = append(left, fmt.Sprintf("%s has %d Ready pods too few", g.name, out[id]))
		}
		for _, p := range g.old {
			if room <= 0 || out[id] >= max(1, r.sizes[id].all/10) {
				break
			}
			if err := evict(p); err != nil {
				left = append(left, fmt.Sprintf("pod %s: %v", podName(p), err))
				break
			}
			left = append(left, fmt.Sprintf("pod %s %s", podName(p), waitingFor(p, time.Now())))
			room--
			out[id]++
		}
	}
	return notReady(left)
}

// groups sorts pods by their controllers. In a group, the old pods that are not Ready come first.
func (r *Restart) groups(pods []corev1.Pod) (order []types.UID, groups map[types.UID]*podGroup) {
	groups = map[types.UID]*podGroup{}
	for i := range pods {
		p := &pods[i]
		if finished(p) || slices.Contains(r.SkipNodes, p.Spec.NodeName) {
			continue
		}
		id, fresh := p.UID, podGroup{name: "pod " + podName(p)}
		if by := metav1.GetControllerOf(p); by != nil {
			id, fresh = by.UID, podGroup{name: by.Kind + " " + p.Namespace + "/" + by.Name, replaced: by.Kind != "Job"}
		}
		if groups[id] == nil {
			order, groups[id] = append(order, id), &fresh
		}
		ready := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
		g, due := groups[id], r.due(p)
		if p.DeletionTimestamp != nil {
			if due {
				g.leaving = append(g.leaving, p)
			}
			continue
		}
		if g.size.all++; ready {
			g.size.ready++
		}
		switch {
		case due && ready:
			g.old = append(g.old, p)
		case due:
			g.old = slices.Insert(g.old, 0, p)
		case !ready && time.Since(p.CreationTimestamp.Time) < startLimit:
			g.starting++
		}
	}
	return order, groups
}
