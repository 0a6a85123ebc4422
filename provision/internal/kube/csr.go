package kube

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	certsv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Addresses are the names and addresses that a host may have in its serving certificate, besides
// its own name.
type Addresses struct {
	Names []string
	IPs   []netip.Addr
}

// Refusal is a certificate request that drover did not approve. drover does not deny it either:
// that is for an administrator to decide.
type Refusal struct {
	Request string // name of the CertificateSigningRequest
	User    string // user that created it
	Reason  string
}

func (r Refusal) String() string {
	return fmt.Sprintf("certificate request %s of %s: %s", r.Request, r.User, r.Reason)
}

// The user name prefix and the group of kubelets, and the user name prefix of bootstrap tokens.
const (
	nodeUser      = "system:node:"
	nodeGroup     = "system:nodes"
	bootstrapUser = "system:bootstrap:"
)

// ApproveServing approves the serving certificates that the kubelets of known hosts request. All
// other pending requests for serving certificates are returned in refused. approved holds node
// names.
func (c *Client) ApproveServing(ctx context.Context, known map[string]Addresses) (approved []string, refused []Refusal, err error) {
	requests := c.typed.CertificatesV1().CertificateSigningRequests()
	list, err := requests.List(ctx, metav1.ListOptions{FieldSelector: "spec.signerName=" + certsv1.KubeletServingSignerName})
	if err != nil {
		return nil, nil, fmt.Errorf("list certificate requests: %w", err)
	}
	var failed []error
	for _, r := range list.Items {
		if decided(r) {
			continue
		}
		node, why := checkServing(r, known)
		if why != nil {
			refused = append(refused, Refusal{r.Name, r.Spec.Username, why.Error()})
			continue
		}
		r.Status.Conditions = append(r.Status.Conditions, certsv1.CertificateSigningRequestCondition{
			Type: certsv1.CertificateApproved, Status: corev1.ConditionTrue,
			Reason: "DroverKnowsHost", Message: "drover knows " + node + " and these addresses",
		})
		_, err := requests.UpdateApproval(ctx, r.Name, &r, metav1.UpdateOptions{FieldManager: FieldManager})
		switch {
		case apierrors.IsConflict(err), apierrors.IsNotFound(err):
			continue // changed by another client; the next call reads it again
		case err != nil:
			failed = append(failed, fmt.Errorf("approve certificate request %s of %s: %w", r.Name, r.Spec.Username, err))
			continue
		}
		approved = append(approved, node)
	}
	slices.Sort(approved)
	slices.SortFunc(refused, func(a, b Refusal) int { return cmp.Compare(a.Request, b.Request) })
	return slices.Compact(approved), refused, errors.Join(failed...)
}

// decided reports whether a request is already approved, denied or signed.
func decided(r certsv1.CertificateSigningRequest) bool {
	return len(r.Status.Certificate) > 0 || slices.ContainsFunc(r.Status.Conditions,
		func(c certsv1.CertificateSigningRequestCondition) bool {
			return c.Type == certsv1.CertificateApproved || c.Type == certsv1.CertificateDenied
		})
}

// checkServing returns the known host that made a request, or why the request is refused.
func checkServing(r certsv1.CertificateSigningRequest, known map[string]Addresses) (node string, err error) {
	node, ok := strings.CutPrefix(r.Spec.Username, nodeUser)
	if !ok {
		return "", errors.New("was not made by a kubelet")
	}
	if !slices.Contains(r.Spec.Groups, nodeGroup) {
		return "", errors.New("was made by a user outside the group " + nodeGroup)
	}
	addresses, ok := known[node]
	if !ok {
		return "", fmt.Errorf("%s is not a host of the inventory", node)
	}
	if err := checkUsages(r.Spec.Usages, certsv1.UsageServerAuth); err != nil {
		return "", err
	}
	request, err := nodeRequest(r.Spec.Request, node)
	if err != nil {
		return "", err
	}
	if len(request.DNSNames)+len(request.IPAddresses) == 0 {
		return "", errors.New("names no address")
	}
	for _, name := range request.DNSNames {
		if name != node && !slices.Contains(addresses.Names, name) {
			return "", fmt.Errorf("the name %q does not belong to %s", name, node)
		}
	}
	for _, raw := range request.IPAddresses {
		ip, ok := netip.AddrFromSlice(raw)
		if !ok || !slices.Contains(addresses.IPs, ip.Unmap()) {
			return "", fmt.Errorf("the address %s does not belong to %s", raw, node)
		}
	}
	return node, nil
}

// checkUsages allows the key usages that a kubelet requests: its purpose, digital signature and,
// for RSA keys, key encipherment.
func checkUsages(usages []certsv1.KeyUsage, purpose certsv1.KeyUsage) error {
	for _, u := range usages {
		if u != purpose && u != certsv1.UsageDigitalSignature && u != certsv1.UsageKeyEncipherment {
			return fmt.Errorf("asks for the usage %q", u)
		}
	}
	for _, need := range []certsv1.KeyUsage{purpose, certsv1.UsageDigitalSignature} {
		if !slices.Contains(usages, need) {
			return fmt.Errorf("does not ask for the usage %q", need)
		}
	}
	return nil
}

// nodeRequest parses a certificate request and requires that its subject is the node.
func nodeRequest(text []byte, node string) (*x509.CertificateRequest, error) {
	block, rest := pem.Decode(text)
	if block == nil || block.Type != "CERTIFICATE REQUEST" || len(strings.TrimSpace(string(rest))) > 0 {
		return nil, errors.New("holds no single certificate request")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	if err := request.CheckSignature(); err != nil {
		return nil, fmt.Errorf("is not signed by its own key: %w", err)
	}
	switch s := request.Subject; {
	case s.CommonName != nodeUser+node:
		return nil, fmt.Errorf("is for %q, not for %q", s.CommonName, nodeUser+node)
	case !slices.Equal(s.Organization, []string{nodeGroup}):
		return nil, fmt.Errorf("is for the organization %q, not for %q", s.Organization, nodeGroup)
	case len(request.EmailAddresses)+len(request.URIs) > 0:
		return nil, errors.New("names mail addresses or URIs")
	}
	return request, nil
}
