package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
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
	for at := int64(0); at < t.Size; {
		part, err := readChunk(ctx, master, t.Path, at)
		if err != nil {
			return err
		}
		if len(part) == 0 || at+int64(len(part)) > t.Size {
			return fmt.Errorf("%s: %s is not the %d bytes any more that were verified", t.Host, t.Path, t.Size)
		}
		sum.Write(part)
		if _, err := out.Write(part); err != nil {
			return err
		}
		at += int64(len(part))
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
