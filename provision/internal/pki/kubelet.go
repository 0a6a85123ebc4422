package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"
)

// The links to a kubelet's certificates. Each file has the key too.
const (
	KubeletClientPath = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	KubeletServerPath = "/var/lib/kubelet/pki/kubelet-server-current.pem"
)

// KubeletFile is a certificate that a kubelet renews by itself, while it runs and can log in.
type KubeletFile struct{ Name, Path string }

// KubeletFiles returns a kubelet's client and serving certificate.
func KubeletFiles() []KubeletFile {
	return []KubeletFile{{"kubelet-client", KubeletClientPath}, {"kubelet-server", KubeletServerPath}}
}

// Flaw is why drover has to replace a kubelet's certificate. It completes "the certificate is". "" is none.
type Flaw string

// The flaws. Only a certificate that is Overdue still works.
const (
	Unreadable  Flaw = "unreadable"
	Keyless     Flaw = "without its key"
	OtherNode   Flaw = "made out to another name"
	Untrusted   Flaw = "of a CA that the cluster does not trust"
	NotYetValid Flaw = "not yet valid"
	Expired     Flaw = "expired"
	Overdue     Flaw = "overdue for renewal"
)

// JudgeKubelet returns the end and the flaw of a certificate of the kubelet of node. printed is the output of
// PrintCertificates for its file. trusted are the cluster's CAs; without any, the issuer is not judged. The end of an
// Unreadable one is zero.
func JudgeKubelet(printed, node string, trusted []*x509.Certificate, now time.Time) (end time.Time, flaw Flaw) {
	cert, err := ParseCertificate([]byte(printed))
	if err != nil {
		return time.Time{}, Unreadable
	}
	issued := func(ca *x509.Certificate) bool {
		if len(cert.AuthorityKeyId) > 0 { // a signature takes too long to verify for each host of a large fleet
			return bytes.Equal(cert.AuthorityKeyId, ca.SubjectKeyId)
		}
		return cert.CheckSignatureFrom(ca) == nil
	}
	switch left := cert.NotAfter.Sub(now); {
	case left <= 0:
		flaw = Expired
	case !strings.Contains(printed, KeyMark):
		flaw = Keyless
	case cert.Subject.CommonName != nodeUser+node:
		flaw = OtherNode
	case len(trusted) > 0 && !slices.ContainsFunc(trusted, issued):
		flaw = Untrusted
	case now.Before(cert.NotBefore):
		flaw = NotYetValid
	case left < cert.NotAfter.Sub(cert.NotBefore)/12: // a kubelet asks when a tenth is left, at the latest
		flaw = Overdue
	}
	return cert.NotAfter, flaw
}

// ParseCertificates returns those certificates of a PEM file that can be read.
func ParseCertificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}
