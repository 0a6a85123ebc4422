package kube

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"
)

// This file sums up resource requests and node capacities from a Load, a snapshot of the cluster's nodes and pods.

// Amount is CPU in millicores and memory in bytes.
type Amount struct{ CPU, Memory int64 }

func amountOf(r corev1.ResourceList) Amount { return Amount{r.Cpu().MilliValue(), r.Memory().Value()} }

func (a Amount) plus(b Amount) Amount { return Amount{a.CPU + b.CPU, a.Memory + b.Memory} }

// requests returns what the scheduler reserves for a pod, also while it is resized in place.
func requests(p *corev1.Pod) corev1.ResourceList {
	return resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{UseStatusResources: true})
}

// extendedOf returns the positive amounts of all resources but CPU, memory and pods, or nil.
func extendedOf(r corev1.ResourceList) (out map[string]int64) {
	for name, q := range r {
		if name == corev1.ResourceCPU || name == corev1.ResourceMemory || name == corev1.ResourcePods || q.Value() <= 0 {
			continue
		}
		if out == nil {
			out = map[string]int64{}
		}
		out[string(name)] = q.Value()
	}
	return out
}

// Asked returns the total resource requests of all pods except DaemonSet and static pods. It includes pods that
// are not scheduled yet.
func (l Load) Asked() (moving Amount) {
	for i := range l.Pods {
		if p := &l.Pods[i]; evictable(p) {
			moving = moving.plus(amountOf(requests(p)))
		}
	}
	return moving
}

// AskedOn is like Asked, but returns a total for each node. Unscheduled pods are left out.
func (l Load) AskedOn() map[string]Amount {
	on := map[string]Amount{}
	for i := range l.Pods {
		if p := &l.Pods[i]; evictable(p) && p.Spec.NodeName != "" {
			on[p.Spec.NodeName] = on[p.Spec.NodeName].plus(amountOf(requests(p)))
		}
	}
	return on
}

// NodeRoom is the capacity of a node and the part that pods may request.
type NodeRoom struct {
	Capacity, Allocatable Amount
	Huge                  int64 // bytes of memory reserved as huge pages; pods cannot request them as memory
	Silent                bool  // its kubelet does not report its status
	Held                  bool  // it has HoldTaint
}

// Rooms returns the capacity of each node whose kubelet has reported it.
func (l Load) Rooms() map[string]NodeRoom {
	out := map[string]NodeRoom{}
	for i := range l.Nodes {
		n := &l.Nodes[i]
		a := amountOf(n.Status.Allocatable)
		if a.CPU <= 0 || a.Memory <= 0 {
			continue
		}
		r := NodeRoom{Capacity: amountOf(n.Status.Capacity), Allocatable: a, Silent: !kubeletAlive(n), Held: held(n)}
		for name, q := range n.Status.Capacity {
			if strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) {
				r.Huge += q.Value()
			}
		}
		out[n.Name] = r
	}
	return out
}

// HeldOn returns the requests of all pods on each node, DaemonSet and static pods included.
func (l Load) HeldOn() map[string]Amount {
	on := map[string]Amount{}
	for i := range l.Pods {
		if p := &l.Pods[i]; p.Spec.NodeName != "" {
			on[p.Spec.NodeName] = on[p.Spec.NodeName].plus(amountOf(requests(p)))
		}
	}
	return on
}

// MaxPods returns how many pods each node accepts. Nodes whose kubelet has not reported yet are
// left out.
func (l Load) MaxPods() map[string]int {
	out := map[string]int{}
	for i := range l.Nodes {
		if n := l.Nodes[i].Status.Allocatable.Pods().Value(); n > 0 {
			out[l.Nodes[i].Name] = int(n)
		}
	}
	return out
}
