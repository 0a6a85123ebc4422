package labtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Without a run of drover, a kubelet gets a new serving certificate, and gets none that is not its own.
func TestKubeletsGetServingCertificates(t *testing.T) {
	c := shared(t)
	const master, node = "kube-master-1", "kube-node-1"
	t.Run("a kubelet that lost its certificate", func(t *testing.T) {
		pod := c.kubectl(t, "get", "pods", "-n", "kube-system", "-l", "k8s-app=calico-node", "--field-selector=spec.nodeName="+node, "-o", "name")
		c.ssh(t, node, "systemctl stop kubelet && rm /var/lib/kubelet/pki/kubelet-server-* && systemctl start kubelet")
		labkit.Await(t, time.Minute, "kubectl logs to work", func() error {
			if r := c.tryKubectl(t, "", "logs", "-n", "kube-system", "--tail=1", "-c", "calico-node", pod); r.Code != 0 {
				return errors.New(r.Stderr)
			}
			return nil
		})
	})
	t.Run("forged requests", func(t *testing.T) {
		asNode := []string{"--as=system:node:" + node, "--as-group=system:nodes", "--as-group=system:authenticated"}
		patch := fmt.Sprintf(`{"data": {%q: %q}}`, node, c.at(master))
		if r := c.tryKubectl(t, "", append(asNode, "patch", "-n", "kube-system", "configmap", "drover-addresses", "-p", patch)...); !strings.Contains(r.Stderr, "Forbidden") {
			t.Errorf("a node changes its recorded address: %s", r)
		}
		forged := map[string]string{ // why it is denied, by the request
			servingRequest(t, "forged-name", node, master, c.at(node)):      `the name "` + master + `" does not belong`,
			servingRequest(t, "forged-address", node, node, c.at(master)):   "but to " + master,
			servingRequest(t, "forged-api", node, "kubernetes", c.at(node)): `the name "kubernetes" does not belong`,
		}
		defer c.kubectl(t, "delete", "--ignore-not-found", "csr", "forged-name", "forged-address", "forged-api")
		for request, why := range forged {
			name := c.kubectlIn(t, request, append(asNode, "create", "--validate=false", "-o", "jsonpath={.metadata.name}", "-f", "-")...)
			labkit.Await(t, 30*time.Second, name+" to be denied with an Event", func() error {
				if got := c.kubectl(t, "get", "events", "--field-selector=reason=Denied,involvedObject.name="+name, "-o", "jsonpath={.items[*].message}"); !strings.Contains(got, why) {
					return fmt.Errorf("its Events: %q", got)
				}
				return nil
			})
			if got := c.kubectl(t, "get", "csr", name, "-o", "jsonpath={.status.conditions[*].type}{.status.certificate}"); got != "Denied" {
				t.Errorf("%s: %s", name, got)
			}
		}
	})
	t.Run("health and metrics", func(t *testing.T) {
		got := c.ssh(t, master, "curl -fsS http://127.0.0.1:10271/healthz http://127.0.0.1:10271/metrics")
		_, rest, _ := strings.Cut(got, "\nprocess_resident_memory_bytes ")
		var resident float64
		if _, err := fmt.Sscan(rest, &resident); err != nil || !strings.HasPrefix(got, "ok\n") || !strings.Contains(got, "\ndrover_controller_leader 1\n") {
			t.Errorf("%v:\n%s", err, got)
		}
		t.Logf("the controller takes %.0f MB", resident/1e6)
	})
	c.inSync(t)
}

// servingRequest returns a CertificateSigningRequest for the serving certificate of a node's kubelet, as JSON.
func servingRequest(t *testing.T, name, node, dnsName, address string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject:  pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}},
		DNSNames: []string{dnsName}, IPAddresses: []net.IP{net.ParseIP(address)},
	}, key)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(map[string]any{
		"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": map[string]string{"name": name},
		"spec": map[string]any{
			"signerName": "kubernetes.io/kubelet-serving", "usages": []string{"digital signature", "server auth"},
			"request": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}),
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
