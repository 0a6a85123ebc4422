package fleettest

import (
	"fmt"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file derives some objects of the simulated API from the state of the simulated hosts. A host is
// "joined" while its kubelet runs with a certificate. It is "dead" if it had joined and then lost power, and
// "wiped" if it had joined and was then reset.

// leases returns a freshly renewed Lease for each running kubelet.
func (a *api) leases(k kind) []any {
	items := []any{}
	for _, h := range a.fleet.Hosts {
		if a.objects[nodes]["/"+h.Name] != nil && h.joined.Load() && !h.dead.Load() && !h.wiped.Load() {
			items = append(items, object{
				"kind": k.kind, "apiVersion": k.groupVersion(),
				"metadata": object{"name": h.Name, "resourceVersion": strconv.FormatInt(time.Now().UnixNano(), 10)},
			})
		}
	}
	return items
}

// controllersLease returns the Lease of a controller manager that has led for an hour. It is renewed at each request,
// unless the controllers are stopped.
func (a *api) controllersLease(k kind) object {
	now, version := time.Now(), "1"
	if !a.noControllers.Load() {
		version = strconv.FormatInt(now.UnixNano(), 10)
	}
	return object{
		"kind": k.kind, "apiVersion": k.groupVersion(), "metadata": object{"name": "kube-controller-manager", "resourceVersion": version},
		"spec": object{"acquireTime": metav1.NewMicroTime(now.Add(-time.Hour)), "renewTime": metav1.NewMicroTime(now)},
	}
}

// blocks returns Calico's BlockAffinity, the claim on a block of pod addresses, for each node that has joined. A
// block stays until its Node is deleted, even if the machine was replaced (h.former is then the UID of the previous
// machine's Node).
func (a *api) blocks(k kind) []any {
	items := []any{}
	for i, h := range a.fleet.Hosts {
		node := a.objects[nodes]["/"+h.Name]
		if node != nil && (h.joined.Load() || h.dead.Load() || h.wiped.Load() || h.former != "" && metadata(node)["uid"] == h.former) {
			items = append(items, object{
				"kind": k.kind, "apiVersion": k.groupVersion(), "metadata": object{"name": h.Name},
				"spec": object{"node": h.Name, "state": "confirmed", "cidr": blockOf(i)},
			})
		}
	}
	return items
}

// blockOf returns the pod address block of the i-th host: the i-th /26 of 10.128.0.0/9.
func blockOf(i int) string { return fmt.Sprintf("10.%d.%d.%d/26", 128+i>>10, i>>2&255, i&3<<6) }
