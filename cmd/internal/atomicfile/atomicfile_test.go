package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
)

func TestWriteKeepsLinkOwnerAndGroup(t *testing.T) {
	keepsLinkOwnerAndGroup(t, os.Geteuid(), os.Getegid())
	t.Run("root's file, shared with a team", func(t *testing.T) {
		tiertest.Root(t)
		keepsLinkOwnerAndGroup(t, 0, 4711)
	})
}

func keepsLinkOwnerAndGroup(t *testing.T, uid, gid int) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chown(file, uid, gid), os.Symlink("file", link)); err != nil {
		t.Fatal(err)
	}
	if err := Write(link, []byte("new"), 0o660); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(file)
	if err != nil || string(content) != "new" {
		t.Fatalf("the file has %q (%v)", content, err)
	}
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if is := info.Sys().(*syscall.Stat_t); info.Mode() != 0o660 || int(is.Uid) != uid || int(is.Gid) != gid {
		t.Errorf("the file is %v %d:%d, want -rw-rw---- %d:%d", info.Mode(), is.Uid, is.Gid, uid, gid)
	}
}
