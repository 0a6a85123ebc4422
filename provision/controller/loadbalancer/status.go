package loadbalancer

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// object is a part of a patch.
type object = map[string]any

// record writes the finalizer and the status of a Service. The finalizer comes before anything is on a device, and
// goes when no device has anything left.
func (s *session) record(ctx context.Context, key ltm.Key) (done bool) {
	svc := s.service(key)
	var err error
	switch served := serves(s.config, svc); {
	case served && !hasFinalizer(svc):
		err = s.patch(ctx, svc, object{"finalizers": []string{lbconfig.Finalizer}}, nil)
	case served:
		err = s.publish(ctx, svc)
	case svc != nil && len(svc.Status.Conditions) > 0 && svc.DeletionTimestamp == nil: // its type has changed
		err = s.patch(ctx, svc, object{}, object{"conditions": conditionChanges(svc, nil)})
	case hasFinalizer(svc) && !slices.ContainsFunc(s.devices, func(d *device) bool { return !d.outcome(svc).gone }):
		err = s.patch(ctx, svc, object{"$deleteFromPrimitiveList/finalizers": []string{lbconfig.Finalizer}}, nil)
	}
	if err == nil || apierrors.IsNotFound(err) {
		return true
	}
	if !apierrors.IsConflict(err) && ctx.Err() == nil {
		s.Log.Error("a Service could not be updated, and is tried again", "service", key.String(), "err", err)
	}
	return false
}

// publish writes the conditions, and puts the addresses into the status once every device serves its own. Until then the
// addresses stay as they are.
func (s *session) publish(ctx context.Context, svc *corev1.Service) error {
	var ingress []corev1.LoadBalancerIngress
	var places []string
	var notices []notice
	for _, d := range s.devices {
		o := d.outcome(svc)
		if o.uid != svc.UID { // it has not been looked at yet
			return nil
		}
		if notices = append(notices, o.notices...); o.address.IsValid() {
			// Proxy, because a BIG-IP sends to a pod's or a node's address. kube-proxy then leaves the address alone.
			ingress = append(ingress, corev1.LoadBalancerIngress{IP: o.address.String(), IPMode: new(corev1.LoadBalancerIPModeProxy)})
			places = append(places, o.address.String()+" on "+d.Name)
		}
	}
	status := object{}
	if changes := conditionChanges(svc, notices); len(changes) > 0 {
		status["conditions"] = changes
	}
	if len(ingress) == len(s.devices) && !slices.EqualFunc(ingress, svc.Status.LoadBalancer.Ingress, func(a, b corev1.LoadBalancerIngress) bool {
		return a.IP == b.IP && *a.IPMode == ptr.Deref(b.IPMode, "")
	}) {
		status["loadBalancer"] = object{"ingress": ingress}
	}
	if len(status) == 0 {
		return nil
	}
	if err := s.patch(ctx, svc, object{}, status); err != nil || status["loadBalancer"] == nil {
		return err
	}
	s.report.event(refer("Service", svc.ObjectMeta), normal("Serving", "the BIG-IPs serve it at %s", strings.Join(places, ", ")))
	return nil
}

// conditionChanges returns the part of a patch that makes the conditions of a Service those of the notices.
func conditionChanges(svc *corev1.Service, notices []notice) (changes []any) {
	for _, kind := range []string{lbconfig.ConditionTrouble, lbconfig.ConditionKept} {
		want := metav1.Condition{Type: kind, Status: metav1.ConditionTrue, LastTransitionTime: metav1.Now()}
		var texts []string
		for _, n := range notices {
			if n.shown == 0 || (n.shown == fromEarlier) != (kind == lbconfig.ConditionKept) || slices.Contains(texts, n.text) {
				continue
			}
			if texts = append(texts, n.text); n.shown != refused {
				want.Reason = n.reason
			}
		}
		want.Reason, want.Message = cmp.Or(want.Reason, lbconfig.ReasonRefused), strings.Join(texts, "; ")
		switch have := meta.FindStatusCondition(svc.Status.Conditions, kind); {
		case have != nil && len(texts) == 0:
			changes = append(changes, object{"type": kind, "$patch": "delete"})
		case len(texts) > 0 && have == nil:
			changes = append(changes, want)
		case len(texts) > 0 && (have.Reason != want.Reason || have.Message != want.Message):
			want.LastTransitionTime = have.LastTransitionTime
			changes = append(changes, want)
		}
	}
	return changes
}

// patch changes the metadata or, if it is not nil, the status of a Service. It fails if the cached Service is old.
func (s *session) patch(ctx context.Context, svc *corev1.Service, metadata, status object) error {
	metadata["resourceVersion"] = svc.ResourceVersion
	change := object{"metadata": metadata}
	var subresource []string
	if status != nil {
		change["status"], subresource = status, []string{"status"}
	}
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	_, err = s.API.CoreV1().Services(svc.Namespace).Patch(ctx, svc.Name, types.StrategicMergePatchType, body, metav1.PatchOptions{}, subresource...)
	return err
}
