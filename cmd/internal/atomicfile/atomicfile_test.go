package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestWriteKeepsLinkOwnerAndGroup(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		gid = 4711 // root's own file, shared with a team
	}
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
