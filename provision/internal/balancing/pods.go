package balancing

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/ltm"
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
