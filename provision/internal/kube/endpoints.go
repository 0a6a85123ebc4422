package kube

import (
	"context"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
