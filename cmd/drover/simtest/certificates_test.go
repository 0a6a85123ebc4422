package simtest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// All leaf certificates that apply makes have the inventory's lifetime, and are not reported as near their end.
func TestCertificateLifetime(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	rewrite(t, f, "  masters ", "  certificate_lifetime = \"12m\"\n  masters ")
	apply(t, f)
	leaves := 0
	for _, h := range f.Hosts {
		for name, file := range h.Machine.State().Files {
			block, _ := pem.Decode([]byte(file.Content))
			if block == nil || block.Type != "CERTIFICATE" {
				continue
			}
			cert, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				t.Fatal(err)
			}
			if cert.IsCA {
				continue
			}
			if leaves++; time.Until(cert.NotAfter) > 12*time.Minute {
				t.Errorf("%s: %s lasts until %s", h.Name, name, cert.NotAfter)
			}
		}
	}
	if leaves < 14 {
		t.Errorf("only %d leaf certificates", leaves)
	}
	files := f.Host("kube-master-1").Machine.State().Files
	says(t, string(files["/etc/systemd/system/kube-controller-manager.service"].Content), "--cluster-signing-duration=12m0s")
	says(t, string(files["/etc/systemd/system/drover-controller.service"].Content), "--certificate-lifetime=12m0s")
	said(t, f, 0, "check")
	said(t, f, 0, "status")

	rewrite(t, f, `"12m"`, `"8760h"`)
	says(t, said(t, f, 2, "check"), "certificate:apiserver", "within 30 days")
	if out := said(t, f, 2, "status"); !strings.Contains(out, " minutes\n    fix: `drover apply` renews it") {
		t.Error(out)
	}
}

// status names a kubelet's certificate that is of no use, and apply replaces it, also after a run that failed halfway.
func TestKubeletCertificatesAreReplaced(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 4})
	apply(t, f)
	files := f.Host("kube-master-1").Machine.State().Files
	ca, err := tls.X509KeyPair([]byte(files["/etc/kubernetes/pki/ca.crt"].Content), []byte(files["/etc/kubernetes/pki/ca.key"].Content))
	if err != nil {
		t.Fatal(err)
	}
	joined := files[kubeletClient].Target
	change := func(host, name string, how func(string) string) {
		f.Host(host).Machine.Edit(func(s *hosttest.State) {
			file := s.Files[name]
			file.Content = how(file.Content)
			s.Files[name] = file
		})
	}
	change("kube-node-1", joined, func(text string) string {
		block, key := pem.Decode([]byte(text))
		cert, err := x509.ParseCertificate(block.Bytes)
		if err == nil {
			cert.NotAfter = time.Now().Add(-time.Minute)
			block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
		}
		if err != nil {
			t.Error(err)
		}
		return string(pem.EncodeToMemory(block)) + string(key)
	})
	f.Host("kube-node-2").Machine.Edit(func(s *hosttest.State) { delete(s.Files, joined) })
	change("kube-node-3", "/etc/kubernetes/kubelet.conf", func(string) string { return "" })
	change("kube-master-1", "/etc/kubernetes/pki/scheduler.key", func(string) string { return "" })
	says(t, said(t, f, 2, "status"), "the first to end is kubelet-client on kube-node-1, which expired on ",
		"kube-node-1: the certificate kubelet-client has expired", "kube-node-2: the certificate kubelet-client is unreadable", "key: empty")

	starts := func(host string) int { return f.Host(host).Machine.State().Units["kubelet.service"].Starts }
	before := starts("kube-node-4")
	f.Host("kube-node-1").Machine.Inject(hosttest.Fault{Match: "drover-join", Do: hosttest.Fail})
	said(t, f, 1, "apply", "--auto-approve")
	apply(t, f)
	said(t, f, 0, "status")
	for host, want := range map[string]int{"kube-node-1": 1, "kube-node-2": 1, "kube-node-3": 1, "kube-node-4": 0} {
		if got := starts(host) - before; got != want {
			t.Errorf("%s: %d restarts of its kubelet, want %d", host, got, want)
		}
	}
}
