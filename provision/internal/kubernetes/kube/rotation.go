package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// This file has the requests of a rotation of keys.

// Now returns the API server's time, in whole seconds. Objects get their creation times from that clock.
func (c *Client) Now(ctx context.Context) (time.Time, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.server+"/readyz", nil)
	if err != nil {
		return time.Time{}, err
	}
	answer, err := c.http.Do(request)
	if err != nil {
		return time.Time{}, fmt.Errorf("ask for the API server's time: %w", err)
	}
	defer answer.Body.Close()
	return http.ParseTime(answer.Header.Get("Date"))
}

// rootCA is the ConfigMap in each namespace from which pods get the cluster's CA.
const rootCA = "kube-root-ca.crt"

// RootCAPublished returns a *NotReadyError while a namespace gives its new pods other CA certificates than these.
func (c *Client) RootCAPublished(ctx context.Context, certs []byte) error {
	all, err := listAll[corev1.ConfigMap](ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + rootCA}, c.typed.CoreV1().ConfigMaps(metav1.NamespaceAll).List)
	if err != nil {
		return fmt.Errorf("list the ConfigMaps %s: %w", rootCA, err)
	}
	var behind []string
	for _, m := range all {
		if m.Name == rootCA && strings.TrimSpace(m.Data["ca.crt"]) != strings.TrimSpace(string(certs)) {
			behind = append(behind, fmt.Sprintf("the ConfigMap %s/%s lacks the new CA", m.Namespace, rootCA))
		}
	}
	return notReady(behind)
}

// SetExtensionCAs replaces the CA certificates by which extension API servers and the scheduler verify their clients.
// API servers only add to these, and remove one when it has expired.
func (c *Client) SetExtensionCAs(ctx context.Context, client, frontProxy []byte) error {
	const name = "extension-apiserver-authentication"
	patch, err := json.Marshal(map[string]any{"data": map[string]string{"client-ca-file": string(client), "requestheader-client-ca-file": string(frontProxy)}})
	if err != nil {
		return err
	}
	_, err = c.typed.CoreV1().ConfigMaps(metav1.NamespaceSystem).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("change the ConfigMap %s: %w", name, err)
	}
	return nil
}

// RewriteSecret has the API server store a Secret again, if it is not encrypted with the current key. Its content
// stays. A Secret that is gone is no error.
func (c *Client) RewriteSecret(ctx context.Context, namespace, name string) error {
	_, err := c.metadata.Resource(corev1.SchemeGroupVersion.WithResource("secrets")).Namespace(namespace).
		Patch(ctx, name, types.MergePatchType, []byte("{}"), metav1.PatchOptions{FieldManager: FieldManager})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("write the Secret %s/%s again: %w", namespace, name, redactSecret(Key{Kind: "Secret", Namespace: namespace, Name: name}, err))
	}
	return nil
}

// HasSecrets reports whether the cluster has any Secret.
func (c *Client) HasSecrets(ctx context.Context) (bool, error) {
	list, err := c.typed.CoreV1().Secrets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return false, fmt.Errorf("list Secrets: %w", err)
	}
	return len(list.Items) > 0, nil
}

// TokenSecrets returns NAMESPACE/NAME of the Secrets that hold a service account's token, and were made by that time.
// Such a token never expires.
func (c *Client) TokenSecrets(ctx context.Context, madeBy time.Time) (names []string, _ error) {
	const kind = corev1.SecretTypeServiceAccountToken
	all, err := listAll[corev1.Secret](ctx, metav1.ListOptions{FieldSelector: "type=" + string(kind)}, c.typed.CoreV1().Secrets(metav1.NamespaceAll).List)
	if err != nil {
		return nil, fmt.Errorf("list the Secrets with tokens: %w", err)
	}
	for _, s := range all {
		if s.Type == kind && !s.CreationTimestamp.After(madeBy) {
			names = append(names, s.Namespace+"/"+s.Name)
		}
	}
	return names, nil
}
