package labtest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
)

// operatorKey returns a new public key, and the file of its private key.
func operatorKey(t *testing.T) (recipient, identity string) {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return key.Recipient().String(), privateFile(t, []byte(key.String()))
}

func privateFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// verifyBackup verifies a backup without an inventory, and compares it with the cluster. It returns the objects by kind.
func (c *cluster) verifyBackup(t *testing.T, file, identity string) map[string]int {
	t.Helper()
	var b struct {
		Cluster, UID string
		Snapshot     struct{ Host, Path, SHA256 string }
		Contents     struct {
			Masters, Nodes []string
			Kinds          map[string]int
		}
	}
	r := drover(t, "", "backup", "verify", file, "--identity", identity, "-o", "json")
	if err := json.Unmarshal([]byte(r.Stdout), &b); err != nil || r.Code != 0 {
		t.Fatalf("%v: %s", err, r)
	}
	if b.Cluster != c.Name || !slices.Equal(b.Contents.Masters, c.shape.masters()) || !slices.Equal(b.Contents.Nodes, c.shape.hosts()) || b.Contents.Kinds["Pod"] == 0 {
		t.Error(r)
	}
	c.ssh(t, b.Snapshot.Host, fmt.Sprintf("echo '%s  %s' | sha256sum -c", b.Snapshot.SHA256, b.Snapshot.Path))
	return b.Contents.Kinds
}

// A backup has the cluster's data and the keys to it, for the operator alone.
func TestBackup(t *testing.T) {
	c := shared(t)
	c.kubectl(t, "create", "secret", "generic", "backed-up", "--from-literal=a=b")
	defer c.kubectl(t, "delete", "secret", "backed-up")
	recipient, identity := operatorKey(t)
	dir := t.TempDir()
	r := c.drover(t, "backup", "--out", dir, "--recipients-file", privateFile(t, []byte(recipient+"\n")))
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	if r.Code != 0 || len(files) != 1 || !strings.Contains(r.Stdout, files[0]) {
		t.Fatalf("%v: %s", files, r)
	}
	secrets := len(strings.Fields(c.kubectl(t, "get", "secrets", "-A", "-o", "name")))
	if kinds := c.verifyBackup(t, files[0], identity); kinds["Secret"] != secrets {
		t.Errorf("the cluster has %d Secrets, and the backup %v", secrets, kinds)
	}
	r = c.drover(t, "backup", "verify", files[0], "--identity", identity)
	if t.Log(r.Stdout); !strings.Contains(r.Stdout, fmt.Sprintf("%d of %[1]d can be read", secrets)) || !strings.Contains(r.Stdout, "its CA is trusted by") {
		t.Error(r)
	}
	if r := drover(t, "", "backup", "verify", files[0], "--identity", identity); r.Code != 0 || !strings.Contains(r.Stdout, "NOT CHECKED") {
		t.Errorf("without an inventory: %s", r)
	}
	ca := c.ssh(t, "kube-master-1", "openssl x509 -in /etc/kubernetes/pki/ca.crt -noout -fingerprint -sha256 | cut -d= -f2")
	for fingerprint, code := range map[string]int{ca: 0, strings.Repeat("0", 64): 1} {
		if r := drover(t, "", "backup", "verify", files[0], "--identity", identity, "--ca-fingerprint", fingerprint); r.Code != code {
			t.Errorf("with %s: %s", fingerprint, r)
		}
	}

	_, stranger := operatorKey(t)
	if r := c.drover(t, "backup", "verify", files[0], "--identity", stranger); r.Code != 1 || !strings.Contains(r.Stderr, "is not encrypted for") {
		t.Errorf("another key: %s", r)
	}
	content, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)/2]++
	if r := c.drover(t, "backup", "verify", privateFile(t, content), "--identity", identity); r.Code != 1 || !strings.Contains(r.Stderr, "is damaged") {
		t.Errorf("a changed byte: %s", r)
	}
}
