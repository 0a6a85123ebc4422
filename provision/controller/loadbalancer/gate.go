package loadbalancer

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// selecting returns the served Services that have a pod as a member, or will have.
func (s *session) selecting(p *pod) []*corev1.Service {
	var out []*corev1.Service
	for _, svc := range indexed[*corev1.Service](s.services, byNamespace, p.Namespace) {
		if s.config.Members == lbconfig.Pods && serves(s.config, svc) && len(svc.Spec.Selector) > 0 &&
			labels.ValidatedSetSelector(svc.Spec.Selector).Matches(labels.Set(p.Labels)) {
			out = append(out, svc)
		}
	}
	return out
}

// awaited names where a pod is not up yet. A Service without an address has no clients to lose, and holds no pod.
// A device that does not answer does: it still sends to the old pods.
func (s *session) awaited(p *pod) []string {
	var places []string
	for _, svc := range s.selecting(p) {
		for _, d := range s.devices {
			if o := d.outcome(svc); len(svc.Status.LoadBalancer.Ingress) > 0 && !o.unplaced && !o.arrived[p.UID] {
				places = append(places, fmt.Sprintf("Service %s on %s", svc.Name, d.Name))
			}
		}
	}
	return places
}

// admit turns the readiness gate of a pod true, if nothing is awaited. It never turns it false again: a BIG-IP's
// trouble must not take pods from the clients within the cluster.
func (s *session) admit(ctx context.Context, key ltm.Key) (done bool) {
	p, there := lookUp[*pod](s.pods, key.String())
	if !there || !p.closed {
		s.report.state(refer("Pod", metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}), "gate")
		return true
	}
	if places := s.awaited(p); len(places) > 0 {
		if !p.fit {
			return true
		}
		left := s.timing.explain - time.Since(p.fitSince)
		if left <= 0 {
			left = remindAfter
			s.report.state(refer("Pod", p.ObjectMeta), "gate", warning("WaitingForBIGIP",
				"the pod is not ready, because it is not up yet for %s. The Service's Events say why", strings.Join(places, ", ")))
		}
		s.gates.AddAfter(key, left)
		return true
	}
	err := s.open(ctx, p)
	if err == nil || apierrors.IsNotFound(err) {
		return true
	}
	if ctx.Err() == nil {
		s.Log.Error("the readiness gate of a pod could not be set, and is tried again", "pod", key.String(), "err", err)
	}
	return false
}

func (s *session) open(ctx context.Context, p *pod) error {
	body, err := json.Marshal(object{
		"metadata": object{"uid": p.UID}, // refused for another pod of this name
		"status": object{"conditions": []corev1.PodCondition{{
			Type: lbconfig.ReadinessGate, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now(),
			Message: "the pod is up on each BIG-IP that sends to it",
		}}},
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	_, err = s.API.CoreV1().Pods(p.Namespace).Patch(ctx, p.Name, types.StrategicMergePatchType, body, metav1.PatchOptions{}, "status")
	return err
}
