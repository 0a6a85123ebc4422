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
	t.Run("a closed port", func(t *testing.T) {
		t.Cleanup(func() { c.ssh(t, node, "nft delete table inet closed 2>/dev/null || :") })
		c.ssh(t, node, "nft 'add table inet closed; add chain inet closed in { type filter hook input priority 0; }; add rule inet closed in tcp dport 10250 drop'")
		c.tells(t, "check", 2, node+": kubectl logs and exec fail: the API server on "+master+" gets no answer from the kubelet; fix: open TCP 10250")
		c.ssh(t, node, "nft delete table inet closed; systemctl restart kubelet")
		c.tells(t, "check", 0)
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

// check names each defect of a kubelet's certificate or of the API server's right, and its fix ends it.
func TestCheckNamesWhyLogsFail(t *testing.T) {
	c := shared(t)
	const master, node, current = "kube-master-1", "kube-node-1", "/var/lib/kubelet/pki/kubelet-server-current.pem"
	const fails = node + ": kubectl logs and exec fail: "
	mended := func(t *testing.T) {
		c.apply(t)
		labkit.Await(t, time.Minute, "logs and a silent check", func() error {
			if r := c.drover(t, "check"); r.Code != 0 {
				return errors.New(r.Stdout)
			}
			return c.writesAndLogs(t)
		})
	}
	t.Run("another's certificate", func(t *testing.T) {
		c.ssh(t, node, "set -e; d=/var/lib/kubelet/pki; cat $d/kubelet-client-current.pem >$d/other.pem; ln -sfn $d/other.pem "+current)
		c.ssh(t, master, "systemctl stop drover-controller")
		c.ssh(t, node, "systemctl restart kubelet")
		labkit.Await(t, 4*time.Minute, "check to name the request", func() error {
			if r := c.drover(t, "check"); !strings.Contains(r.Stdout, fails) ||
				!strings.Contains(r.Stdout, node+": the kubelet gets no serving certificate (1 request): pending, as drover's controller runs on no master") {
				return errors.New(r.Stdout)
			}
			return nil
		})
		c.tells(t, "status", 2, "1 certificate request not issued")
		mended(t)
	})
	t.Run("no right", func(t *testing.T) {
		c.kubectl(t, "delete", "clusterrolebinding", "drover:kubelet-api-admin")
		c.ssh(t, node, "systemctl restart kubelet") // it remembers a permission for five minutes
		c.tells(t, "check", 2, fails+"the API server lacks the right", "+ object:ClusterRoleBinding drover:kubelet-api-admin")
		mended(t)
	})
	t.Run("another CA", func(t *testing.T) {
		other := c.ssh(t, master, "cat /etc/kubernetes/pki/front-proxy-ca.crt")
		c.ssh(t, node, "echo '"+other+"' >/etc/kubernetes/pki/ca.crt")
		c.tells(t, "check", 2, fails+"the kubelet refuses the client certificate")
		mended(t)
	})
}

// servingRequest returns a CertificateSigningRequest for the serving certificate of a node's kubelet, as JSON.
func servingRequest(t testing.TB, name, node, dnsName, address string) string {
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
