package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// EventsBy returns the Events that name a component as their source, for objects of a kind, oldest first. An empty
// namespace means all. A client that may create Events in a namespace can name any source and any object.
func (c *Client) EventsBy(ctx context.Context, namespace, component, kind string) ([]corev1.Event, error) {
	of := metav1.ListOptions{FieldSelector: "source=" + component + ",involvedObject.kind=" + kind}
	events, err := listAll[corev1.Event](ctx, of, c.typed.CoreV1().Events(namespace).List)
	if err != nil {
		return nil, fmt.Errorf("list the Events of %s: %w", component, err)
	}
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return eventTime(a).Compare(eventTime(b).Time) })
	return events, nil
}
