package kube

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	certsv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var known = map[string]Addresses{
	"kube-node-1": {Names: []string{"kube-node-1.example.net"}, IPs: []netip.Addr{netip.MustParseAddr("10.90.0.21")}},
	"kube-node-2": {IPs: []netip.Addr{netip.MustParseAddr("10.90.0.22")}},
}

// request returns the certificate request of a kubelet, modified by change.
func request(t *testing.T, node string, change func(*x509.CertificateRequest)) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.CertificateRequest{
		Subject:  pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}},
		DNSNames: []string{node},
	}
	for _, ip := range known[node].IPs {
		template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
	}
	if change != nil {
		change(template)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, template, key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
}

func serving(request []byte) certsv1.CertificateSigningRequest {
	return certsv1.CertificateSigningRequest{Spec: certsv1.CertificateSigningRequestSpec{
		SignerName: certsv1.KubeletServingSignerName, Request: request,
		Username: "system:node:kube-node-1", Groups: []string{"system:authenticated", "system:nodes"},
		Usages: []certsv1.KeyUsage{certsv1.UsageDigitalSignature, certsv1.UsageServerAuth},
	}}
}

func TestCheckServing(t *testing.T) {
	subject := func(f func(*x509.CertificateRequest)) func(*certsv1.CertificateSigningRequest) {
		return func(r *certsv1.CertificateSigningRequest) { r.Spec.Request = request(t, "kube-node-1", f) }
	}
	for _, test := range []struct {
		name   string
		change func(*certsv1.CertificateSigningRequest)
		why    string // empty: approved
	}{
		{"a kubelet's", func(*certsv1.CertificateSigningRequest) {}, ""},
		{"with RSA's usage", func(r *certsv1.CertificateSigningRequest) {
			r.Spec.Usages = append(r.Spec.Usages, certsv1.UsageKeyEncipherment)
		}, ""},
		{"with its known name", subject(func(c *x509.CertificateRequest) { c.DNSNames = append(c.DNSNames, "kube-node-1.example.net") }), ""},
		{"with its address alone", subject(func(c *x509.CertificateRequest) { c.DNSNames = nil }), ""},
		{"of a person", func(r *certsv1.CertificateSigningRequest) { r.Spec.Username = "admin" }, "was not made by a kubelet"},
		{"of another group", func(r *certsv1.CertificateSigningRequest) { r.Spec.Groups = []string{"system:masters"} }, "outside the group"},
		{"of a stranger", func(r *certsv1.CertificateSigningRequest) {
			r.Spec.Username, r.Spec.Request = "system:node:stranger", request(t, "stranger", nil)
		}, "stranger is not a host of the inventory"},
		{"for another host", func(r *certsv1.CertificateSigningRequest) { r.Spec.Username = "system:node:kube-node-2" }, "is for"},
		{"with another organization too", subject(func(c *x509.CertificateRequest) {
			c.Subject.Organization = append(c.Subject.Organization, "system:masters")
		}), "system:masters"},
		{"with a foreign name", subject(func(c *x509.CertificateRequest) { c.DNSNames = []string{"kubernetes.default"} }), `"kubernetes.default" does not belong to `},
		{"with a foreign address", subject(func(c *x509.CertificateRequest) { c.IPAddresses = []net.IP{net.IPv4(10, 90, 0, 22)} }), "10.90.0.22 does not belong to "},
		{"with a URI", subject(func(c *x509.CertificateRequest) { c.URIs = []*url.URL{{Scheme: "spiffe", Host: "x"}} }), "URIs"},
		{"with no address", subject(func(c *x509.CertificateRequest) { c.DNSNames, c.IPAddresses = nil, nil }), "names no address"},
		{"for a client", func(r *certsv1.CertificateSigningRequest) {
			r.Spec.Usages = []certsv1.KeyUsage{certsv1.UsageDigitalSignature, certsv1.UsageClientAuth}
		}, "client auth"},
		{"for signing nothing", func(r *certsv1.CertificateSigningRequest) {
			r.Spec.Usages = []certsv1.KeyUsage{certsv1.UsageServerAuth}
		}, "digital signature"},
		{"twice in one", func(r *certsv1.CertificateSigningRequest) {
			r.Spec.Request = append(r.Spec.Request, r.Spec.Request...)
		}, "no single"},
		{"that is no request", func(r *certsv1.CertificateSigningRequest) { r.Spec.Request = []byte("hello") }, "no single"},
		{"not signed by its key", func(r *certsv1.CertificateSigningRequest) {
			block, _ := pem.Decode(r.Spec.Request)
			block.Bytes[len(block.Bytes)-1] ^= 1
			r.Spec.Request = pem.EncodeToMemory(block)
		}, "not signed by its own key"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := serving(request(t, "kube-node-1", nil))
			test.change(&r)
			node, err := CheckServing(r, known)
			switch {
			case test.why == "" && (err != nil || node != "kube-node-1"):
				t.Errorf("refused: %v", err)
			case test.why != "" && (err == nil || !strings.Contains(err.Error(), test.why)):
				t.Errorf("got %v, want %q", err, test.why)
			}
		})
	}
}

// ask creates a request at the real API as a client with a certificate.
func ask(t *testing.T, user, group, name, signer string, purpose certsv1.KeyUsage, pem []byte) {
	t.Helper()
	pair, err := server.User(user, group)
	if err != nil {
		t.Fatal(err)
	}
	_, err = connect(t, pair).typed.CertificatesV1().CertificateSigningRequests().Create(t.Context(),
		&certsv1.CertificateSigningRequest{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: certsv1.CertificateSigningRequestSpec{SignerName: signer, Request: pem,
				Usages: []certsv1.KeyUsage{certsv1.UsageDigitalSignature, purpose}},
		}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// clientRequest returns a kubelet's request for a client certificate.
func clientRequest(t *testing.T, node string) []byte {
	return request(t, node, func(c *x509.CertificateRequest) { c.DNSNames, c.IPAddresses = nil, nil })
}
