package namespace

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// This file knows the kinds: which objects are not restored, and what of an object would be wrong in a new one.

// kindOf returns "Service" or "Job.batch".
func kindOf(obj object) string { return obj.GroupVersionKind().GroupKind().String() }

func text(obj object, path ...string) string {
	s, _, _ := unstructured.NestedString(obj.Object, path...)
	return s
}

// items returns the maps in a list of an object. They are not copies.
func items(obj object, path ...string) (all []map[string]any) {
	field, _, _ := unstructured.NestedFieldNoCopy(obj.Object, path...)
	list, _ := field.([]any)
	for _, item := range list {
		if m, ok := item.(map[string]any); ok {
			all = append(all, m)
		}
	}
	return all
}

// isDerived reports whether an object is left out: Kubernetes makes it again.
// Others that have an owner are restored: an operator would make a Secret with a new password.
func isDerived(obj object) bool {
	owned := metav1.GetControllerOf(obj) != nil
	if owners := obj.GetOwnerReferences(); len(owners) > 0 && !slices.ContainsFunc(owners, func(o metav1.OwnerReference) bool { return o.Kind != "Pod" }) {
		return true // such as the claim of an ephemeral volume, which would keep the next pod of that name from starting
	}
	switch kindOf(obj) {
	case "Event", "Event.events.k8s.io", "Lease.coordination.k8s.io", "PodCertificateRequest.certificates.k8s.io":
		return true
	case "ReplicaSet.apps", "ControllerRevision.apps", "EndpointSlice.discovery.k8s.io", "ResourceClaim.resource.k8s.io":
		return owned
	case "Endpoints":
		return obj.GetLabels()["endpoints.kubernetes.io/managed-by"] != ""
	case "ConfigMap":
		return obj.GetName() == "kube-root-ca.crt"
	case "Pod", "Job.batch":
		return owned
	}
	return false
}

// hasDoneItsWork reports whether an object stands for something that has happened once, and would happen again.
func hasDoneItsWork(obj object) bool {
	switch kindOf(obj) {
	case "Pod":
		return slices.Contains([]string{"Succeeded", "Failed"}, text(obj, "status", "phase"))
	case "Job.batch":
		return slices.ContainsFunc(items(obj, "status", "conditions"), func(c map[string]any) bool { return c["status"] == "True" && c["type"] != "Suspended" })
	case "VolumeSnapshot.snapshot.storage.k8s.io": // it would be one of the new volume, under the old name
		return text(obj, "spec", "source", "persistentVolumeClaimName") != ""
	}
	return text(obj, "status", "completionTime")+text(obj, "status", "completionTimestamp")+text(obj, "status", "finishedAt") != ""
}

// isCustom reports whether a kind is of others than Kubernetes.
func isCustom(key kube.Key) bool {
	return strings.Contains(key.Group, ".") && !strings.HasSuffix(key.Group, ".k8s.io")
}

// runsPods reports whether an object is a workload of Kubernetes' own kinds.
func runsPods(obj object) bool {
	return slices.Contains([]string{
		"Pod", "ReplicationController", "ReplicaSet.apps", "Deployment.apps", "StatefulSet.apps", "DaemonSet.apps", "Job.batch", "CronJob.batch",
	}, kindOf(obj))
}

// anew returns the object to create for a saved one. It has no owners yet: the garbage collector would delete it.
func (r *restoring) anew(saved object) object {
	obj := saved.DeepCopy()
	obj.Object["metadata"] = map[string]any{"name": saved.GetName()}
	obj.SetNamespace(saved.GetNamespace())
	obj.SetLabels(saved.GetLabels())
	obj.SetAnnotations(saved.GetAnnotations())
	_ = unstructured.SetNestedField(obj.Object, r.manifest.Taken.UTC().Format(time.RFC3339), "metadata", "annotations", restoredFrom) // metadata is a map
	drop := func(path ...string) { unstructured.RemoveNestedField(obj.Object, path...) }
	if strings.Contains(obj.GroupVersionKind().Group, ".") { // the API drops a status that is a subresource; else it may be data
		return obj
	}
	drop("status")
	switch kindOf(obj) {
	case "Pod":
		drop("spec", "nodeName")
		drop("spec", "ephemeralContainers")
		for name := range saved.GetAnnotations() {
			if strings.HasPrefix(name, "cni.projectcalico.org/podIP") || name == "cni.projectcalico.org/containerID" {
				drop("metadata", "annotations", name)
			}
		}
	case "Job.batch":
		if manual, _, _ := unstructured.NestedBool(obj.Object, "spec", "manualSelector"); !manual {
			drop("spec", "selector")
			for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid"} {
				drop("metadata", "labels", label)
				drop("spec", "template", "metadata", "labels", label)
			}
		}
		r.warnf("%s had not finished when the backup was taken, and runs again from its start", kube.KeyOf(obj))
	case "Secret":
		if text(obj, "type") == "kubernetes.io/service-account-token" {
			drop("data")
			drop("metadata", "annotations", "kubernetes.io/service-account.uid")
			r.warnf("%s gets a new token: the former one ended with its ServiceAccount", kube.KeyOf(obj))
		}
	case "Service":
		r.keepAddresses(obj, saved)
	case "PersistentVolumeClaim":
		for name := range saved.GetAnnotations() {
			if strings.HasPrefix(name, "pv.kubernetes.io/") || name == "volume.kubernetes.io/selected-node" {
				drop("metadata", "annotations", name)
			}
		}
		r.keepVolume(obj)
	}
	return obj
}

// keepVolume has a claim ask for its former volume, if that still exists.
func (r *restoring) keepVolume(claim object) {
	key, name := kube.KeyOf(claim), text(claim, "spec", "volumeName")
	switch volume := r.live[kube.Key{Kind: "PersistentVolume", Name: name}]; {
	case name == "":
	case volume == nil || volume.GetDeletionTimestamp() != nil:
		unstructured.RemoveNestedField(claim.Object, "spec", "volumeName")
		r.warnf("%s: its volume %s is gone. It asks for a new one, which is empty", key, name)
	case text(volume, "spec", "claimRef", "uid") == "": // it is free, and binds
	case text(volume, "spec", "claimRef", "namespace") != key.Namespace || text(volume, "spec", "claimRef", "name") != key.Name:
		r.warnf("%s: its volume %s has another claim by now, so it stays Pending", key, name)
	default:
		r.warnf("%s", diag.FixInline.Join(fmt.Sprintf("%s: its volume %s still exists, but names the deleted claim. The new one is Pending until that is changed", key, name),
			fmt.Sprintf("`kubectl patch pv %s -p '{\"spec\":{\"claimRef\":{\"uid\":null,\"resourceVersion\":null}}}'`", name)))
	}
}

// keepAddresses has a Service ask for the addresses and ports that it had, unless another Service has them by now.
func (r *restoring) keepAddresses(service, saved object) {
	taken := map[any]kube.Key{}
	for key, other := range r.live {
		if kindOf(other) != "Service" {
			continue
		}
		spec, _ := other.Object["spec"].(map[string]any)
		taken[spec["clusterIP"]], taken[spec["healthCheckNodePort"]] = key, key
		for _, m := range slices.Concat(items(other, "spec", "ports"), items(other, "status", "loadBalancer", "ingress")) {
			taken[m["nodePort"]], taken[m["ip"]] = key, key
		}
	}
	free := func(what string, value any) bool {
		other, is := taken[value]
		if is = is && value != nil && value != "None"; is {
			r.warnf("%s gets another %s: %s has %v by now", kube.KeyOf(service), what, other, value)
		}
		return !is
	}
	spec, _ := service.Object["spec"].(map[string]any)
	ip, err := netip.ParseAddr(text(service, "spec", "clusterIP"))
	if !free("cluster IP", spec["clusterIP"]) || err == nil && !r.cluster.ServiceCIDR.Contains(ip) {
		delete(spec, "clusterIP")
		delete(spec, "clusterIPs")
	}
	if !free("port for health checks", spec["healthCheckNodePort"]) {
		delete(spec, "healthCheckNodePort")
	}
	for _, port := range items(service, "spec", "ports") {
		if !free("node port", port["nodePort"]) {
			delete(port, "nodePort")
		}
	}
	if !slices.Contains(saved.GetFinalizers(), lbconfig.Finalizer) || saved.GetAnnotations()[lbconfig.AnnotationAddresses]+text(saved, "spec", "loadBalancerIP") != "" {
		return // another controller serves it, or it asks for its address itself
	}
	var had []string
	for _, ingress := range items(saved, "status", "loadBalancer", "ingress") {
		if a, err := netip.ParseAddr(fmt.Sprint(ingress["ip"])); err == nil && onOffer(r.cluster, a) && free("address on the BIG-IP", ingress["ip"]) {
			had = append(had, a.String())
		}
	}
	if list := strings.Join(had, ","); list != "" {
		_ = unstructured.SetNestedField(service.Object, list, "metadata", "annotations", lbconfig.AnnotationAddresses) // metadata is a map
		r.p.Notes = append(r.p.Notes, fmt.Sprintf("%s asks for its former address %s, by the annotation %s", kube.KeyOf(service), list, lbconfig.AnnotationAddresses))
	}
}

// onOffer reports whether a BIG-IP has an address in its ranges for Services.
func onOffer(c *inventory.Cluster, a netip.Addr) bool {
	for _, f5 := range c.ServingBigIPs() {
		if slices.ContainsFunc(f5.Services.Addresses, func(r inventory.AddressRange) bool { return r.First.Compare(a) <= 0 && a.Compare(r.Last) <= 0 }) {
			return true
		}
	}
	return false
}
