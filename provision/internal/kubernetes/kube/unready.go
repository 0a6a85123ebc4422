package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/listing"
)

const (
	// maxUnready is the maximum number of pods listed in the message about an unfinished rollout.
	maxUnready = 3
	// slow is how long a pod that is starting normally may be unready before the message lists it.
	slow = 15 * time.Second
	// probeAgain is the minimum interval between two reads of a pod's events. Events have no index, so the API server
	// scans those of the whole namespace each time.
	probeAgain = 5 * time.Second
)

// unready describes the pods that block the rollout of k, with their nodes and reasons. Stuck pods, such as
// those whose image cannot be pulled, always qualify. Pods that are merely slow qualify only if at most
// maxUnready pods are unready. Pods on the unreachable nodes in away are ignored.
func (c *Client) unready(ctx context.Context, k Key, away []string) string {
	pods, _ := c.listUnready(ctx, "", k) // best effort: the pods only add detail to a message
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return slices.Contains(away, p.Spec.NodeName) })
	few := len(pods) <= maxUnready
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !stuck(&p) && (!few || time.Since(unreadySince(&p)) < slow) })
	if len(pods) == 0 {
		return ""
	}
	words := listing.FirstFunc(pods, maxUnready, func(p corev1.Pod) string { return c.describe(ctx, &p) })
	return ": " + strings.Join(words, "; ")
}

// describe returns the node of an unready pod and the reason.
func (c *Client) describe(ctx context.Context, p *corev1.Pod) string {
	text := fmt.Sprintf("pod %s/%s", p.Namespace, p.Name)
	if p.Spec.NodeName != "" {
		text += " on " + p.Spec.NodeName
	}
	text += " " + podTrouble(p)
	if said := c.probes.of(ctx, c, p); said != "" {
		text += ": " + said
	}
	return text
}

// unreadySince returns the time at which a pod became unready.
func unreadySince(p *corev1.Pod) time.Time {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady && !c.LastTransitionTime.IsZero() {
			return c.LastTransitionTime.Time
		}
	}
	return p.CreationTimestamp.Time
}

// probes caches the latest output of failed readiness probes. The API only reports it in events.
type probes struct {
	mu   sync.Mutex
	said map[types.UID]probe
}

// probe is the cache entry of one pod.
type probe struct {
	asked time.Time // when the pod's events were last read
	text  string
}

// of returns the output of a pod's readiness probe when it last failed, or "".
func (s *probes) of(ctx context.Context, c *Client, p *corev1.Pod) string {
	runs := func(s corev1.ContainerStatus) bool { return !s.Ready && s.State.Running != nil }
	if !slices.ContainsFunc(p.Status.ContainerStatuses, runs) {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.said[p.UID]
	if time.Since(last.asked) < probeAgain {
		return last.text
	}
	events, err := c.eventsOf(ctx, p)
	if err != nil {
		return last.text
	}
	last.asked = time.Now()
	for _, e := range events {
		if text, failed := strings.CutPrefix(e.Message, "Readiness probe failed: "); failed {
			lines := strings.Split(strings.TrimSpace(text), "\n") // the last line has the result
			last.text = listing.Cut(lines[len(lines)-1], maxLine)
		}
	}
	if s.said == nil {
		s.said = map[types.UID]probe{}
	}
	s.said[p.UID] = last
	return last.text
}

// eventsOf returns a pod's events, oldest first.
func (c *Client) eventsOf(ctx context.Context, p *corev1.Pod) ([]corev1.Event, error) {
	list, err := c.typed.CoreV1().Events(p.Namespace).List(ctx, metav1.ListOptions{
		FieldSelector: "involvedObject.kind=Pod,involvedObject.name=" + p.Name, Limit: pageSize})
	if err != nil {
		return nil, fmt.Errorf("read events of pod %s/%s: %w", p.Namespace, p.Name, err)
	}
	events := slices.DeleteFunc(list.Items, func(e corev1.Event) bool { return e.InvolvedObject.UID != p.UID })
	slices.SortStableFunc(events, func(a, b corev1.Event) int { return eventTime(a).Compare(eventTime(b).Time) })
	return events, nil
}
