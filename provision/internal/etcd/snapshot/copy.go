package snapshot

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"path/filepath"
	"strconv"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/provision/host"
)

// chunkSize is how much of a snapshot is read with one command.
const chunkSize = 8 << 20

// Copy downloads the etcd snapshot t from a master to the local file "to", with mode 0600. An existing file is
// replaced only after the size and digest of the download have been verified.
func Copy(ctx context.Context, master host.Reader, t Taken, to string) error {
	out, err := renameio.NewPendingFile(to, renameio.WithTempDir(filepath.Dir(to)), renameio.WithPermissions(0o600))
	if err != nil {
		return err
	}
	defer out.Cleanup()
	if _, err := io.Copy(out, Verified(ctx, NewReader(ctx, master, t), t)); err != nil {
		return fmt.Errorf("copying %s:%s: %w", t.Host, t.Path, err)
	}
	return out.CloseAtomicallyReplace()
}

// Verified returns a reader of a snapshot that ends with io.EOF only if the bytes were those that want describes.
func Verified(ctx context.Context, r io.Reader, want Taken) io.Reader {
	return &verifier{cause: func() error { return context.Cause(ctx) }, from: r, want: want.SHA256, sum: sha256.New()}
}

type verifier struct {
	cause func() error // of stopping early
	from  io.Reader
	want  string
	sum   hash.Hash
}

func (v *verifier) Read(p []byte) (int, error) {
	if err := v.cause(); err != nil {
		return 0, err
	}
	n, err := v.from.Read(p)
	v.sum.Write(p[:n])
	if err == io.EOF {
		if got := hex.EncodeToString(v.sum.Sum(nil)); got != v.want {
			err = fmt.Errorf("the snapshot has the digest %s, and had %s when it was taken", got, v.want)
		}
	}
	return n, err
}

// NewReader returns a reader of the snapshot t on a master. It checks the size, and leaves the digest to Verified.
func NewReader(ctx context.Context, master host.Reader, t Taken) io.Reader {
	var at int64
	return &chunks{next: func() ([]byte, error) {
		if at == t.Size {
			return nil, io.EOF
		}
		part, err := readChunk(ctx, master, t.Path, at)
		if err != nil {
			return nil, err
		}
		if at += int64(len(part)); len(part) == 0 || at > t.Size {
			return nil, fmt.Errorf("%s: %s is not the %d bytes any more that were verified", t.Host, t.Path, t.Size)
		}
		return part, nil
	}}
}

// chunks reads what next returns, one chunk after the other.
type chunks struct {
	next func() ([]byte, error)
	rest []byte
}

func (c *chunks) Read(p []byte) (n int, err error) {
	if len(c.rest) == 0 {
		c.rest, err = c.next()
	}
	n = copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, err
}

//go:embed read.sh
var readScript host.Code

// readChunk reads up to chunkSize bytes of a file on the master, starting at the byte offset "at".
func readChunk(ctx context.Context, master host.Reader, path string, at int64) ([]byte, error) {
	res, err := master.Probe(ctx, host.Shell("drover-etcd-snapshot-read", readScript, path, strconv.FormatInt(at+1, 10), strconv.Itoa(chunkSize)))
	if err == nil && res.Exit != 0 {
		err = fmt.Errorf("%s: reading %s: %w", master.Name(), path, res.Err())
	}
	return res.Stdout, err
}
