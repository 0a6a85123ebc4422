package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ReadyReplicas records, before a node is drained, how many ready pods each affected controller has.
// ReplicasRestored compares against it to tell when the evicted pods have been replaced.
type ReadyReplicas struct {
	controllers map[types.UID]Key // the controllers with pods to evict, by UID
	ready       map[types.UID]int // their ready pods on all nodes, by controller UID
}

// ReadyReplicas counts the ready pods of each controller that has pods to evict from a node.
func (c *Client) ReadyReplicas(ctx context.Context, node string) (ReadyReplicas, error) {
	s := ReadyReplicas{map[types.UID]Key{}, map[types.UID]int{}}
	leaving, err := c.Leaving(ctx, node)
	if err != nil {
		return s, err
	}
	for i := range leaving {
		if by := metav1.GetControllerOf(&leaving[i]); by != nil && leaving[i].Status.Phase != corev1.PodSucceeded {
			s.controllers[by.UID] = Key{Kind: by.Kind, Namespace: leaving[i].Namespace, Name: by.Name}
		}
	}
	pods, err := s.pods(ctx, c)
	s.ready = s.count(pods)
	return s, err
}

// pods lists the pods in the namespaces of the controllers.
func (s ReadyReplicas) pods(ctx context.Context, c *Client) ([]corev1.Pod, error) {
	var all []corev1.Pod
	listed := map[string]bool{}
	for _, controller := range s.controllers {
		if listed[controller.Namespace] {
			continue
		}
		pods, err := c.pods(ctx, controller.Namespace)
		if err != nil {
			return nil, err
		}
		all, listed[controller.Namespace] = append(all, pods...), true
	}
	return all, nil
}

// count returns the number of ready pods by controller.
func (s ReadyReplicas) count(pods []corev1.Pod) map[types.UID]int {
	ready := map[types.UID]int{}
	for i := range pods {
		by := metav1.GetControllerOf(&pods[i])
		if by == nil || s.controllers[by.UID].Kind == "" || pods[i].DeletionTimestamp != nil {
			continue
		}
		if podReady(&pods[i]) {
			ready[by.UID]++
		}
	}
	return ready
}

func podReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// ReplicasRestored returns nil if each controller has as many ready pods as before. Controllers that were
// deleted or scaled down are ignored.
func (c *Client) ReplicasRestored(ctx context.Context, s ReadyReplicas) error {
	pods, err := s.pods(ctx, c)
	if err != nil {
		return err
	}
	now := s.count(pods)
	waits := map[types.UID]string{} // controller → why one of its pods is not ready
	for i := range pods {
		by := metav1.GetControllerOf(&pods[i])
		if by == nil || s.controllers[by.UID].Kind == "" {
			continue
		}
		if why := podTrouble(&pods[i]); why != "" {
			where := ""
			if node := pods[i].Spec.NodeName; node != "" {
				where = " on " + node
			}
			waits[by.UID] = pods[i].Name + where + " " + why
		}
	}
	var bad []string
	for uid, key := range s.controllers {
		if now[uid] >= s.ready[uid] {
			continue
		}
		why := waits[uid]
		if why == "" {
			want, err := c.replicas(ctx, key, uid)
			if err != nil {
				return err
			}
			if now[uid] >= want {
				continue
			}
			why = "the replacement has not been created yet"
		}
		bad = append(bad, fmt.Sprintf("%s has %d of %d pods ready: %s", key, now[uid], s.ready[uid], why))
	}
	slices.Sort(bad)
	return notReady(bad)
}

// replicas returns how many pods a controller wants. It returns 0 if the controller is gone or is
// not a ReplicaSet or StatefulSet.
func (c *Client) replicas(ctx context.Context, k Key, uid types.UID) (int, error) {
	var have types.UID
	var want *int32
	var err error
	switch k.Kind {
	case "ReplicaSet":
		o, e := c.typed.AppsV1().ReplicaSets(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err = e; e == nil {
			have, want = o.UID, o.Spec.Replicas
		}
	case "StatefulSet":
		o, e := c.typed.AppsV1().StatefulSets(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err = e; e == nil {
			have, want = o.UID, o.Spec.Replicas
		}
	}
	switch {
	case apierrors.IsNotFound(err):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("get %s: %w", k, err)
	case have != uid || want == nil:
		return 0, nil
	}
	return int(*want), nil
}
