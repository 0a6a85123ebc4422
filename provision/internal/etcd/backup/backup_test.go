package backup

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/crypto/nacl/secretbox"
	"golang.org/x/crypto/ssh"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func tempFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// operator returns a new key of age: its recipient, and the file of the private key.
func operator(t *testing.T) ([]age.Recipient, []string) {
	id := must(age.GenerateX25519Identity())
	return []age.Recipient{id.Recipient()}, []string{tempFile(t, []byte("# a comment\n"+id.String()+"\n"))}
}

func backupOf(keys *trust.Bundle, db []byte) Backup {
	taken := snapshot.Taken{Size: int64(len(db)), SHA256: fmt.Sprintf("%x", sha256.Sum256(db))}
	return Backup{NewManifest("lab", keys, taken, time.Unix(1e9, 0), "v1"), keys, bytes.NewReader(db)}
}

func write(t *testing.T, b Backup, to []age.Recipient) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.age")
	if err := b.Write(t.Context(), path, to); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestABackupIsReadAsItWasWritten(t *testing.T) {
	keys, db := must(trust.Generate(time.Now())), bytes.Repeat([]byte("etcd"), 50_000)
	to, identity := operator(t)
	path := write(t, backupOf(keys, db), to)
	if mode := must(os.Stat(path)).Mode(); mode != 0o600 {
		t.Errorf("mode %s", mode)
	}
	f := must(Open(path, identity))
	if m := f.Manifest; m.Cluster != "lab" || m.UID != keys.UID() || m.Taken.Unix() != 1e9 {
		t.Errorf("%+v", m)
	}
	for _, file := range append(trust.Files(), trust.Seal()) {
		if !bytes.Equal(f.Keys.Content(file.Path), keys.Content(file.Path)) {
			t.Errorf("%s differs", file.Path)
		}
	}
	for range 2 {
		r := must(f.Snapshot())
		if !bytes.Equal(must(io.ReadAll(r)), db) {
			t.Error("the snapshot differs")
		}
		r.Close()
	}
	if err := os.Rename(write(t, backupOf(keys, db[1:]), to), path); err != nil {
		t.Fatal(err)
	}
	r := must(f.Snapshot())
	defer r.Close()
	if _, err := io.ReadAll(r); err == nil {
		t.Error("the snapshot of a file that was replaced is handed out")
	}
}

func TestWhatOpenRefuses(t *testing.T) {
	to, identity := operator(t)
	_, stranger := operator(t)
	whole := must(os.ReadFile(write(t, backupOf(must(trust.Generate(time.Now())), make([]byte, 200_000)), to)))
	changed := slices.Clone(whole)
	changed[len(changed)/2]++
	for name, c := range map[string]struct {
		content  []byte
		identity []string
		want     string
	}{
		"another key":    {whole, stranger, "is not encrypted for the key in"},
		"no key":         {whole, nil, "--identity"},
		"a public key":   {whole, []string{tempFile(t, fmt.Append(nil, to[0]))}, "is no private key"},
		"a changed byte": {changed, identity, "is damaged"},
		"a missing end":  {whole[:len(whole)-1], identity, "is damaged"},
		"another file":   {[]byte("text\n"), identity, "cannot be decrypted"},
	} {
		if _, err := Open(tempFile(t, c.content), c.identity); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestASnapshotThatChangedLeavesTheOldFile(t *testing.T) {
	to, _ := operator(t)
	for _, read := range []string{"etc", "ETCD", "etcd and more"} {
		path, b := tempFile(t, []byte("old")), backupOf(must(trust.Generate(time.Now())), []byte("etcd"))
		b.Snapshot = strings.NewReader(read)
		err := b.Write(t.Context(), path, to)
		if left := must(os.ReadDir(filepath.Dir(path))); err == nil || len(left) != 1 || string(must(os.ReadFile(path))) != "old" {
			t.Errorf("%q: %v, and left are %v", read, err, left)
		}
	}
}

func TestSSHKeys(t *testing.T) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	to := must(agessh.NewEd25519Recipient(must(ssh.NewPublicKey(private.Public()))))
	path := write(t, backupOf(must(trust.Generate(time.Now())), []byte("etcd")), []age.Recipient{to})
	must(Open(path, []string{tempFile(t, pem.EncodeToMemory(must(ssh.MarshalPrivateKey(private, ""))))}))

	locked := []string{tempFile(t, pem.EncodeToMemory(must(ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte("word")))))}
	if _, err := Open(path, locked); err == nil || !strings.Contains(err.Error(), "has a passphrase") {
		t.Error(err)
	}
	asked := 0
	f := must(OpenWith(t.Context(), path, locked, func(string) ([]byte, error) { asked++; return []byte("word"), nil }))
	must(f.Snapshot()).Close()
	if asked != 1 {
		t.Errorf("asked %d times", asked)
	}
}

// change is one revision of etcd. Without a value it is a deletion.
type change struct {
	path  string
	value []byte
}

func database(t *testing.T, history ...change) []byte {
	path := filepath.Join(t.TempDir(), "db")
	db := must(bolt.Open(path, 0o600, &bolt.Options{NoSync: true}))
	defer db.Close()
	err := db.Update(func(tx *bolt.Tx) error {
		bucket := must(tx.CreateBucket([]byte("key")))
		for i, c := range history {
			revision := append(binary.BigEndian.AppendUint64(nil, uint64(i+1)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
			if c.value == nil {
				revision = append(revision, 't')
			}
			if err := bucket.Put(revision, must((&mvccpb.KeyValue{Key: []byte("/registry/" + c.path), Value: c.value}).Marshal())); err != nil {
				return err
			}
		}
		return must(tx.CreateBucket([]byte("members"))).Put([]byte("1f"), []byte(`{"id":31,"name":"m1"}`))
	})
	return must(os.ReadFile(must(path, err)))
}

func stored(kind string, object interface{ Marshal() ([]byte, error) }) []byte {
	return append([]byte("k8s\x00"), must((&runtime.Unknown{TypeMeta: runtime.TypeMeta{Kind: kind}, Raw: must(object.Marshal())}).Marshal())...)
}

func TestInspect(t *testing.T) {
	keys := must(trust.Generate(time.Now()))
	secret := func(of *trust.Bundle, name string) []byte {
		var nonce [24]byte
		key := must(parseSecretKeys(of.Content(pki.EncryptionFile().Path)))["key1"]
		return secretbox.Seal(append([]byte("k8s:enc:secretbox:v1:"+name+":"), nonce[:]...), []byte("a:b"), &nonce, key)
	}
	pod := func(node string) []byte {
		return stored("Pod", &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "web", UID: "u"}, Spec: corev1.PodSpec{NodeName: node}})
	}
	db := database(t,
		change{"pods/a/web", pod("")}, change{"pods/a/gone", pod("n1")}, change{"pods/a/web", pod("n1")},
		change{"minions/n1", []byte(`{"kind":"Node","metadata":{"name":"n1"},"status":{"nodeInfo":{"kubeletVersion":"v1.37.2"}}}`)},
		change{"configmaps/a/b", stored("ConfigMap", &corev1.ConfigMap{})}, change{"example.com/things/a", []byte(`{"kind":"Thing"}`)},
		change{"secrets/a/good", secret(keys, "key1")}, change{"secrets/a/plain", stored("Secret", &corev1.Secret{})},
		change{"secrets/a/other-name", secret(keys, "key2")}, change{"secrets/a/other-key", secret(must(trust.Generate(time.Now())), "key1")},
		change{"pods/a/gone", nil},
	)
	want := Contents{
		Revision: 11, Masters: []string{"m1"}, Nodes: []string{"n1"}, Kubelets: map[string]int{"v1.37.2": 1},
		Kinds: map[string]int{"Pod": 1, "Node": 1, "ConfigMap": 1, "Thing": 1, "Secret": 4}, Pods: []Pod{{"a", "web", "u", "n1"}},
		SecretKeys: map[string]int{"": 1, "key1": 2, "key2": 1},
	}
	if diff := cmp.Diff(want, must(Inspect(tempFile(t, db)))); diff != "" {
		t.Error(diff)
	}

	to, identity := operator(t)
	f, scratch := must(Open(write(t, backupOf(keys, db), to), identity)), t.TempDir()
	t.Setenv("TMPDIR", scratch)
	want.Unreadable = []string{"a/other-key", "a/other-name"}
	if diff := cmp.Diff(want, must(f.Inspect(t.Context()))); diff != "" {
		t.Error(diff)
	}
	if left := must(os.ReadDir(scratch)); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
