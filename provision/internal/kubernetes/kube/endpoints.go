package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Endpoints counts the endpoints of a Service: those on a node, ready or not, and the ready ones on other nodes.
func (c *Client) Endpoints(ctx context.Context, namespace, service, node string) (local, elsewhere int, err error) {
	list, err := c.typed.DiscoveryV1().EndpointSlices(namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + service})
	if err != nil {
		return 0, 0, fmt.Errorf("list the endpoints of %s/%s: %w", namespace, service, err)
	}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			switch {
			case e.NodeName == nil:
			case *e.NodeName == node:
				local++
			case e.Conditions.Ready == nil || *e.Conditions.Ready: // nil means ready
				elsewhere++
			}
		}
	}
	return local, elsewhere, nil
}

// ReadyPods returns the names of the ready pods of each Service that has any. An endpoint that is no pod has the name "".
// Headless Services are left out.
func (c *Client) ReadyPods(ctx context.Context) (map[types.NamespacedName][]string, error) {
	all, err := listAll[discoveryv1.EndpointSlice](ctx, metav1.ListOptions{LabelSelector: "!" + corev1.IsHeadlessService},
		c.typed.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List)
	if err != nil {
		return nil, fmt.Errorf("list the endpoints of Services: %w", err)
	}
	pods := map[types.NamespacedName][]string{}
	for _, slice := range all {
		service := types.NamespacedName{Namespace: slice.Namespace, Name: slice.Labels[discoveryv1.LabelServiceName]}
		for _, e := range slice.Endpoints {
			var pod string
			if e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
				pod = e.TargetRef.Name
			}
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				pods[service] = append(pods[service], pod)
			}
		}
	}
	return pods, nil
}
