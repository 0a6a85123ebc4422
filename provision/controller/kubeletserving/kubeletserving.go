package kubeletserving

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	certsv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/pki"
)

// approver is the loop.
type approver struct {
	loop.Env
	results *prometheus.CounterVec
}

// The values of the metric's label "result".
const (
	approved = "approved"
	denied   = "denied"
	pending  = "pending"
	failed   = "failed"
)

// New returns the loop, and registers its metrics.
func New(env loop.Env) loop.Loop {
	results := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "drover_controller_kubelet_serving_requests_total",
		Help: "How often a request for a kubelet's serving certificate was approved, denied, left pending, or failed to be updated.",
	}, []string{"result"})
	for _, result := range []string{approved, denied, pending, failed} {
		results.WithLabelValues(result)
	}
	env.Metrics.MustRegister(results)
	return approver{env, results}
}

// hosts has what each host may have in its certificate, by the host's name.
type hosts = map[string]kube.Addresses

// Run decides each request when it arrives, and the pending ones again when the addresses change.
func (a approver) Run(ctx context.Context) {
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Second, time.Minute))
	context.AfterFunc(ctx, queue.ShutDown)
	enqueue := func(obj any) {
		if r, ok := obj.(*certsv1.CertificateSigningRequest); ok && !kube.Decided(*r) {
			queue.Add(r.Name)
		}
	}
	requests, watchRequests := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(a.API.CertificatesV1().RESTClient(), "certificatesigningrequests", metav1.NamespaceAll,
			fields.OneTermEqualSelector("spec.signerName", certsv1.KubeletServingSignerName)),
		ObjectType: &certsv1.CertificateSigningRequest{}, Transform: slim,
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: enqueue, UpdateFunc: func(_, obj any) { enqueue(obj) }},
	})
	var known atomic.Pointer[hosts]
	known.Store(&hosts{})
	learn := func(obj any) {
		known.Store(new(hostsOf(obj)))
		for _, r := range requests.List() {
			enqueue(r)
		}
	}
	_, watchAddresses := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(a.API.CoreV1().RESTClient(), "configmaps", metav1.NamespaceSystem,
			fields.OneTermEqualSelector("metadata.name", manifests.AddressesName)),
		ObjectType: &corev1.ConfigMap{},
		Handler:    cache.ResourceEventHandlerFuncs{AddFunc: learn, UpdateFunc: func(_, obj any) { learn(obj) }, DeleteFunc: func(any) { learn(nil) }},
	})
	var watches sync.WaitGroup
	defer watches.Wait()
	watches.Go(func() { watchAddresses.RunWithContext(ctx) })
	if !cache.WaitForCacheSync(ctx.Done(), watchAddresses.HasSynced) { // else all hosts would be reported as unknown
		return
	}
	watches.Go(func() { watchRequests.RunWithContext(ctx) })
	for {
		name, over := queue.Get()
		if over || ctx.Err() != nil {
			return
		}
		obj, there, err := requests.GetByKey(name)
		if there {
			err = a.decide(ctx, obj.(*certsv1.CertificateSigningRequest), *known.Load())
		}
		if err == nil {
			queue.Forget(name)
		} else {
			a.results.WithLabelValues(failed).Inc()
			a.Log.Error("a certificate request is tried again", "request", name, "err", err)
			queue.AddRateLimited(name)
		}
		queue.Done(name)
	}
}

// slim drops what the loop does not need from a request before it is cached. Decided requests stay in the API for
// an hour.
func slim(obj any) (any, error) {
	if r, ok := obj.(*certsv1.CertificateSigningRequest); ok {
		r.ManagedFields, r.Annotations, r.Labels = nil, nil, nil
		if len(r.Spec.Request) > 16<<10 { // a kubelet's has less than a tenth of that
			r.Spec.Request = nil
		}
		if kube.Decided(*r) {
			r.Spec = certsv1.CertificateSigningRequestSpec{}
			if len(r.Status.Conditions) > 0 {
				r.Status.Certificate = nil
			}
		}
	}
	return obj, nil
}

// hostsOf reads the ConfigMap of addresses; obj is nil if there is none. A host with a malformed address is unknown.
func hostsOf(obj any) hosts {
	known := hosts{}
	addresses, ok := obj.(*corev1.ConfigMap)
	if !ok {
		return known
	}
	for name, text := range addresses.Data {
		if address, err := netip.ParseAddr(text); err == nil {
			joined := pki.KubeletServerLeaf(pki.Host{Name: name, Address: address})
			known[name] = kube.Addresses{Names: joined.DNSNames, IPs: joined.IPs}
		}
	}
	return known
}

// updateLimit limits one update of a request.
const updateLimit = 30 * time.Second

// decide approves or denies a request, or leaves it pending. An error means that it has to be decided again.
func (a approver) decide(ctx context.Context, r *certsv1.CertificateSigningRequest, known hosts) error {
	if kube.Decided(*r) {
		return nil
	}
	node, why := kube.CheckServing(*r, known)
	result, verdict := approved, certsv1.CertificateSigningRequestCondition{
		Type: certsv1.CertificateApproved, Status: corev1.ConditionTrue, Reason: "KnownHost", Message: "drover knows " + node + " and these addresses",
	}
	switch {
	case errors.As(why, new(kube.UnknownError)):
		a.report(r, pending, corev1.EventTypeWarning, "LeftPending", fmt.Sprintf("the request of %s stays pending: %v", r.Spec.Username, why))
		return nil
	case why != nil:
		result, verdict.Type, verdict.Reason = denied, certsv1.CertificateDenied, "Denied"
		verdict.Message = fmt.Sprintf("the request of %s is denied: %.300s", r.Spec.Username, why) // a node chooses part of the text
	}
	r = r.DeepCopy()
	r.Status.Conditions = append(r.Status.Conditions, verdict)
	ctx, cancel := context.WithTimeout(ctx, updateLimit)
	defer cancel()
	// The update carries the UID and resource version, so it cannot approve another request of the same name.
	_, err := a.API.CertificatesV1().CertificateSigningRequests().UpdateApproval(ctx, r.Name, r, metav1.UpdateOptions{})
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err): // the watch brings the newer state
	case err != nil:
		return err
	case result == denied:
		a.report(r, denied, corev1.EventTypeWarning, verdict.Reason, verdict.Message)
	default:
		a.report(r, approved, corev1.EventTypeNormal, "Approved", verdict.Message)
	}
	return nil
}

// report counts and logs a result, and records it as an Event of the request.
func (a approver) report(r *certsv1.CertificateSigningRequest, result, eventType, reason, message string) {
	a.results.WithLabelValues(result).Inc()
	a.Log.Info(message, "request", r.Name, "result", result)
	a.Events.Event(r, eventType, reason, message)
}
