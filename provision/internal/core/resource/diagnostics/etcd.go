package diagnostics

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

// EtcdCause says why an etcd member cannot start with the data that it has. It is empty if no such cause is known.
type EtcdCause string

// The causes. The text follows "etcd cannot start: ".
const (
	EtcdBehind  EtcdCause = "its log lacks writes that it has acknowledged, as after a revert of the machine to a snapshot"
	EtcdRemoved EtcdCause = "it was removed from etcd's members"
	EtcdDiffers EtcdCause = "its data differ from those of another member"
	EtcdDamaged EtcdCause = "its data are damaged"
	EtcdMissing EtcdCause = "it has no data in " + manifests.EtcdDataDir + " (if they are on a disk that is not mounted, mount it and do nothing else)"
)

// DataLost reports whether the member cannot help to form a quorum again. One that is behind can: only the leader that
// remembers its acknowledgements stops it.
func (c EtcdCause) DataLost() bool { return c == EtcdDamaged || c == EtcdMissing }

// RejoinFix is what to do about a master whose etcd cannot start, while the others agree and have a quorum.
func RejoinFix(master string) string {
	return fmt.Sprintf("`drover reset %s`, then `drover node replace %[1]s`: it gets the data of the other members", master)
}

// Etcd reads in a master's journal why its etcd has stopped. Only the last two starts count: the last may not have
// failed yet. It takes one SSH round trip. A journal that cannot be read shows no cause.
func Etcd(ctx context.Context, master host.Reader) EtcdCause {
	_, cause := UnitAndCause(ctx, master, manifests.EtcdUnit)
	return cause
}

// etcdCause looks for the messages of etcd 3.6, its raft and its bbolt. The cure deletes the member's data, so a message
// that a full or failing disk, or a wrong setting, may have caused proves nothing.
func etcdCause(lines []string) EtcdCause {
	fatal := slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return !errorLine.MatchString(l) })
	has := func(lines []string, words ...string) bool {
		text := strings.Join(lines, "\n")
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, w) })
	}
	switch {
	case has(fatal, "no space left on device", "read-only file system", "permission denied", "input/output error"):
		return ""
	case has(fatal, "found data inconsistency with peers"):
		return EtcdDiffers
	case has(fatal, "is out of range [lastIndex("):
		return EtcdBehind
	case has(lines, "the member has been permanently removed"): // a warning
		return EtcdRemoved
	case has(fatal, "crc mismatch", "failed to read WAL", "wal: file not found", "wal: max entry size", "failed to recover v3 backend",
		"failed to find database snapshot file", "of the backend is missing", "invalid database", "checksum error", "file size too small",
		"invalid freelist page", "freepages: failed", "assertion failed: Page expected"):
		return EtcdDamaged
	}
	return ""
}
