package inventory

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func bigipCertificate(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("testdata/bigip.crt")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestServices(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "bigip.crt", "subject=bigip\n"+bigipCertificate(t))
	write(t, dir, "c.hcl", `cluster "c" {}
kube_master "m1" { address = "10.90.0.11" }
bigip "f5-a" { peer_address = "10.90.0.5" }
bigip "f5-b" {
  peer_address = "10.90.0.6"
  services {
    partition = "c"
    user      = "drover"
    password  = "correct horse"
    addresses = ["192.0.2.10-192.0.2.19", "192.0.2.20", "192.0.2.64/26"]
    ca        = file("bigip.crt")
  }
}`)
	c := mustLoad(t, filepath.Join(dir, "c.hcl"))
	serving := c.ServingBigIPs()
	if len(serving) != 1 {
		t.Fatalf("BIG-IPs with services: %v", serving)
	}
	s := serving[0].Services
	got := fmt.Sprintln(s.Addresses, s.Addresses[2].Size(), s.URLs, s.Members, s.DefaultClass)
	if want := "[192.0.2.10-192.0.2.19 192.0.2.20 192.0.2.64-192.0.2.127] 64 [https://10.90.0.6] pods true\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if s.CA != bigipCertificate(t) {
		t.Errorf("ca is not the certificate alone: %s", s.CA)
	}
	if !slices.Contains(c.Secrets(), "correct horse") {
		t.Error("the password is not among the secrets that output is cleared of")
	}
}
