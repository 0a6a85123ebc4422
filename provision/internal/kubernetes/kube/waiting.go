package kube

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	certsv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Waiting is a kubelet that has asked for a certificate and has not got it.
type Waiting struct {
	Node    string
	Serving bool // it asks for its serving certificate, not for its client certificate
	// Requests counts its requests since the last one that was issued. Since is when the first of them was made.
	Requests int
	Since    time.Time
	Newest   certsv1.CertificateSigningRequest
}

// Verdict returns whether the newest request is denied, failed or approved, or "" if it is pending.
func (w Waiting) Verdict() certsv1.RequestConditionType {
	for _, t := range []certsv1.RequestConditionType{certsv1.CertificateDenied, certsv1.CertificateFailed, certsv1.CertificateApproved} {
		if slices.ContainsFunc(w.Newest.Status.Conditions, func(c certsv1.CertificateSigningRequestCondition) bool { return c.Type == t }) {
			return t
		}
	}
	return ""
}

// mostRequests limits how many requests of one signer are read. Issued requests are deleted after an hour, so there
// are usually few. But each waiting kubelet leaves about a hundred a day.
const mostRequests = 10 * pageSize

// WaitingKubelets returns the kubelets whose newest request for a certificate was not issued: those that ask for a
// serving certificate first, each kind by the node's name. Of more than 5,000 requests of a kind it reads only a part.
func (c *Client) WaitingKubelets(ctx context.Context) ([]Waiting, error) {
	var out []Waiting
	for _, signer := range []string{certsv1.KubeletServingSignerName, certsv1.KubeAPIServerClientKubeletSignerName} {
		var all []certsv1.CertificateSigningRequest
		options := metav1.ListOptions{FieldSelector: "spec.signerName=" + signer, Limit: pageSize}
		for more := true; more && len(all) < mostRequests; more = options.Continue != "" {
			page, err := c.typed.CertificatesV1().CertificateSigningRequests().List(ctx, options)
			if err != nil {
				return nil, fmt.Errorf("list certificate requests: %w", err)
			}
			all, options.Continue = append(all, page.Items...), page.Continue
		}
		out = append(out, waitingKubelets(signer, all)...)
	}
	return out, nil
}

// waitingKubelets returns the kubelets that wait for a signer, by name. Times are whole seconds, so an issued request also
// supersedes the others of its second.
func waitingKubelets(signer string, all []certsv1.CertificateSigningRequest) (out []Waiting) {
	issued := map[string]time.Time{}
	for _, r := range all {
		if r.Spec.SignerName == signer && len(r.Status.Certificate) > 0 && r.CreationTimestamp.After(issued[r.Spec.Username]) {
			issued[r.Spec.Username] = r.CreationTimestamp.Time
		}
	}
	waiting := map[string]Waiting{}
	for _, r := range all {
		node, byKubelet := strings.CutPrefix(r.Spec.Username, nodeUser)
		made := r.CreationTimestamp.Time
		if !byKubelet || r.Spec.SignerName != signer || !made.After(issued[r.Spec.Username]) {
			continue
		}
		w := waiting[node]
		w.Node, w.Serving, w.Requests = node, signer == certsv1.KubeletServingSignerName, w.Requests+1
		if w.Requests == 1 || made.Before(w.Since) {
			w.Since = made
		}
		if made.After(w.Newest.CreationTimestamp.Time) {
			w.Newest = r
		}
		waiting[node] = w
	}
	for _, node := range slices.Sorted(maps.Keys(waiting)) {
		out = append(out, waiting[node])
	}
	return out
}
