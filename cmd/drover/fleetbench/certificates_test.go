package fleetbench

import (
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/fleettest"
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
