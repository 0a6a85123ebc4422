package kube

import (
	"context"
	"fmt"
	"strings"

	certsv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ForgetRequests deletes the CertificateSigningRequests of a deleted node: those that its kubelet made as the node,
// and those made with a bootstrap token when it joined.
func (c *Client) ForgetRequests(ctx context.Context, node string) error {
	requests := c.typed.CertificatesV1().CertificateSigningRequests()
	for _, signer := range []string{certsv1.KubeAPIServerClientKubeletSignerName, certsv1.KubeletServingSignerName} {
		list, err := requests.List(ctx, metav1.ListOptions{FieldSelector: "spec.signerName=" + signer})
		if err != nil {
			return fmt.Errorf("list certificate requests: %w", err)
		}
		for _, r := range list.Items {
			if r.Spec.Username != nodeUser+node && !requestedWithToken(r, node) {
				continue
			}
			uid := r.UID
			err := requests.Delete(ctx, r.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid}})
			if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
				return fmt.Errorf("delete certificate request %s of %s: %w", r.Name, r.Spec.Username, err)
			}
		}
	}
	return nil
}

// requestedWithToken reports whether a request for this node's client certificate was made with a
// bootstrap token, as kubelets do when they join by themselves.
func requestedWithToken(r certsv1.CertificateSigningRequest, node string) bool {
	if !strings.HasPrefix(r.Spec.Username, bootstrapUser) {
		return false
	}
	_, err := nodeRequest(r.Spec.Request, node)
	return err == nil
}

// identityLabel is the label of the leases that API servers use to discover each other.
const identityLabel = "apiserver.kubernetes.io/identity"

// ForgetAPIServer deletes the lease of a removed API server. The other API servers would keep it
// for an hour.
func (c *Client) ForgetAPIServer(ctx context.Context, hostname string) error {
	leases := c.typed.CoordinationV1().Leases(metav1.NamespaceSystem)
	list, err := leases.List(ctx, metav1.ListOptions{LabelSelector: identityLabel + "=kube-apiserver," + corev1.LabelHostname + "=" + hostname})
	if err != nil {
		return fmt.Errorf("list the leases of API servers: %w", err)
	}
	for _, l := range list.Items {
		uid := l.UID
		err := leases.Delete(ctx, l.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid}})
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return fmt.Errorf("delete the lease %s of the API server on %s: %w", l.Name, hostname, err)
		}
	}
	return nil
}
