package lbservices

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// WithPods returns f with Pods or PodsErr set. It asks the API only if there are Services.
func (f Found) WithPods(ctx context.Context, access *cluster.Client) Found {
	if len(f.Services) == 0 {
		return f
	}
	api, err := access.API(ctx)
	if err == nil {
		f.Pods, err = api.ReadyPods(ctx)
	}
	f.PodsErr = err
	return f
}

func (f Found) podsOf(s Service) []string {
	return f.Pods[types.NamespacedName{Namespace: s.Key.Namespace, Name: s.Key.Name}]
}

// Empty returns the Services that are known to have no ready pod, except new and deleted ones.
func (f Found) Empty(now time.Time) (keys []ltm.Key) {
	for _, s := range f.Services {
		if f.Pods != nil && len(f.podsOf(s)) == 0 && s.Deleted.IsZero() && now.Sub(s.Created) >= patience {
			keys = append(keys, s.Key)
		}
	}
	return keys
}

// Losing returns the Services that have ready pods, all of which are among the evicted.
func (f Found) Losing(evicted []corev1.Pod) (keys []ltm.Key) {
	goes := map[types.NamespacedName]bool{}
	for i := range evicted {
		goes[types.NamespacedName{Namespace: evicted[i].Namespace, Name: evicted[i].Name}] = true
	}
	for _, s := range f.Services {
		stays := func(pod string) bool { return !goes[types.NamespacedName{Namespace: s.Key.Namespace, Name: pod}] }
		if pods := f.podsOf(s); len(pods) > 0 && !slices.ContainsFunc(pods, stays) {
			keys = append(keys, s.Key)
		}
	}
	return keys
}
