package loadbalancer

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// caches have what the loop needs of the API's objects.
type caches struct {
	services cache.Indexer // *corev1.Service, byNamespace and byAddress
	slices   cache.Indexer // *slice, byService
	pods     cache.Indexer // *pod, byAddress, and byNamespace those whose gate is closed
	hosts    cache.Indexer // *corev1.ConfigMap: manifests.AddressesName
	nodes    cache.Indexer // *node; only cordoned ones if members are pods
}

// The names of indexes.
const (
	byNamespace = "namespace"
	byAddress   = "address"
	byService   = "service"
)

// client lists and watches one kind.
type client[L runtime.Object] interface {
	List(context.Context, metav1.ListOptions) (L, error)
	Watch(context.Context, metav1.ListOptions) (watch.Interface, error)
}

func listWatch[L runtime.Object](api kubernetes.Interface, c client[L], labels, fields string) cache.ListerWatcher {
	return cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			o.LabelSelector, o.FieldSelector = labels, fields
			if o.ResourceVersion == "0" { // an API server that lags would answer with what it has
				o.ResourceVersion = ""
			}
			return c.List(ctx, o)
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			o.LabelSelector, o.FieldSelector = labels, fields
			return c.Watch(ctx, o)
		},
	}, api)
}

// onChange calls changed with each object that is added, updated or deleted.
func onChange[T any](changed func(T)) cache.ResourceEventHandlerFuncs {
	call := func(obj any) {
		if last, ok := obj.(cache.DeletedFinalStateUnknown); ok {
			obj = last.Obj
		}
		if o, ok := obj.(T); ok {
			changed(o)
		}
	}
	return cache.ResourceEventHandlerFuncs{AddFunc: call, UpdateFunc: func(_, obj any) { call(obj) }, DeleteFunc: call}
}

// transform applies slim to objects of the API. An informer may pass an object twice.
func transform[From, To any](slim func(From) To) cache.TransformFunc {
	return func(obj any) (any, error) {
		if from, ok := obj.(From); ok {
			return slim(from), nil
		}
		return obj, nil
	}
}

func index[T any](values func(T) []string) cache.IndexFunc {
	return func(obj any) ([]string, error) { return values(obj.(T)), nil }
}

func lookUp[T any](store cache.Store, key string) (T, bool) {
	obj, _, _ := store.GetByKey(key) // a store in memory has no errors
	o, ok := obj.(T)
	return o, ok
}

func indexed[T any](store cache.Indexer, name, value string) []T {
	objs, _ := store.ByIndex(name, value) // it only fails for an index that does not exist
	return typed[T](objs)
}

func typed[T any](objs []any) []T {
	out := make([]T, len(objs))
	for i, obj := range objs {
		out[i] = obj.(T)
	}
	return out
}

func identity(m metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name, UID: m.UID, ResourceVersion: m.ResourceVersion, DeletionTimestamp: m.DeletionTimestamp}
}

// slimService keeps what the loop needs, and of that no more than it could use: a team decides how large a Service is.
func (s *session) slimService(svc *corev1.Service) *corev1.Service {
	out := &corev1.Service{ObjectMeta: identity(svc.ObjectMeta), Spec: corev1.ServiceSpec{Type: svc.Spec.Type, ExternalIPs: first(svc.Spec.ExternalIPs, 16)}}
	out.CreationTimestamp = svc.CreationTimestamp
	if slices.Contains(svc.Finalizers, lbconfig.Finalizer) {
		out.Finalizers = []string{lbconfig.Finalizer}
	}
	for _, c := range svc.Status.Conditions {
		if c.Type == lbconfig.ConditionTrouble || c.Type == lbconfig.ConditionKept {
			out.Status.Conditions = append(out.Status.Conditions, c)
		}
	}
	if svc.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return out
	}
	out.Spec.LoadBalancerClass, out.Status.LoadBalancer.Ingress = svc.Spec.LoadBalancerClass, first(svc.Status.LoadBalancer.Ingress, 16)
	if !s.config.Owns(out) {
		return out
	}
	most := 4096 // one that is served may have more than the limit
	if limit := s.config.Namespace(svc.Namespace).MaxEachService; limit > 0 && (limit > most || len(published(out)) == 0) {
		most = limit + 1
	}
	ips := out.Spec.ExternalIPs
	out.Spec, out.Annotations = svc.Spec, map[string]string{}
	out.Spec.ExternalIPs, out.Spec.Ports, out.Spec.LoadBalancerSourceRanges = ips, first(svc.Spec.Ports, most), first(svc.Spec.LoadBalancerSourceRanges, most)
	out.Spec.Selector = someLabels(svc.Spec.Selector, 32)
	for _, name := range append(lbconfig.AddressAnnotations(), lbconfig.AnnotationAddresses, lbconfig.AnnotationMonitor, lbconfig.AnnotationIdleTimeout, lbconfig.AnnotationGraceful) {
		if text, set := svc.Annotations[name]; set {
			out.Annotations[name] = strings.Clone(text[:min(len(text), 256)])
		}
	}
	if older := strings.TrimSpace(svc.Annotations[corev1.AnnotationLoadBalancerSourceRangesKey]); len(out.Spec.LoadBalancerSourceRanges) == 0 && older != "" {
		for _, text := range first(strings.Split(older, ","), most) {
			out.Spec.LoadBalancerSourceRanges = append(out.Spec.LoadBalancerSourceRanges, strings.Clone(text[:min(len(text), 64)]))
		}
	}
	if len(out.Spec.Ports) == most || len(out.Spec.LoadBalancerSourceRanges) == most {
		ranges := max(len(svc.Spec.LoadBalancerSourceRanges), strings.Count(svc.Annotations[corev1.AnnotationLoadBalancerSourceRangesKey], ",")+1)
		out.Annotations[uncut] = strconv.Itoa(len(svc.Spec.Ports) * ranges)
	}
	return out
}

// uncut is the annotation in which the cache has the virtual servers of a Service whose lists it has cut short.
const uncut = "virtual servers"

// someLabels returns at most n labels. A team that has more only confuses the gates of its own pods.
func someLabels(all map[string]string, n int) map[string]string {
	if len(all) <= n {
		return all
	}
	some := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(all))[:n] {
		some[name] = all[name]
	}
	return some
}

// first returns a copy of the beginning of a list, so that the rest is not kept.
func first[T any](all []T, n int) []T { return slices.Clone(all[:min(len(all), n)]) }

// slice is an EndpointSlice.
type slice struct {
	metav1.ObjectMeta
	service   ltm.Key
	ports     map[string]uint16 // by the name of the Service's port
	endpoints []endpoint
}

type endpoint struct {
	address                     netip.Addr
	pod, node                   string // either may be empty
	uid                         types.UID
	ready, serving, terminating bool
}

func slimSlice(s *discoveryv1.EndpointSlice) *slice {
	out := &slice{ObjectMeta: identity(s.ObjectMeta), ports: map[string]uint16{}}
	out.service = ltm.Key{Namespace: s.Namespace, Name: s.Labels[discoveryv1.LabelServiceName]}
	if s.AddressType != discoveryv1.AddressTypeIPv4 { // as the networks of drover's clusters
		return out
	}
	for _, p := range s.Ports {
		if p.Port != nil {
			out.ports[ptr.Deref(p.Name, "")] = uint16(*p.Port)
		}
	}
	out.endpoints = make([]endpoint, 0, len(s.Endpoints))
	for _, e := range s.Endpoints {
		if len(e.Addresses) == 0 {
			continue
		}
		address, err := netip.ParseAddr(e.Addresses[0]) // the API gives further addresses no meaning
		if err != nil {
			continue
		}
		ready := ptr.Deref(e.Conditions.Ready, true)
		one := endpoint{
			address: address, node: ptr.Deref(e.NodeName, ""),
			ready: ready, serving: ptr.Deref(e.Conditions.Serving, ready), terminating: ptr.Deref(e.Conditions.Terminating, false),
		}
		if e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
			one.pod, one.uid = e.TargetRef.Name, e.TargetRef.UID
		}
		out.endpoints = append(out.endpoints, one)
	}
	return out
}

// pod is a pod. Only one with lbconfig.NamespaceLabel has its labels, and the state of its gate.
type pod struct {
	metav1.ObjectMeta
	address  string // "" once it has ended
	node     string
	closed   bool      // it has the readiness gate, which is not true yet
	fit      bool      // it is ready, or nothing but that gate keeps it from being so
	fitSince time.Time // by the clock of its node
}

// gatesNotReady is the reason that a kubelet gives for a pod whose containers are ready. ContainersReady does not
// tell: it stays true when the pod's node dies.
const gatesNotReady = "ReadinessGatesNotReady"

func slimPod(p *corev1.Pod) *pod {
	out := &pod{ObjectMeta: identity(p.ObjectMeta)}
	ended := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	if out.node = p.Spec.NodeName; !ended {
		out.address = p.Status.PodIP
	}
	if _, gated := p.Labels[lbconfig.NamespaceLabel]; !gated {
		return out
	}
	out.Labels = someLabels(p.Labels, 64)
	conditions := map[corev1.PodConditionType]corev1.PodCondition{}
	for _, c := range p.Status.Conditions {
		conditions[c.Type] = c
	}
	ready := conditions[corev1.PodReady]
	out.fit = ready.Status == corev1.ConditionTrue || ready.Reason == gatesNotReady
	out.fitSince = conditions[corev1.ContainersReady].LastTransitionTime.Time
	for _, gate := range p.Spec.ReadinessGates {
		switch {
		case conditions[gate.ConditionType].Status == corev1.ConditionTrue:
		case gate.ConditionType == lbconfig.ReadinessGate:
			out.closed = true
		default:
			out.fit = false
		}
	}
	if p.DeletionTimestamp != nil || ended {
		out.closed, out.fit = false, false
	}
	return out
}

// node is a Node.
type node struct {
	metav1.ObjectMeta
	nodeState
}

type nodeState struct {
	address  netip.Addr // not valid if the node is not to be a member
	ready    bool
	cordoned bool // or about to go
	drained  bool // see kube.NodeState.MembersDrained
}

// announcesEnd reports whether a taint says that its node is about to go. Other taints only place pods.
func announcesEnd(t corev1.Taint) bool {
	return t.Key == corev1.TaintNodeOutOfService || t.Key == "ToBeDeletedByClusterAutoscaler"
}

func slimNode(n *corev1.Node) *node {
	out := &node{ObjectMeta: identity(n.ObjectMeta)}
	out.cordoned = n.Spec.Unschedulable || n.DeletionTimestamp != nil || slices.ContainsFunc(n.Spec.Taints, announcesEnd)
	out.ready = slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	state := kube.NodeStateOf(n)
	out.drained = state.MembersDrained
	// A removal sets the label long before it evicts. Until then the node may have the only pods of a Service.
	if _, excluded := n.Labels[corev1.LabelNodeExcludeBalancers]; excluded && (!state.Cordoned || !state.ExcludedToRemove) {
		return out
	}
	for _, a := range n.Status.Addresses {
		if address, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP && address.Is4() {
			out.address = address
			break
		}
	}
	return out
}
