package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/droverctl/drover/provision/host"
)

// chunkSize is how much of a snapshot is read with one command.
const chunkSize = 8 << 20

// Copy downloads the etcd snapshot t from a master to the local file "to", with mode 0600. An existing file is
// replaced only after the size and digest of the download have been verified.
func Copy(ctx context.Context, master host.Reader, t Taken, to string) (err error) {
	out, err := os.CreateTemp(filepath.Dir(to), ".drover-snapshot-*") // 0600
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			out.Close()
			os.Remove(out.Name())
		}
	}()
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(sum, out), NewReader(ctx, master, t)); err != nil {
		return err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != t.SHA256 {
		return fmt.Errorf("%s: the copy of %s has the digest %s, not %s", t.Host, t.Path, got, t.SHA256)
	}
	if err := out.Sync(); err != nil {
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	return os.Rename(out.Name(), to)
}

// NewReader returns a reader of the snapshot t on a master. It checks the size, and leaves the digest to the caller.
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

// readChunk reads up to chunkSize bytes of a file on the master, starting at the byte offset "at".
func readChunk(ctx context.Context, master host.Reader, path string, at int64) ([]byte, error) {
	res, err := master.Probe(ctx, host.Cmd{Argv: []string{
		"sh", "-c", `: drover-etcd-snapshot-read
tail -c "+$2" -- "$1" | head -c "$3"`, "drover-etcd-snapshot-read", path, strconv.FormatInt(at+1, 10), strconv.Itoa(chunkSize),
	}})
	if err == nil && res.Exit != 0 {
		err = fmt.Errorf("%s: reading %s: %w", master.Name(), path, res.Err())
	}
	return res.Stdout, err
}
