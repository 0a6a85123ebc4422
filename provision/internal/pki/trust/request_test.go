package trust

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/pki"
)

// A master lets drover look at its cluster, and says nothing that is secret.
func TestALookTakesNoKey(t *testing.T) {
	tiertest.Program(t, "openssl")
	now := time.Now()
	held, err := Generate(now)
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	for _, f := range append(Files(), Seal()) {
		path := filepath.Join(root, f.Path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		content := bytes.TrimSuffix(held.Content(f.Path), []byte("\n")) // as some editors leave a file
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	request, err := NewRequest(now)
	if err != nil {
		t.Fatal(err)
	}
	master := func(script string) []byte {
		// The files are elsewhere, and named as they are on a master.
		const top = "/etc/kubernetes"
		out, err := exec.Command("sh", "-c", strings.ReplaceAll(script, top, root+top)).Output()
		if err != nil {
			t.Fatal(err)
		}
		return bytes.ReplaceAll(out, []byte(marker+root+top), []byte(marker+top))
	}
	said := master(string(request.Script()))
	if bytes.Contains(said, []byte("PRIVATE")) {
		t.Error("a key has left the master")
	}
	for _, f := range Files() {
		if content := held.Content(f.Path); f.Mode == 0o600 && bytes.Contains(said, content[:len(content)/2]) {
			t.Errorf("%s has left the master", f.Path)
		}
	}
	if all, err := Parse(master(string(Script()))); err != nil || !all.HasKeys() || all.UID() != held.UID() {
		t.Errorf("the script that does read the keys: %v", err)
	}
	b, err := request.Parse(said)
	if err != nil {
		t.Fatal(err)
	}
	if b.HasKeys() || b.UID() != held.UID() {
		t.Errorf("with keys: %t, of %s, not %s", b.HasKeys(), b.UID(), held.UID())
	}
	for _, f := range append(Files(), Seal()) {
		if b.Digest(f.Path) != held.Digest(f.Path) {
			t.Errorf("%s has another digest", f.Path)
		}
	}
	for _, ca := range []pki.CAName{pki.ClusterCA, pki.EtcdCA} {
		cert, key, err := b.Access(ca, now)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AddCert(held.Authority(ca).Cert)
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
			t.Errorf("%s: %v", ca, err)
		}
	}
	if _, _, err := b.Access(pki.FrontProxyCA, now); err == nil {
		t.Error("there is a way in by an authority that signed nothing")
	}
	for _, without := range []string{"openssl", "base64"} {
		_, err := request.Parse(master(strings.ReplaceAll(string(request.Script()), "| "+without, "| no-such-program 2>/dev/null ")))
		if err == nil || !strings.Contains(err.Error(), "nothing was signed with") {
			t.Errorf("without %s: %v", without, err)
		}
	}
}
