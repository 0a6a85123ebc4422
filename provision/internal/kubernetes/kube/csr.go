package kube

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	certsv1 "k8s.io/api/certificates/v1"
)

// Addresses are the names and addresses that a host may have in its serving certificate, besides
// its own name.
type Addresses struct {
	Names []string
	IPs   []netip.Addr
}

// UnknownError means that a request is about a user, host or address that drover does not know. Such a request
// may become right, or is for an administrator to decide.
type UnknownError string

func (e UnknownError) Error() string { return string(e) }

// The user name prefix and the group of kubelets, and the user name prefix of bootstrap tokens.
const (
	nodeUser      = "system:node:"
	nodeGroup     = "system:nodes"
	bootstrapUser = "system:bootstrap:"
)

// Decided reports whether a request is already approved, denied or signed.
func Decided(r certsv1.CertificateSigningRequest) bool {
	return len(r.Status.Certificate) > 0 || slices.ContainsFunc(r.Status.Conditions,
		func(c certsv1.CertificateSigningRequestCondition) bool {
			return c.Type == certsv1.CertificateApproved || c.Type == certsv1.CertificateDenied
		})
}

// CheckServing returns the host that made a request for a kubelet's serving certificate, or why the request must
// not be approved. known has the hosts by name. Unless the error is an UnknownError, the request is wrong.
func CheckServing(r certsv1.CertificateSigningRequest, known map[string]Addresses) (node string, err error) {
	node, ok := strings.CutPrefix(r.Spec.Username, nodeUser)
	if !ok {
		return "", UnknownError("was not made by a kubelet, so an administrator has to decide")
	}
	if !slices.Contains(r.Spec.Groups, nodeGroup) {
		return "", errors.New("was made by a user outside the group " + nodeGroup)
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
	addresses, ok := known[node]
	if !ok {
		return "", UnknownError(node + " is not a host of the inventory that was last applied: `drover apply` adds the inventory's hosts")
	}
	for _, name := range request.DNSNames {
		if name != node && !slices.Contains(addresses.Names, name) {
			return "", fmt.Errorf("the name %q does not belong to %s", name, node)
		}
	}
	for _, raw := range request.IPAddresses {
		ip, ok := netip.AddrFromSlice(raw)
		if ok && slices.Contains(addresses.IPs, ip.Unmap()) {
			continue
		}
		for owner, other := range known {
			if slices.Contains(other.IPs, ip.Unmap()) {
				return "", fmt.Errorf("the address %s does not belong to %s, but to %s", raw, node, owner)
			}
		}
		err = UnknownError(fmt.Sprintf("the address %s does not belong to %s: if the host has moved, correct the inventory and run `drover apply`", raw, node))
	}
	if err != nil {
		return "", err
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
