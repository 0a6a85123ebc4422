package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/droverctl/drover/provision/internal/pki"
)

// Contents is what a snapshot of etcd holds at its revision. Lists are sorted.
type Contents struct {
	Revision int64          `json:"revision"`
	Masters  []string       `json:"masters"` // the members of etcd
	Nodes    []string       `json:"nodes"`
	Kubelets map[string]int `json:"kubelets"` // Nodes, by the version of their kubelet
	Kinds    map[string]int `json:"kinds"`    // objects, by kind
	Pods     []Pod          `json:"-"`
	// Webhooks are the configurations of admission webhooks.
	Webhooks []unstructured.Unstructured `json:"-"`
	// SecretKeys counts the Secrets by the name of the key that encrypts them; "" counts those that none does.
	SecretKeys map[string]int `json:"secret_keys"`
	// Unreadable has the Secrets, as namespace/name, that no key of the backup decrypts. Only File.Inspect sets it.
	Unreadable []string `json:"unreadable_secrets,omitempty"`
}

// Pod is a pod in a snapshot. Node is empty if it was not scheduled.
type Pod struct{ Namespace, Name, UID, Node string }

// Inspect checks the structure of the database in a snapshot file, and reads every object in it. The file's digest must
// have been verified.
func Inspect(snapshotPath string) (Contents, error) {
	return inspect(context.Background(), snapshotPath, nil)
}

// Inspect is the function Inspect for the backup's snapshot, and also decrypts every Secret with the backup's keys. It
// needs room for the snapshot in a private directory below $TMPDIR, or /var/tmp, which it removes.
func (f *File) Inspect(ctx context.Context) (Contents, error) {
	var c Contents
	err := f.unpacked(ctx, func(path string, keys secretKeys) (err error) {
		c, err = inspect(ctx, path, keys)
		return err
	})
	return c, err
}

// unpacked calls read with the file of the snapshot and the keys of the Secrets, and then removes the file.
func (f *File) unpacked(ctx context.Context, read func(path string, keys secretKeys) error) error {
	keys, err := parseSecretKeys(f.Keys.Content(pki.EncryptionFile().Path))
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "drover-backup-") // /tmp is often memory
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, snapshotEntry)
	if err := f.extract(ctx, path); err != nil {
		return fmt.Errorf("restoring %d bytes in %s (TMPDIR names another place): %w", f.Manifest.Snapshot.Size, filepath.Dir(dir), err)
	}
	return read(path, keys)
}

func (f *File) extract(ctx context.Context, path string) error {
	in, err := f.snapshot(ctx)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return cmp.Or(err, out.Close())
}

// view checks the structure of the database in a snapshot file, and calls read.
func view(path string, read func(*bolt.Tx) error) error {
	db, err := bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true, Timeout: 10 * time.Second})
	if err != nil {
		return fmt.Errorf("opening the snapshot of etcd: %w", err)
	}
	defer db.Close()
	err = db.View(func(tx *bolt.Tx) (err error) {
		for problem := range tx.Check() {
			err = cmp.Or(err, problem)
		}
		if err != nil {
			return err
		}
		return read(tx)
	})
	if err != nil {
		return fmt.Errorf("reading the snapshot of etcd: %w", err)
	}
	return nil
}

// inspect tries the keys on the Secrets, unless they are nil.
func inspect(ctx context.Context, path string, keys secretKeys) (Contents, error) {
	c := Contents{Kubelets: map[string]int{}, Kinds: map[string]int{}, SecretKeys: map[string]int{}}
	err := view(path, func(tx *bolt.Tx) (err error) {
		c.Revision, err = eachObject(ctx, tx, func(path string, value []byte) error { return c.add(path, value, keys) })
		return errors.Join(c.readMembers(tx), err)
	})
	if err != nil {
		return Contents{}, err
	}
	slices.Sort(c.Masters)
	slices.Sort(c.Nodes)
	slices.Sort(c.Unreadable)
	slices.SortFunc(c.Pods, func(a, b Pod) int { return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name)) })
	return c, nil
}

func (c *Contents) readMembers(tx *bolt.Tx) error {
	members := tx.Bucket([]byte("members"))
	if members == nil {
		return errors.New("it has no list of members")
	}
	return members.ForEach(func(id, value []byte) error {
		var member struct{ Name string }
		err := json.Unmarshal(value, &member)
		c.Masters = append(c.Masters, cmp.Or(member.Name, string(id))) // one that never started has no name
		return err
	})
}

// revisionSize is the length of a key in etcd's history: a revision, "_" and a counter. A deletion has one byte more.
const revisionSize = 8 + 1 + 8

// eachObject goes through etcd's history from the newest change to the oldest, and visits the last state of each key
// below /registry. It returns the newest revision.
func eachObject(ctx context.Context, tx *bolt.Tx, visit func(path string, value []byte) error) (newest int64, _ error) {
	history := tx.Bucket([]byte("key"))
	if history == nil {
		return 0, errors.New("it has no keys")
	}
	seen := map[string]bool{}
	cursor := history.Cursor()
	for revision, value := cursor.Last(); revision != nil; revision, value = cursor.Prev() {
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		var kv mvccpb.KeyValue
		if len(revision) < revisionSize || kv.Unmarshal(value) != nil {
			return 0, fmt.Errorf("the change %x cannot be read", revision)
		}
		newest = max(newest, int64(binary.BigEndian.Uint64(revision)))
		key := string(kv.Key)
		if path, isObject := strings.CutPrefix(key, "/registry/"); isObject && !seen[key] && len(revision) == revisionSize {
			if err := visit(path, kv.Value); err != nil {
				return 0, fmt.Errorf("%q: %w", key, err)
			}
		}
		seen[key] = true
	}
	return newest, nil
}

// add counts the object that the API server has stored at a path below /registry.
func (c *Contents) add(path string, value []byte, keys secretKeys) error {
	resource, name, _ := strings.Cut(path, "/")
	switch resource {
	case "secrets":
		c.Kinds["Secret"]++
		c.SecretKeys[keyName(value)]++
		if _, ok := keys.open(value); keys != nil && !ok {
			c.Unreadable = append(c.Unreadable, name)
		}
	case "pods":
		var pod corev1.Pod
		if err := decode(value, &pod); err != nil {
			return err
		}
		c.Kinds["Pod"]++
		c.Pods = append(c.Pods, Pod{pod.Namespace, pod.Name, string(pod.UID), pod.Spec.NodeName})
	case "minions":
		var node corev1.Node
		if err := decode(value, &node); err != nil {
			return err
		}
		c.Kinds["Node"]++
		c.Nodes = append(c.Nodes, node.Name)
		c.Kubelets[node.Status.NodeInfo.KubeletVersion]++
	case mutatingWebhooks, validatingWebhooks:
		obj, err := Decode(value)
		if err != nil {
			return err
		}
		c.Kinds[obj.GetKind()]++
		c.Webhooks = append(c.Webhooks, *obj)
	case "masterleases", "peerserverleases", "ranges": // the API servers' own records
	default:
		object, _ := envelope(value) // an encoding that is not known here is no damage
		c.Kinds[cmp.Or(object.Kind, resource)]++
	}
	return nil
}

// envelope returns the kind and the encoding of an object that is stored as protobuf or as JSON.
func envelope(value []byte) (object runtime.Unknown, err error) {
	if message, ok := bytes.CutPrefix(value, []byte("k8s\x00")); ok {
		err = object.Unmarshal(message)
		return object, err
	}
	object.Raw, object.ContentType = value, runtime.ContentTypeJSON
	err = json.Unmarshal(value, &object.TypeMeta)
	return object, err
}

func decode(value []byte, into interface{ Unmarshal([]byte) error }) error {
	object, err := envelope(value)
	switch {
	case err != nil:
		return err
	case object.ContentType == runtime.ContentTypeJSON:
		return json.Unmarshal(object.Raw, into)
	}
	return into.Unmarshal(object.Raw)
}
