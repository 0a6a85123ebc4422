package fleettest

import (
	"maps"
	"slices"
)

// This file simulates what the controller manager does to a cordoned Node.

// StopControllers simulates that no kube-controller-manager leads, or that one does again. The taints that it
// has set stay meanwhile.
func (f *Fleet) StopControllers(stopped bool) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	for key, node := range f.api.objects[nodes] {
		f.api.objects[nodes][key] = f.api.withCordonTaint(node)
	}
	f.api.noControllers.Store(stopped)
}

// withCordonTaint returns a Node with the taint that the controller manager keeps on it while it is cordoned.
func (a *api) withCordonTaint(node object) object {
	const key = "node.kubernetes.io/unschedulable"
	spec, _ := node["spec"].(object)
	had, _ := spec["taints"].([]any)
	taints := slices.DeleteFunc(slices.Clone(had), func(t any) bool { return t.(object)["key"] == key })
	if spec["unschedulable"] == true {
		taints = append(taints, object{"key": key, "effect": "NoSchedule"})
	}
	if len(taints) == len(had) || a.noControllers.Load() {
		return node
	}
	node, spec = maps.Clone(node), maps.Clone(spec)
	node["spec"], spec["taints"] = spec, taints
	return node
}
