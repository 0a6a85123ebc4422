package icontrol

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
)

// trust returns a TLS configuration that accepts one of the certificates in bundle itself, or a
// certificate for host that one of them has issued. An empty bundle means the system's CAs.
func trust(host, bundle string) (*tls.Config, error) {
	if bundle == "" {
		return &tls.Config{MinVersion: tls.VersionTLS12}, nil
	}
	var pinned []*x509.Certificate
	roots := x509.NewCertPool()
	for block, rest := pem.Decode([]byte(bundle)); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("the CA holds a %s that is no certificate: %w", block.Type, err)
		}
		pinned = append(pinned, certificate)
		roots.AddCert(certificate)
	}
	if len(pinned) == 0 {
		return nil, errors.New("the CA holds no certificate in PEM")
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		// VerifyConnection verifies instead: the certificate that a BIG-IP comes with is for
		// localhost.localdomain, so that the standard check cannot accept it even when pinned.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			leaf := state.PeerCertificates[0]
			if slices.ContainsFunc(pinned, leaf.Equal) {
				return nil
			}
			intermediates := x509.NewCertPool()
			for _, certificate := range state.PeerCertificates[1:] {
				intermediates.AddCert(certificate)
			}
			if _, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: intermediates}); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		},
	}, nil
}
