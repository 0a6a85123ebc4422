package controller

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	certsv1 "k8s.io/api/certificates/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube/kubetest"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/wait"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// cluster is a real API server with the controller's real permissions.
type cluster struct {
	*kubetest.Server
	t      *testing.T
	drover *kube.Client
	admin  kubernetes.Interface
}

func newCluster(t *testing.T) cluster {
	etcd, api := tiertest.Component(t, "etcd", "etcd"), tiertest.Component(t, "kubernetes", "kube-apiserver")
	server, err := kubetest.Start(t.TempDir(), etcd, api)
	if server != nil {
		t.Cleanup(server.Stop)
	}
	if err != nil {
		t.Fatal(err)
	}
	c := cluster{Server: server, t: t}
	c.drover = must(kube.Connect(kube.Config{Server: c.URL, CA: c.CA, ClientCert: c.Admin.Cert, ClientKey: c.Admin.Key}))
	t.Cleanup(c.drover.Close)
	c.admin = kubernetes.NewForConfigOrDie(must(loadConfig(c.kubeconfig("admin", "system:masters"))))
	for _, o := range must(manifests.Controller{}.Objects()) {
		c.await("a role or binding", func(ctx context.Context) error { return c.drover.Apply(ctx, &unstructured.Unstructured{Object: o}) })
	}
	return c
}

func (c cluster) await(what string, check func(context.Context) error) {
	c.t.Helper()
	if err := wait.For(c.t.Context(), wait.Condition{What: what, Limit: time.Minute, Every: 100 * time.Millisecond, Check: check}, nil); err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) kubeconfig(user string, groups ...string) string {
	pair, path := must(c.User(user, groups...)), filepath.Join(c.t.TempDir(), "kubeconfig")
	text := must(pki.Kubeconfig{Cluster: "c", Server: c.URL, User: user, CA: c.CA, Cert: pair.Cert, Key: pair.Key}.File())
	if err := os.WriteFile(path, text, 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// start runs a controller until stop is called.
func (c cluster) start(host, listen string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	o := Options{Kubeconfig: c.kubeconfig(manifests.ControllerUser), Listen: listen, Host: host, Log: slog.New(slog.DiscardHandler)}
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, o) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			c.t.Error(err)
		}
	})
	c.t.Cleanup(stop)
	return stop
}

// ask requests a serving certificate as the kubelet of a node.
func (c cluster) ask(name, node, address string, more ...certsv1.KeyUsage) {
	der := must(x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject:  pkix.Name{CommonName: "system:node:" + node, Organization: []string{"system:nodes"}},
		DNSNames: []string{node}, IPAddresses: []net.IP{net.ParseIP(address)},
	}, must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))))
	must(kubernetes.NewForConfigOrDie(must(loadConfig(c.kubeconfig("system:node:"+node, "system:nodes")))).CertificatesV1().CertificateSigningRequests().Create(c.t.Context(),
		&certsv1.CertificateSigningRequest{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: certsv1.CertificateSigningRequestSpec{
			SignerName: certsv1.KubeletServingSignerName, Request: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}),
			Usages: append(more, certsv1.UsageDigitalSignature, certsv1.UsageServerAuth),
		}}, metav1.CreateOptions{}))
}

// expect waits for an Event of a request, and then requires the condition that goes with it.
func (c cluster) expect(name, reason string) {
	c.t.Helper()
	c.await("the Event "+reason+" of "+name, func(ctx context.Context) error {
		events, err := c.admin.CoreV1().Events("").List(ctx, metav1.ListOptions{FieldSelector: "reason=" + reason + ",involvedObject.name=" + name})
		if err == nil && len(events.Items) == 0 {
			err = errors.New("there is none")
		}
		return err
	})
	got := "LeftPending"
	for _, condition := range must(c.admin.CertificatesV1().CertificateSigningRequests().Get(c.t.Context(), name, metav1.GetOptions{})).Status.Conditions {
		got = string(condition.Type)
	}
	if got != reason {
		c.t.Errorf("%s is %s, want %s", name, got, reason)
	}
}

func (c cluster) record(addresses map[string]string) {
	if err := c.drover.SetHostAddresses(c.t.Context(), addresses); err != nil {
		c.t.Fatal(err)
	}
}

func TestController(t *testing.T) {
	c := newCluster(t)
	// A leader that was killed has left a Lease that would last longer than the test.
	free := httptest.NewServer(nil)
	free.Close()
	address := free.Listener.Addr().String()
	must(c.admin.CoordinationV1().Leases("kube-system").Create(t.Context(), &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: manifests.ControllerName},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: new(newIdentity("m1", address, time.Now().Add(-time.Hour)).String()), LeaseDurationSeconds: new(int32(3600)),
		},
	}, metav1.CreateOptions{}))
	stop := c.start("m1", address)
	c.ask("early", "n1", "10.0.0.21")
	c.expect("early", "LeftPending")
	c.record(map[string]string{"m1": "10.0.0.11", "n1": "10.0.0.21", "n2": "10.0.0.22"})
	c.expect("early", "Approved")

	c.ask("master", "n1", "10.0.0.11")
	c.expect("master", "Denied")
	c.ask("client", "n1", "10.0.0.21", certsv1.UsageClientAuth)
	c.expect("client", "Denied")

	c.ask("moved", "n1", "10.0.0.99")
	c.expect("moved", "LeftPending")
	c.record(map[string]string{"n1": "10.0.0.99", "n2": ""})
	c.expect("moved", "Approved")
	c.ask("removed", "n2", "10.0.0.22")
	c.expect("removed", "LeftPending")

	// Another master takes over, also if the port of its metrics is taken.
	taken := httptest.NewServer(nil)
	defer taken.Close()
	c.start("m2", taken.Listener.Addr().String())
	stop()
	c.ask("later", "n1", "10.0.0.99")
	c.expect("later", "Approved")
	lease := must(c.admin.CoordinationV1().Leases("kube-system").Get(t.Context(), manifests.ControllerName, metav1.GetOptions{}))
	if holder := *lease.Spec.HolderIdentity; !strings.HasPrefix(holder, "m2_") {
		t.Errorf("the Lease is held by %s", holder)
	}
}

func TestOnlyAnEarlierProcessInTheSamePlaceIsSucceeded(t *testing.T) {
	const address = "127.0.0.1:10271"
	now := time.Now()
	earlier := now.Add(-time.Hour)
	self := newIdentity("m1", address, now)
	for name, c := range map[string]struct {
		holder   identity
		succeeds bool
	}{
		"an earlier process": {newIdentity("m1", address, earlier), runtime.GOOS == "linux"},
		"itself":             {self, false},
		"a crash loop":       {newIdentity("m1", address, now.Add(-5*time.Second)), false},
		"another master":     {newIdentity("m2", address, earlier), false},
		"another port":       {newIdentity("m1", "127.0.0.1:10272", earlier), false},
		"no port":            {newIdentity("m1", "", earlier), false},
	} {
		if self.succeeds(c.holder.String()) != c.succeeds {
			t.Errorf("%s (%s): want %t", name, c.holder, c.succeeds)
		}
	}
	if newIdentity("m1", "", now).succeeds(newIdentity("m1", "", earlier).String()) {
		t.Error("two processes without a port may both run")
	}
}

func TestHealth(t *testing.T) {
	h := newHealth(prometheus.NewRegistry(), "v1.0.0")
	expect := func(want string) {
		t.Helper()
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/healthz", nil))
		if got := fmt.Sprint(w.Code, " ", w.Body); got != want+"\n" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("503 cannot read the Lease: the API has not answered yet")
	h.note(nil)
	h.note(errors.New("Unauthorized"))
	expect("200 ok") // one failure is not enough
	h.reached = h.reached.Add(-leaseDuration - time.Second)
	expect("503 cannot read the Lease: Unauthorized")
}
