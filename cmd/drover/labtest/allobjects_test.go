package labtest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// allObjects returns every object of the API without its managedFields, except those of some resources
// (RESOURCE.GROUP). kubectl would take two seconds of CPU for that, and tests ask often.
func (c *cluster) allObjects(ctx context.Context, except []string) ([]json.RawMessage, error) {
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig())
	if err != nil {
		return nil, err
	}
	config.Timeout, config.QPS, config.WarningHandler = 20*time.Second, -1, rest.NoWarnings{}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()
	kinds, err := discovery.NewDiscoveryClientForConfigAndClient(config, client)
	if err != nil {
		return nil, err
	}
	objects, err := dynamic.NewForConfigAndClient(config, client)
	if err != nil {
		return nil, err
	}
	groups, err := kinds.ServerPreferredResources()
	if err != nil {
		return nil, err
	}
	resources, err := discovery.GroupVersionResources(discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, groups))
	if err != nil {
		return nil, err
	}
	var all []json.RawMessage
	for resource := range resources {
		if slices.Contains(except, resource.GroupResource().String()) {
			continue
		}
		some, err := listed(ctx, objects, resource)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.GroupResource(), err)
		}
		all = append(all, some...)
	}
	return all, nil
}

func listed(ctx context.Context, objects dynamic.Interface, resource schema.GroupVersionResource) ([]json.RawMessage, error) {
	list, err := objects.Resource(resource).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	all := make([]json.RawMessage, len(list.Items))
	for i, o := range list.Items {
		o.SetManagedFields(nil)
		if all[i], err = json.Marshal(o.Object); err != nil {
			return nil, err
		}
	}
	return all, nil
}
