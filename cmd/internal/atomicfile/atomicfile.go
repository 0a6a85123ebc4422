package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"
)

// Write creates or replaces a file atomically, with exactly this mode. It follows symbolic links. A file that exists
// keeps its owner and group, in case root writes another user's file.
func Write(path string, content []byte, mode fs.FileMode) error {
	path, err := resolve(path)
	if err != nil {
		return err
	}
	f, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(mode))
	if err != nil {
		return err
	}
	defer f.Cleanup() //nolint:errcheck // nothing is left of it after a rename
	if err := keepOwner(f.File, path); err != nil {
		return err
	}
	if _, err := f.Write(content); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}

// keepOwner gives f the owner and group of the file at path, if that exists.
func keepOwner(f *os.File, path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	was := info.Sys().(*syscall.Stat_t)
	// The user's own file is written even if it cannot have its group: the user may not be a member.
	if err := f.Chown(int(was.Uid), int(was.Gid)); err != nil && int(was.Uid) != os.Geteuid() {
		return err
	}
	return nil
}

// maxLinks is Linux's limit of symbolic links in a path.
const maxLinks = 40

// resolve follows symbolic links, also to a file that does not exist yet.
func resolve(path string) (string, error) {
	for range maxLinks {
		to, err := os.Readlink(path)
		if errors.Is(err, syscall.EINVAL) || errors.Is(err, fs.ErrNotExist) { // not a link
			return path, nil
		}
		if err != nil {
			return "", err
		}
		if !filepath.IsAbs(to) { // relative to the link's real directory
			dir, err := filepath.EvalSymlinks(filepath.Dir(path))
			if err != nil {
				return "", err
			}
			to = filepath.Join(dir, to)
		}
		path = to
	}
	return "", fmt.Errorf("%s: too many links", path)
}
