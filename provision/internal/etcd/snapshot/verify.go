package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// verify checks the file that etcd has sent, which was at the revision least before, and describes it.
func verify(ctx context.Context, file string, least int64) (Taken, error) {
	sum, err := digestOf(ctx, file)
	switch {
	case err != nil:
		return Taken{}, err
	case sum.size%512 != sha256.Size: // whole pages, and the digest
		return Taken{}, fmt.Errorf("what etcd sent is no whole snapshot: %d bytes", sum.size)
	case !sum.intact:
		return Taken{}, errors.New("what etcd sent is not what its digest says")
	}
	t, err := status(ctx, file)
	switch {
	case err != nil:
		return Taken{}, fmt.Errorf("what etcd sent cannot be read: %w", err)
	case t.Revision < least && least > 1: // an etcd that nothing was written to is at 1, and its snapshot at 0
		return Taken{}, fmt.Errorf("the snapshot is of revision %d, and etcd was at %d before", t.Revision, least)
	}
	t.Size, t.SHA256 = sum.size, sum.sha256
	return t, nil
}

// verifyCopy checks the copy of a snapshot by its own digest, and that of a backup against the original.
func verifyCopy(ctx context.Context, copied, original string) error {
	if strings.HasSuffix(original, BackupSuffix) {
		same, err := equal(ctx, copied, original)
		if err == nil && !same {
			err = errors.New("the copy differs from the backup")
		}
		return err
	}
	sum, err := digestOf(ctx, copied)
	if err == nil && !sum.intact {
		err = errors.New("the copy is not what its digest says")
	}
	return err
}

// equal reports whether two files have the same content.
func equal(ctx context.Context, a, b string) (bool, error) {
	ofA, err := digestOf(ctx, a)
	if err != nil {
		return false, err
	}
	ofB, err := digestOf(ctx, b)
	return err == nil && ofA == ofB, err
}

// digest sums up a file.
type digest struct {
	size   int64
	sha256 string // of all its bytes
	intact bool   // its last 32 bytes are a digest of the others, as in a snapshot
}

func digestOf(ctx context.Context, file string) (digest, error) {
	in, err := os.Open(file)
	if err != nil {
		return digest{}, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return digest{}, err
	}
	sum := sha256.New()
	if _, err := io.CopyN(sum, until(ctx, in), max(0, info.Size()-sha256.Size)); err != nil {
		return digest{}, err
	}
	end, err := io.ReadAll(in)
	if err != nil {
		return digest{}, err
	}
	intact := bytes.Equal(end, sum.Sum(nil))
	sum.Write(end)
	return digest{info.Size(), hex.EncodeToString(sum.Sum(nil)), intact}, nil
}

// revisionSize is the length of a key in etcd's history: a revision, "_" and a counter. A deletion has one byte more.
const revisionSize = 8 + 1 + 8

// status checks the structure of a database, and returns what `etcdutl snapshot status` does.
func status(ctx context.Context, file string) (t Taken, err error) {
	db, err := bolt.Open(file, 0o400, &bolt.Options{ReadOnly: true, Timeout: 10 * time.Second})
	if err != nil {
		return t, err
	}
	defer db.Close()
	hash, keys := crc32.New(crc32.MakeTable(crc32.Castagnoli)), map[string]bool{}
	readChange := func(revision, value []byte) error {
		var kv mvccpb.KeyValue
		if len(revision) < revisionSize || kv.Unmarshal(value) != nil {
			return fmt.Errorf("the change %x is damaged", revision)
		}
		t.Revision = int64(binary.BigEndian.Uint64(revision))
		if keys[string(kv.Key)] = true; len(revision) > revisionSize {
			delete(keys, string(kv.Key))
		}
		return context.Cause(ctx)
	}
	err = db.View(func(tx *bolt.Tx) (err error) {
		for problem := range tx.Check() {
			err = cmp.Or(err, problem)
		}
		if err != nil {
			return err
		}
		if meta := tx.Bucket([]byte("meta")); meta != nil {
			t.Version = string(meta.Get([]byte("storageVersion")))
		}
		return tx.ForEach(func(name []byte, bucket *bolt.Bucket) error {
			if bucket == nil {
				return fmt.Errorf("%q is no bucket", name)
			}
			hash.Write(name)
			return bucket.ForEach(func(key, value []byte) error {
				hash.Write(key)
				hash.Write(value)
				if string(name) != "key" {
					return nil
				}
				return readChange(key, value)
			})
		})
	})
	t.Hash, t.Keys = hash.Sum32(), len(keys)
	return t, err
}
