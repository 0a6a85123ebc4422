package hosttest

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// scripted handles a command by running its script with the real local sh instead of simulating it. The fake
// host's directory named in c.Argv[2] is first copied to the local disk, and is copied back afterwards.
func scripted(s *State, c Call) host.Result {
	if c.Script == "" || len(c.Argv) < 3 {
		return refused(c)
	}
	res, err := s.run(c)
	if err != nil {
		return fail(74, "hosttest: %v", err)
	}
	return res
}

// run runs c.Script on a temporary copy of the simulated directory c.Argv[2], and stores the result in s. In the
// output, the path of the copy is replaced by the simulated one.
func (s *State) run(c Call) (host.Result, error) {
	dir := c.Argv[2]
	base, err := os.MkdirTemp(memory(), "drover-hosttest-")
	if err != nil {
		return host.Result{}, err
	}
	defer os.RemoveAll(base)
	top := filepath.Join(base, "machine")
	copied := filepath.Join(top, filepath.Base(dir))
	for _, name := range s.Below(dir) {
		at := copied + strings.TrimPrefix(name, dir)
		if f := s.Files[name]; f.Kind == Directory {
			err = os.MkdirAll(at, 0o700)
		} else {
			err = errors.Join(os.MkdirAll(filepath.Dir(at), 0o700), os.WriteFile(at, []byte(f.Content), f.Mode))
		}
		if err != nil {
			return host.Result{}, err
		}
	}
	argv := append([]string{"-c", c.Script}, c.Argv...)
	argv[4] = copied // replaces c.Argv[2]
	cmd := exec.Command("sh", argv...)
	cmd.Stdin = bytes.NewReader(c.Stdin)
	res, err := Exec(cmd)
	if err != nil {
		return host.Result{}, err
	}
	back := func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(copied), []byte(dir)) }
	return host.Result{Stdout: back(res.Stdout), Stderr: back(res.Stderr), Exit: res.Exit}, s.take(copied, dir)
}

// take replaces the simulated directory dir with the content of the local directory from.
func (s *State) take(from, dir string) error {
	was := map[string]File{}
	for _, name := range s.Below(dir) {
		was[name] = s.Files[name]
		delete(s.Files, name)
	}
	return filepath.WalkDir(from, func(at string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) && at == from {
			return nil
		}
		if err != nil {
			return err
		}
		name := dir + strings.TrimPrefix(at, from)
		info, err := d.Info()
		if err != nil {
			return err
		}
		now := File{Kind: Directory, Mode: info.Mode().Perm(), Owner: "root:root"}
		if !d.IsDir() {
			text, err := os.ReadFile(at)
			if err != nil {
				return err
			}
			now.Kind, now.Content = Regular, string(text)
		}
		if err := s.MakeDirs(filepath.Dir(dir)); err != nil {
			return err
		}
		now.Mtime = was[name].Mtime
		if now != was[name] { // only a changed file gets a new modification time
			now.Mtime = s.Now
		}
		s.Files[name] = now
		return nil
	})
}

// memory returns a tmpfs directory, or "" for the default temporary directory.
func memory() string {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		return "/dev/shm"
	}
	return ""
}
