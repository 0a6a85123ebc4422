package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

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
// the other hosts alone. It creates the ConfigMap if there is an address to set. Then it gives the admission policy
// the new list: see HostsListed.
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
	return c.listHosts(ctx)
}

// HostsListed reports whether the ClusterRole manifests.HostsRole, by which the API refuses the writes of removed
// machines, names exactly the hosts of HostAddresses.
func (c *Client) HostsListed(ctx context.Context) (bool, error) {
	_, listed, err := c.hostsRole(ctx)
	return listed, err
}

// hostsRole returns the ClusterRole as it should be, and whether it is so. The role is read before the addresses. So
// a write of it either has the newest addresses, or is a conflict.
func (c *Client) hostsRole(ctx context.Context) (_ *rbacv1.ClusterRole, listed bool, _ error) {
	role, err := c.typed.RbacV1().ClusterRoles().Get(ctx, manifests.HostsRole, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		role = &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: manifests.HostsRole, Labels: map[string]string{ManagedByLabel: ManagedBy}}}
	} else if err != nil {
		return nil, false, fmt.Errorf("get ClusterRole %s: %w", manifests.HostsRole, err)
	}
	addresses, err := c.HostAddresses(ctx)
	if err != nil {
		return nil, false, err
	}
	var rules []rbacv1.PolicyRule
	if len(addresses) > 0 { // the verbs are those that the policy asks for
		group, hosts := []string{"drover.io"}, []string{"hosts"}
		rules = []rbacv1.PolicyRule{
			{APIGroups: group, Resources: hosts, Verbs: []string{"be-checked"}},
			{APIGroups: group, Resources: hosts, Verbs: []string{"act-as"}, ResourceNames: slices.Sorted(maps.Keys(addresses))},
		}
	}
	listed = equality.Semantic.DeepEqual(role.Rules, rules)
	role.Rules = rules
	return role, listed, nil
}

// listHosts makes HostsListed true.
func (c *Client) listHosts(ctx context.Context) error {
	c.listing.Lock() // of many hosts that join at once, the first writes for all
	defer c.listing.Unlock()
	raced := func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }
	return retry.OnError(retry.DefaultRetry, raced, func() error {
		role, listed, err := c.hostsRole(ctx)
		switch roles := c.typed.RbacV1().ClusterRoles(); {
		case err != nil || listed:
			return err
		case role.ResourceVersion == "":
			_, err = roles.Create(ctx, role, metav1.CreateOptions{FieldManager: FieldManager})
		default:
			_, err = roles.Update(ctx, role, metav1.UpdateOptions{FieldManager: FieldManager})
		}
		if err != nil {
			return fmt.Errorf("write ClusterRole %s: %w", manifests.HostsRole, err)
		}
		return nil
	})
}
