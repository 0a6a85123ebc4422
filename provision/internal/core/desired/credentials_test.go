package desired

import (
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// A kubelet reads its certificate and key from one file. It keeps them if they match what it would
// request. Otherwise it requests new ones at once, which are not approved.
func TestKubeletCredentials(t *testing.T) {
	now := time.Now()
	keys, err := trust.Generate(now)
	if err != nil {
		t.Fatal(err)
	}
	b := newBuilder(Inputs{Cluster: &inventory.Cluster{Name: "c"}, Bundle: keys, Now: func() time.Time { return now }})
	files, err := b.credentials(inventory.Host{Name: "n1", Address: netip.MustParseAddr("10.90.0.21")})
	if err != nil || len(files) != 3 {
		t.Fatalf("%d files: %v", len(files), err)
	}
	if config := string(files[0].Content); strings.Count(config, kubeletClientCert) != 2 {
		t.Errorf("the kubeconfig does not name %s as certificate and key:\n%s", kubeletClientCert, config)
	}
	ca := x509.NewCertPool()
	ca.AddCert(keys.Authority(pki.ClusterCA).Cert)
	for i, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		f := files[i+1]
		pair, err := tls.X509KeyPair(f.Content, f.Content)
		if err != nil {
			t.Fatalf("%s: %v", f.Path, err)
		}
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: ca, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
			t.Errorf("%s: %v", f.Path, err)
		}
		if s := pair.Leaf.Subject; s.CommonName != "system:node:n1" || !slices.Equal(s.Organization, []string{"system:nodes"}) || f.Mode != 0o600 {
			t.Errorf("%s: %s, mode %o", f.Path, s, f.Mode)
		}
		if err := pair.Leaf.VerifyHostname("10.90.0.21"); (err == nil) != (usage == x509.ExtKeyUsageServerAuth) {
			t.Errorf("%s: %v", f.Path, err)
		}
		if err := pair.Leaf.VerifyHostname("n1"); (err == nil) != (usage == x509.ExtKeyUsageServerAuth) {
			t.Errorf("%s: %v", f.Path, err)
		}
	}
}
