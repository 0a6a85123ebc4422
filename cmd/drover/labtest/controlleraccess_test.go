package labtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	authentication "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Kubernetes cannot revoke a certificate. Yet that of a revoked kubeconfig or a removed machine changes nothing.
func TestAccessIsTakenBack(t *testing.T) {
	c := shared(t)
	t.Run("a kubeconfig", c.kubeconfigIsRevoked)
	t.Run("a removed machine", c.removedMachineWritesNothing)
}

// apiUser sends requests to the API as the holder of a certificate.
type apiUser struct {
	*http.Client
	server string
}

// answers returns an error unless the status and the text of the answer contain want. request is "METHOD PATH".
func (u apiUser) answers(t *testing.T, request, body, want string) error {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, u.server+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	answer, err := u.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && !strings.Contains(answer.Status+" "+string(text), want) {
		err = fmt.Errorf("%s: want %q, got %s %.400s", request, want, answer.Status, text)
	}
	return err
}

func (u apiUser) expect(t *testing.T, request, body, want string) {
	t.Helper()
	if err := u.answers(t, request, body, want); err != nil {
		t.Error(err)
	}
}

// await is expect for an answer that depends on a change which the API server's caches may not have yet.
func (u apiUser) await(t *testing.T, request, body, want string) {
	t.Helper()
	labkit.Await(t, 30*time.Second, "the answer "+want, func() error { return u.answers(t, request, body, want) })
}

// issued returns the holder of a new kubeconfig.
func (c *cluster) issued(t *testing.T, flags ...string) apiUser {
	t.Helper()
	r := c.drover(t, append([]string{"kubeconfig", "-"}, flags...)...)
	if r.Code != 0 {
		t.Fatal(r)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(r.Stdout))
	if err != nil {
		t.Fatal(err)
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	return apiUser{client, config.Host}
}

func (c *cluster) kubeconfigIsRevoked(t *testing.T) {
	const pods, secrets = "GET /api/v1/pods?limit=1", "GET /api/v1/secrets?limit=1"
	brief := c.issued(t, "--user=brief", "--for=1s")
	old := c.issued(t, "--user=alice")
	old.await(t, secrets, "", "200 OK")
	c.tells(t, "kubeconfig revoke alice", 0, "revoked drover:kubeconfig:alice:")
	old.await(t, pods, "", "403 Forbidden")
	old.expect(t, "GET /apis", "", "200 OK")
	c.issued(t, "--user=urgent", "--emergency").expect(t, secrets, "", "200 OK")

	// Whole seconds are compared, so the binding of one that has only just ended would stay.
	brief.await(t, pods, "", "401 Unauthorized")
	ended := time.Now().Unix()
	labkit.Await(t, 5*time.Second, "the next second", func() error {
		if time.Now().Unix() == ended {
			return fmt.Errorf("it is still %d", ended)
		}
		return nil
	})
	again := c.issued(t, "--user=alice", "--role=view")
	again.await(t, pods, "", "200 OK")
	again.expect(t, secrets, "", "403 Forbidden")
	old.expect(t, pods, "", "403 Forbidden")

	r := c.drover(t, "kubeconfig", "list", "-o", "json")
	var list struct {
		Kubeconfigs []struct {
			Name, User, Role string
			Issued, Ends     time.Time
		}
	}
	if err := json.Unmarshal([]byte(r.Stdout), &list); err != nil || len(list.Kubeconfigs) < 2 || strings.Contains(r.Stdout, "brief") {
		t.Fatalf("want alice's and the suite's own, and none that has ended (%v): %s", err, r)
	}
	k := list.Kubeconfigs[0]
	for _, other := range list.Kubeconfigs { // the suite's own has the name of its user
		if other.Name == "alice" {
			k = other
		}
	}
	if k.Name != "alice" || k.Role != "view" || k.Ends.Sub(k.Issued).Round(time.Hour) != 8*time.Hour {
		t.Fatalf("want alice, view and 8 hours: %+v", k)
	}
	c.tells(t, "kubeconfig revoke "+k.User, 0, "revoked "+k.User)
	again.await(t, pods, "", "403 Forbidden")
}

// kubeletOf returns the holder of a kubelet's certificate, signed by the master's CA, and its request for the next one.
func (c *cluster) kubeletOf(t *testing.T, node string) (u apiUser, renewal string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	text := []byte(c.ssh(t, c.masters()[0], "cat /etc/kubernetes/pki/ca.crt /etc/kubernetes/pki/ca.key"))
	ca, err := tls.X509KeyPair(text, text)
	check(err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	subject := pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}}
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject: subject, NotBefore: ca.Leaf.NotBefore, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.Leaf, key.Public(), ca.PrivateKey)
	check(err)
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: subject}, key)
	check(err)
	request, err := json.Marshal(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}}
	config.RootCAs.AddCert(ca.Leaf)
	u = apiUser{&http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: 30 * time.Second}, "https://" + c.at(c.masters()[0]) + ":6443"}
	t.Cleanup(u.CloseIdleConnections)
	return u, fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"signerName": "kubernetes.io/kube-apiserver-client-kubelet",
		"usages": ["digital signature", "client auth"], "request": %s}}`, node, request)
}

// cniPluginOf returns the holder of a token for Calico's CNI plugin, which it has asked for as calico-node on a Node
// does. It also checks that the real calico-node has got such a token.
func (c *cluster) cniPluginOf(t *testing.T, node string) apiUser {
	t.Helper()
	claims := c.ssh(t, stayer, `sed -n 's/^ *token: [^.]*\.\([^.]*\)\..*/\1/p' /etc/cni/net.d/calico-kubeconfig`)
	if text, _ := base64.RawURLEncoding.DecodeString(strings.TrimSpace(claims)); !strings.Contains(string(text), `"node":{"name":"`+stayer) {
		t.Errorf("the token of the CNI plugin on %s is not bound to that Node: %s", stayer, text)
	}
	c.kubectlIn(t, `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "`+node+`", "namespace": "kube-system"}, "spec": {"nodeName": "`+node+`",
		"serviceAccountName": "calico-node", "terminationGracePeriodSeconds": 0, "tolerations": [{"operator": "Exists"}],
		"containers": [{"name": "c", "image": "pause"}]}}`, "create", "-f", "-")
	t.Cleanup(func() { c.kubectl(t, "delete", "-n", "kube-system", "--ignore-not-found", "pod", node) })
	config := rest.AnonymousClientConfig(c.config(t, "", c.at(c.masters()[0])+":6443"))
	config.BearerToken = c.kubectl(t, "create", "token", "-n", "kube-system", "calico-node", "--bound-object-kind=Pod", "--bound-object-name="+node)
	if _, err := typed.NewForConfigOrDie(config).Nodes().PatchStatus(t.Context(), stayer, []byte(`{"metadata": {"labels": {"a": "b"}}}`)); !strings.Contains(fmt.Sprint(err), "of its own host") {
		t.Errorf("calico-node changes the Node of another host: %v", err)
	}
	got, err := typed.NewForConfigOrDie(config).ServiceAccounts("kube-system").CreateToken(t.Context(), "calico-cni-plugin", &authentication.TokenRequest{}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	config.BearerToken = got.Status.Token
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.CloseIdleConnections)
	return apiUser{client, config.Host}
}

// removedMachineWritesNothing: the same requests pass while the machine is recorded, and are refused after its removal.
func (c *cluster) removedMachineWritesNothing(t *testing.T) {
	const (
		named  = `{"metadata": {"name": "ghost"}}`
		dry    = "?dryRun=All"
		leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
		events = "/api/v1/namespaces/default/events"
		event  = `{"metadata": {"name": "ghost"}, "involvedObject": {"kind": "Node", "name": "ghost"}}`
		policy = "drover-removed-machines"
	)
	ghost, renewal := c.kubeletOf(t, "ghost")
	writes := map[string]string{
		"POST /apis/certificates.k8s.io/v1/certificatesigningrequests": renewal,
		"POST /apis/storage.k8s.io/v1/csinodes":                        named,
		"POST /apis/resource.k8s.io/v1/resourceslices": `{"metadata": {"name": "ghost"},
			"spec": {"nodeName": "ghost", "driver": "example.com", "pool": {"name": "ghost", "resourceSliceCount": 1}}}`,
		"POST /apis/events.k8s.io/v1/namespaces/default/events": `{"metadata": {"name": "ghost"}, "eventTime": "2026-01-01T00:00:00.000000Z",
			"reportingController": "kubelet", "reportingInstance": "ghost", "action": "Start", "reason": "Start", "type": "Normal"}`,
		"POST /api/v1/nodes": named, "POST " + leases: named, "POST " + events: event,
	}
	record := func(value string) {
		c.kubectl(t, "patch", "-n", "kube-system", "configmap", "drover-addresses", "-p", `{"data": {"ghost": `+value+`}}`)
		c.tells(t, "plan", 2, "addresses:hosts") // the policy's list follows
		c.apply(t)
	}
	t.Cleanup(func() {
		c.drover(t, "node", "remove", "ghost", "--unreachable", "--force", "--auto-approve")
		c.kubectl(t, "delete", "--ignore-not-found", "node/ghost", "event/ghost")
	})
	record(`"198.18.0.1"`)
	for request, body := range writes {
		ghost.await(t, request+dry, body, "201 Created")
	}
	ghost.expect(t, "POST /api/v1/nodes", named, "201 Created")
	ghost.expect(t, "POST "+events, event, "201 Created")
	ghost.expect(t, "POST "+leases, named, "201 Created") // without an owner, so no garbage collector deletes it

	// A node that is missing from the list by mistake goes on with its heartbeats.
	record("null")
	ghost.await(t, "PATCH "+events+"/ghost", `{"count": 2}`, policy)
	ghost.expect(t, "PATCH "+leases+"/ghost", `{"spec": {"holderIdentity": "ghost"}}`, "200 OK")
	ghost.expect(t, "PATCH /api/v1/nodes/ghost/status", `{"status": {"nodeInfo": {"architecture": "amd64"}}}`, "200 OK")
	record(`"198.18.0.1"`)

	cni := c.cniPluginOf(t, "ghost")
	const block = `{"apiVersion": "crd.projectcalico.org/v1", "kind": "IPAMHandle", "metadata": {"name": "ghost"}, "spec": {"handleID": "ghost", "block": {}}}`
	const allocate = "POST /apis/crd.projectcalico.org/v1/ipamhandles" + dry
	cni.await(t, allocate, block, "201 Created")
	const steer = `{"status": {"podIP": "10.100.9.9", "podIPs": [{"ip": "10.100.9.9"}]}}`
	elsewhere := c.kubectl(t, "get", "pods", "-n", "kube-system", "-l", "k8s-app=kube-dns", "-o", "jsonpath={.items[0].metadata.name}")
	cni.expect(t, "PATCH /api/v1/namespaces/kube-system/pods/ghost/status"+dry, steer, "200 OK")
	cni.expect(t, "PATCH /api/v1/namespaces/kube-system/pods/"+elsewhere+"/status"+dry, steer, "of its own host")

	r := c.drover(t, "node", "remove", "ghost", "--unreachable", "--force", "--auto-approve")
	if r.Code != 0 || !strings.Contains(r.Stdout+r.Stderr, "ghost keeps its kubelet's certificate, which ends on 20") {
		t.Fatal(r)
	}
	for request, body := range writes {
		ghost.await(t, request+dry, body, policy)
	}
	cni.await(t, allocate, block, "401 Unauthorized")
	ghost.expect(t, "PUT "+leases+"/ghost", named, policy)
	ghost.expect(t, "POST /api/v1/namespaces/kube-system/serviceaccounts/calico-node/token", "{}", "403 Forbidden")
	ghost.expect(t, "POST /api/v1/namespaces/kube-system/pods", `{"metadata": {"name": "ghost", "annotations": {"kubernetes.io/config.mirror": "1"},
		"ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": "ghost", "uid": "1", "controller": true}]},
		"spec": {"nodeName": "ghost", "containers": [{"name": "c", "image": "pause"}]}}`, `\"ghost\" not found`)

	// What the guide says that it can read, and cannot.
	for _, path := range []string{"/api/v1/pods", "/api/v1/secrets", "/api/v1/namespaces/kube-system/configmaps/kube-root-ca.crt"} {
		ghost.expect(t, "GET "+path, "", "403 Forbidden")
	}
	for _, path := range []string{
		"/api/v1/nodes", "/api/v1/services", "/api/v1/endpoints", "/apis/discovery.k8s.io/v1/endpointslices", "/apis/networking.k8s.io/v1/servicecidrs",
		"/apis/certificates.k8s.io/v1/certificatesigningrequests", "/apis/storage.k8s.io/v1/csidrivers", "/apis/node.k8s.io/v1/runtimeclasses",
	} {
		ghost.expect(t, "GET "+path, "", "200 OK")
	}
	ghost.expect(t, "POST /apis/authentication.k8s.io/v1/tokenreviews", `{"spec": {"token": "none"}}`, "201 Created")
	ghost.expect(t, "POST /apis/authorization.k8s.io/v1/subjectaccessreviews", `{"spec": {"user": "x", "nonResourceAttributes": {"path": "/", "verb": "get"}}}`, "201 Created")
	c.inSync(t)
}
