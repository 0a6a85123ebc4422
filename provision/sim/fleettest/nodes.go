package fleettest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// This file simulates draining and resetting nodes. Pods are evicted unless a PodDisruptionBudget
// forbids it, and ReplicaSets recreate theirs on another node. A reset removes everything that the
// empty host did not have.

var (
	nodes   = kind{"", "v1", "Node", "nodes", false}
	pods    = kind{"", "v1", "Pod", "pods", true}
	budgets = kind{"policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets", true}
	sets    = kind{"apps", "v1", "ReplicaSet", "replicasets", true}

	peers    = kind{"crd.projectcalico.org", "v1", "BGPPeer", "bgppeers", false}
	requests = kind{"certificates.k8s.io", "v1", "CertificateSigningRequest", "certificatesigningrequests", false}
)

// membership is drover's state directory on a host.
const membership = "/var/lib/drover"

// Pod describes a simulated pod.
type Pod struct {
	Namespace, Name, Node string
	CPU                   string // the CPU request; "0" when empty
	Address               string // its IP address, if it needs one
	// Set is the ReplicaSet that owns the pod, if any.
	Set      string
	EmptyDir bool
	// Token mounts the token of a service account, in place of other volumes.
	Token bool
	// Kept gives the pod a finalizer, so that its deletion never completes.
	Kept bool
	// Crashes puts its container into CrashLoopBackOff.
	Crashes bool
}

// Run creates running pods.
func (f *Fleet) Run(list ...Pod) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	for _, p := range list {
		f.api.run(p)
	}
}

func (a *api) run(p Pod) {
	cpu := p.CPU
	if cpu == "" {
		cpu = "0"
	}
	a.last++
	meta := object{"name": p.Name, "namespace": p.Namespace, "uid": fmt.Sprintf("pod-%d", a.last), "resourceVersion": fmt.Sprint(a.last), "labels": object{"app": p.Set}}
	if p.Set != "" {
		uid := "set-" + p.Namespace + "-" + p.Set
		meta["ownerReferences"] = []any{object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": p.Set, "uid": uid, "controller": true}}
		a.put(sets, p.Namespace+"/"+p.Set, object{"kind": "ReplicaSet", "apiVersion": "apps/v1",
			"metadata": object{"name": p.Set, "namespace": p.Namespace, "uid": uid}, "spec": object{"replicas": 1}})
	}
	if p.Kept {
		meta["finalizers"] = []any{"example.com/keep"}
	}
	spec := object{"nodeName": p.Node, "containers": []any{object{"name": "c", "resources": object{"requests": object{"cpu": cpu}}}}}
	if p.EmptyDir {
		spec["volumes"] = []any{object{"name": "scratch", "emptyDir": object{}}}
	}
	if p.Token {
		spec["volumes"] = []any{object{"name": "token", "projected": object{"sources": []any{object{"serviceAccountToken": object{"path": "token"}}}}}}
	}
	status := object{"phase": "Running", "conditions": []any{object{"type": "Ready", "status": "True"}}}
	if p.Crashes {
		status = object{"phase": "Running", "containerStatuses": []any{object{"name": "c",
			"state":     object{"waiting": object{"reason": "CrashLoopBackOff"}},
			"lastState": object{"terminated": object{"exitCode": 1, "reason": "Error"}}}}}
	}
	if p.Address != "" {
		status["podIP"] = p.Address
	}
	a.put(pods, p.Namespace+"/"+p.Name, object{"kind": "Pod", "apiVersion": "v1", "metadata": meta, "spec": spec, "status": status})
}

func (a *api) put(k kind, key string, o object) {
	if a.objects[k] == nil {
		a.objects[k] = map[string]object{}
	}
	a.objects[k][key] = o
}

// Budget creates a PodDisruptionBudget for a ReplicaSet, with this many allowed disruptions.
func (f *Fleet) Budget(namespace, name, set string, allowed int) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	f.api.put(budgets, namespace+"/"+name, object{"kind": "PodDisruptionBudget", "apiVersion": "policy/v1",
		"metadata": object{"name": name, "namespace": namespace},
		"spec":     object{"minAvailable": 1, "selector": object{"matchLabels": object{"app": set}}},
		"status":   object{"disruptionsAllowed": allowed, "currentHealthy": 1 + allowed, "desiredHealthy": 1, "expectedPods": 1 + allowed}})
}

// Peer creates the BGPPeer that drover would create for a BIG-IP.
func (f *Fleet) Peer(bigip string, password bool) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	name, spec := "drover-"+bigip, object{"peerIP": "10.90.9.5", "asNumber": 64512}
	if password {
		spec["password"] = object{"secretKeyRef": object{"name": "drover-bgp", "key": bigip}}
	}
	f.api.put(peers, "/"+name, object{"kind": "BGPPeer", "apiVersion": peers.groupVersion(), "spec": spec,
		"metadata": object{"name": name, "labels": object{"app.kubernetes.io/managed-by": "drover", "app.kubernetes.io/part-of": "calico"}}})
}

// RequestCertificate creates a kubelet's request for a serving certificate.
func (f *Fleet) RequestCertificate(node string) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	f.api.put(requests, "/csr-"+node, object{"kind": "CertificateSigningRequest", "apiVersion": "certificates.k8s.io/v1",
		"metadata": object{"name": "csr-" + node, "uid": "csr-" + node},
		"spec":     object{"username": "system:node:" + node, "signerName": "kubernetes.io/kubelet-serving", "usages": []any{"server auth"}}})
}

// Pods returns the node of each pod, by namespace/name.
func (f *Fleet) Pods() map[string]string {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	out := map[string]string{}
	for key, o := range f.api.objects[pods] {
		spec, _ := o["spec"].(object)
		out[key], _ = spec["nodeName"].(string)
	}
	return out
}

// Nodes returns the state of each Node: "cordoned", "excluded" (from load balancing), both, or "".
func (f *Fleet) Nodes() map[string]string {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	out := map[string]string{}
	for _, o := range f.api.objects[nodes] {
		name, _ := metadata(o)["name"].(string)
		spec, _ := o["spec"].(object)
		labels, _ := metadata(o)["labels"].(object)
		var words []string
		if spec["unschedulable"] == true {
			words = append(words, "cordoned")
		}
		if h := f.Host(name); labels["node.kubernetes.io/exclude-from-external-load-balancers"] != nil && (h == nil || !h.Master) {
			words = append(words, "excluded")
		}
		out[name] = strings.Join(words, " ")
	}
	return out
}

// Drop removes a host from the inventory. The machine keeps running.
func (f *Fleet) Drop(name string) {
	f.tb.Helper()
	f.dropped = append(f.dropped, name)
	f.save()
}

// DropKnown is like Drop, but the machine stays reachable through ssh_config.
func (f *Fleet) DropKnown(name string) {
	f.tb.Helper()
	f.addSSHConfig(f.Host(name))
	f.Drop(name)
}

// PowerOff makes a host unreachable and stops its services. If it had joined the cluster, it now counts as dead:
// its Node stays, with the Ready condition Unknown.
func (f *Fleet) PowerOff(name string) {
	h := f.Host(name)
	h.dead.Store(h.joined.Swap(false))
	h.Server.Vanish(true)
	h.stopControlPlane()
}

// PowerOn boots a host with its disk intact. A kubelet that had joined becomes Ready again.
func (f *Fleet) PowerOn(name string) {
	h := f.Host(name)
	h.joined.Store(h.dead.Swap(false))
	h.Server.Vanish(false)
	// An API server only works while its host is an etcd member.
	member := h.Master && slices.ContainsFunc(f.etcds.list(), func(m etcdMember) bool { return m.host == h })
	h.etcdRuns.Store(member)
	h.serves.Store(member)
}

// StopKubelet stops a host's kubelet and pods. The host stays reachable.
func (f *Fleet) StopKubelet(name string) {
	h := f.Host(name)
	h.dead.Store(h.joined.Swap(false))
	h.Machine.Edit(func(s *hosttest.State) {
		u := s.Units[manifests.KubeletUnit]
		u.Active = false
		s.Units[manifests.KubeletUnit] = u
	})
}

// ResumeHeartbeats makes a stopped kubelet's Node Ready again.
func (f *Fleet) ResumeHeartbeats(name string) {
	h := f.Host(name)
	h.joined.Store(h.dead.Swap(false))
}

// ReportNotReady makes a host's kubelet report NotReady.
func (f *Fleet) ReportNotReady(name string) { f.Host(name).notReady.Store(true) }

// life simulates the script that reports whether a kubelet still runs on a machine that is being removed.
func life(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 2 || c.Argv[1] != manifests.KubeletUnit {
		return notSimulated(c)
	}
	running := ""
	if s.Units[manifests.KubeletUnit].Active {
		running = "its kubelet\n"
	}
	return host.Result{Stdout: []byte("@@drover-removal@@ running\n" + running + "@@drover-removal@@ end\n")}
}

// stays marks a pod on a dead node as terminating, and reports whether it did. No kubelet confirms
// the deletion, so only a grace period of 0 removes such a pod. The caller holds a.mu.
func (a *api) stays(key string, body []byte) bool {
	have := a.objects[pods][key]
	spec, _ := have["spec"].(object)
	name, _ := spec["nodeName"].(string)
	h := a.fleet.Host(name)
	options, _ := decode(body)
	if nested, ok := options["deleteOptions"].(object); ok {
		options = nested
	}
	if grace := options["gracePeriodSeconds"]; h == nil || !h.dead.Load() || grace != nil && fmt.Sprint(grace) == "0" {
		return false
	}
	kept, meta := maps.Clone(have), maps.Clone(metadata(have))
	meta["deletionTimestamp"], meta["deletionGracePeriodSeconds"] = "2020-01-01T00:00:00Z", 30
	kept["metadata"] = meta
	a.objects[pods][key] = kept
	return true
}

// onNode reports whether an object matches the spec.nodeName field selector, if there is one.
func onNode(o object, selector string) bool {
	_, node, asked := strings.Cut(selector, "spec.nodeName=")
	if !asked {
		return true
	}
	spec, _ := o["spec"].(object)
	return spec["nodeName"] == node
}

// evict handles an eviction request. The caller holds a.mu.
func (a *api) evict(k kind, key string, body []byte) (int, any) {
	have := a.objects[k][key]
	if have == nil {
		return failure(http.StatusNotFound, "NotFound", key)
	}
	labels, _ := metadata(have)["labels"].(object)
	for _, name := range slices.Sorted(maps.Keys(a.objects[budgets])) {
		b := a.objects[budgets][name]
		spec, _ := b["spec"].(object)
		selector, _ := spec["selector"].(object)
		match, _ := selector["matchLabels"].(object)
		status, _ := b["status"].(object)
		if metadata(b)["namespace"] == metadata(have)["namespace"] && match["app"] == labels["app"] && status["disruptionsAllowed"] == 0 {
			code, answer := failure(http.StatusTooManyRequests, "TooManyRequests", "Cannot evict pod as it would violate the pod's disruption budget.")
			answer.(object)["details"] = object{"causes": []any{object{"reason": "DisruptionBudget",
				"message": fmt.Sprintf("The disruption budget %s needs 1 healthy pods and has 1 currently", metadata(b)["name"])}}}
			return code, answer
		}
	}
	if !a.stays(key, body) {
		a.remove(k, key)
	}
	return http.StatusCreated, object{"kind": "Status", "apiVersion": "v1", "status": "Success"}
}

// remove deletes an object unless it has finalizers. A ReplicaSet's pod is recreated. The caller
// holds a.mu.
func (a *api) remove(k kind, key string) {
	have := a.objects[k][key]
	meta := maps.Clone(metadata(have))
	if meta["finalizers"] != nil {
		meta["deletionTimestamp"], meta["deletionGracePeriodSeconds"] = "2020-01-01T00:00:00Z", 0
		kept := maps.Clone(have)
		kept["metadata"] = meta
		a.objects[k][key] = kept
		return
	}
	delete(a.objects[k], key)
	if h := a.fleet.Host(strings.TrimPrefix(key, "/")); k == nodes && h != nil {
		h.wiped.Store(false)
	}
	if owners, _ := meta["ownerReferences"].([]any); k == pods && len(owners) > 0 {
		a.reschedule(have, owners[0].(object)["name"].(string))
	}
}

// reschedule recreates a pod on the first other schedulable node.
func (a *api) reschedule(was object, set string) {
	spec, _ := was["spec"].(object)
	for _, h := range a.fleet.Hosts {
		node := a.objects[nodes]["/"+h.Name]
		of, _ := node["spec"].(object)
		if h.Master || node == nil || !h.joined.Load() || of["unschedulable"] == true || spec["nodeName"] == h.Name {
			continue
		}
		namespace, _ := metadata(was)["namespace"].(string)
		a.run(Pod{Namespace: namespace, Name: metadata(was)["name"].(string) + "-again", Node: h.Name, Set: set})
		return
	}
}

// traces simulates the script that lists what drover has installed: everything but Puppet that the empty host
// (bare) did not have.
func traces(s *hosttest.State, bare hosttest.State) host.Result {
	var out strings.Builder
	out.WriteString("\n@@drover-reset@@ traces\n")
	for _, name := range slices.Sorted(maps.Keys(s.Units)) {
		if !ofPuppet(name) {
			fmt.Fprintln(&out, "unit", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		_, before := bare.Files[name]
		switch {
		case before || s.Files[name].Kind == hosttest.Directory || ofPuppet(name):
		case hosttest.OfLock(name):
			fmt.Fprintln(&out, "lock", name)
		default:
			fmt.Fprintln(&out, "file", name)
		}
	}
	out.WriteString("@@drover-reset@@ end\n")
	return host.Result{Stdout: []byte(out.String())}
}

// stopControlPlane stops the host's API server and etcd.
func (h *Host) stopControlPlane() {
	h.serves.Store(false)
	h.etcdRuns.Store(false)
	if h.Master {
		go h.fleet.api.forget(h.Address) // cuts off running requests
	}
}

// retire simulates the script that lists or stops the control plane units of a master that is being removed.
func (h *Host) retire(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) < 4 || c.Argv[2] != membership+"/started" {
		return notSimulated(c)
	}
	running := ""
	for _, name := range c.Argv[3:] {
		_, noted := s.Files[c.Argv[2]+"/"+name+".drover"] // drover has recorded a start of the unit
		if u := s.Units[name]; noted && u.Active {
			running += " " + name
			if c.Argv[1] == "stop" {
				u.Active = false
				s.Units[name] = u
				if name != manifests.ControllerUnit {
					h.serves.Store(false)
				}
			}
		}
	}
	return host.Result{Stdout: []byte("@@drover-removal@@ running" + running + "\n@@drover-removal@@ end\n")}
}

// wipe simulates resetting a host to bare, its state before drover installed anything.
func (h *Host) wipe(s *hosttest.State, bare hosttest.State) host.Result {
	maps.DeleteFunc(s.Files, func(name string, _ hosttest.File) bool {
		_, before := bare.Files[name]
		return !before && !hosttest.OfLock(name) && name != membership && !ofPuppet(name)
	})
	maps.DeleteFunc(s.Units, func(name string, _ hosttest.Unit) bool { return !ofPuppet(name) })
	if h.joined.Swap(false) {
		h.wiped.Store(true)
	}
	h.stopControlPlane()
	return host.Result{}
}

// Clear deletes the pods, ReplicaSets and budgets that Run and Budget have created.
func (f *Fleet) Clear() {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	delete(f.api.objects, pods)
	delete(f.api.objects, sets)
	maps.DeleteFunc(f.api.objects[budgets], func(_ string, o object) bool { return metadata(o)["managedFields"] == nil })
}
