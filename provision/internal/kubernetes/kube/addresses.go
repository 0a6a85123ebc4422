package kube

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/manifests"
)

// HostAddresses returns the address of each host, by the host's name, from the ConfigMap by which drover's
// controller judges certificate requests. It is empty if there is no such ConfigMap.
func (c *Client) HostAddresses(ctx context.Context) (map[string]string, error) {
	have, err := c.typed.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, manifests.AddressesName, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("get ConfigMap %s: %w", manifests.AddressesName, err)
	}
	return have.Data, nil
}

// SetHostAddresses sets the addresses of the hosts in changes, and deletes those whose value is "". It leaves
// the other hosts alone. It creates the ConfigMap if there is an address to set.
func (c *Client) SetHostAddresses(ctx context.Context, changes map[string]string) error {
	merged, set := map[string]any{}, map[string]string{}
	for name, address := range changes {
		if merged[name] = nil; address != "" {
			merged[name], set[name] = address, address
		}
	}
	patch, err := json.Marshal(map[string]any{"data": merged})
	if err != nil {
		return err
	}
	all := c.typed.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	_, err = all.Patch(ctx, manifests.AddressesName, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager})
	if apierrors.IsNotFound(err) {
		if len(set) == 0 {
			return nil
		}
		meta := metav1.ObjectMeta{Name: manifests.AddressesName, Labels: map[string]string{ManagedByLabel: ManagedBy}}
		_, err = all.Create(ctx, &corev1.ConfigMap{ObjectMeta: meta, Data: set}, metav1.CreateOptions{FieldManager: FieldManager})
	}
	if err != nil {
		return fmt.Errorf("write ConfigMap %s: %w", manifests.AddressesName, err)
	}
	return nil
}
