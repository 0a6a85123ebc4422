package simtest

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// A backup needs a cluster, and one master whose etcd works.
func TestBackup(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	f := fleettest.New(t, drover, fleettest.Config{Masters: 3, Nodes: 1})
	to := filepath.Join(t.TempDir(), "backup.tar.age")
	args := []string{"backup", "--out", to, "--recipient", key.Recipient().String()}
	if out, code := invoke(f, args...); code != 1 || !strings.Contains(out, "there is no cluster") {
		t.Errorf("without a cluster: exit %d\n%s", code, out)
	}
	apply(t, f)
	f.StopEtcd("kube-master-1")
	if out, code := invoke(f, args...); code != 0 || !strings.Contains(out, " on kube-master-2\n") {
		t.Fatalf("exit %d\n%s", code, out)
	}
	encrypted, err := os.ReadFile(to)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := age.Decrypt(bytes.NewReader(encrypted), key)
	if err != nil {
		t.Fatal(err)
	}
	entries, archive := map[string][]byte{}, tar.NewReader(plain)
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		if err == nil {
			entries[h.Name], err = io.ReadAll(archive)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if string(entries["etcd.db"]) != "a snapshot by kube-master-2" || !bytes.Contains(entries["keys/etc/kubernetes/pki/ca.key"], []byte("PRIVATE KEY")) {
		t.Errorf("the snapshot or the CA's key is not among its %d entries", len(entries))
	}
}

// A forged backup can have the name of the cluster, but not its CA.
func TestBackupOfAnotherCA(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	file, identity := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "key")
	if err != nil || os.WriteFile(identity, []byte(key.String()), 0o600) != nil {
		t.Fatal("no key: ", err)
	}
	ours, theirs := settled(t, fleettest.Config{Masters: 1, Nodes: 1}), fleettest.New(t, drover, fleettest.Config{Masters: 1})
	apply(t, theirs)
	says(t, said(t, theirs, 0, "backup", "--out", file, "--recipient", key.Recipient().String()), `write ca_fingerprint = "sha256:`)
	says(t, said(t, ours, 1, "backup", "verify", file, "--identity", identity), "may be forged: its CA is not trusted by kube-master-1, kube-node-1")
	rewrite(t, ours, "  masters ", "  ca_fingerprint = \""+strings.Repeat("0", 64)+"\"\n  masters ")
	says(t, said(t, ours, 0, "plan"), "ca_fingerprint is not that of the cluster's CA")
}
