package debian

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Suite is a Debian release.
type Suite string

// The releases of a lab's root file systems.
const (
	Bookworm Suite = "bookworm" // 12
	Trixie   Suite = "trixie"   // 13
)

// fallbackMirror serves the suite when this machine's own apt sources do not.
const fallbackMirror = "http://deb.debian.org/debian"

// fallback returns the apt source line to use when this machine's own sources lack the suite. It names the
// keyring explicitly, because apt on Ubuntu does not trust Debian's keys by default.
func fallback(suite Suite) string {
	return "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] " + fallbackMirror + " " + string(suite) + " main"
}

// Options say what goes into a root file system.
type Options struct {
	Suite Suite
	// Packages are installed besides those apt calls essential.
	Packages []string
	// Hooks are shell commands run at the end, with the root directory as $1.
	Hooks []string
	// Log receives mmdebstrap's own messages; nil discards them.
	Log io.Writer
}

// Bootstrap creates a Debian root file system at target with mmdebstrap: a tarball if target ends in .tar,
// otherwise a directory. The target must not exist, and is removed if mmdebstrap fails. Temporary files go into the
// parent directory of target.
func Bootstrap(ctx context.Context, target string, o Options) error {
	if o.Suite == "" {
		return fmt.Errorf("debian root %s: no suite is given", target)
	}
	if _, err := os.Lstat(target); err == nil {
		return fmt.Errorf("debian root %s: exists already", target)
	}
	args := []string{
		"--mode=root", "--variant=minbase",
		"--include=" + strings.Join(o.Packages, ","),
		// A lab's root is thrown away and rebuilt: documentation and
		// translations only cost time and page cache.
		"--dpkgopt=path-exclude=/usr/share/man/*",
		"--dpkgopt=path-exclude=/usr/share/doc/*",
		"--dpkgopt=path-exclude=/usr/share/locale/*",
	}
	for _, h := range o.Hooks {
		args = append(args, "--customize-hook="+h)
	}
	sources, err := aptSources("/etc/apt", o.Suite)
	if err != nil {
		return err
	}
	args = append(append(args, string(o.Suite), target), sources...)

	var tail bytes.Buffer
	cmd := exec.CommandContext(ctx, "mmdebstrap", args...)
	// A killed mmdebstrap leaves mounts and scratch directories. A private mount namespace removes
	// the mounts; the caller removes the directories.
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	cmd.Env = append(os.Environ(), "TMPDIR="+filepath.Dir(target))
	cmd.Stderr = &tail
	if o.Log != nil {
		cmd.Stderr = io.MultiWriter(&tail, o.Log)
	}
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx) // instead of "signal: killed"
		}
		return errors.Join(
			fmt.Errorf("mmdebstrap %s: %w\n%s", filepath.Base(target), err, lastLines(tail.String(), 15)),
			os.RemoveAll(target))
	}
	return nil
}

// aptSources returns the source files in apt's configuration directory dir that mention the suite, as
// arguments for mmdebstrap, or the fallback if there are none. Other sources would add unwanted packages.
func aptSources(dir string, suite Suite) ([]string, error) {
	candidates := []string{filepath.Join(dir, "sources.list")}
	for _, pattern := range []string{"*.list", "*.sources"} {
		found, err := filepath.Glob(filepath.Join(dir, "sources.list.d", pattern))
		if err != nil {
			return nil, fmt.Errorf("apt sources: %w", err)
		}
		candidates = append(candidates, found...)
	}
	var sources []string
	for _, path := range candidates {
		content, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("apt sources: %w", err)
		}
		// Skip mirror+file: sources: the mirror list they refer to does not exist in the new root.
		if namesSuite(string(content), suite) && !strings.Contains(string(content), "mirror+file:") {
			sources = append(sources, path)
		}
	}
	if len(sources) == 0 {
		return []string{fallback(suite)}, nil
	}
	return sources, nil
}

// namesSuite reports whether an apt source file names the suite outside of
// comments, as a word of its own ("cloud-sdk-bookworm" is another suite).
func namesSuite(content string, suite Suite) bool {
	for line := range strings.Lines(content) {
		line, _, _ = strings.Cut(line, "#")
		for _, word := range strings.Fields(line) {
			if word == string(suite) {
				return true
			}
		}
	}
	return false
}

// lastLines returns the last n lines of s, where a log usually shows the cause of a failure.
func lastLines(s string, n int) string {
	lines := strings.Split(strings.TrimRight(s, "\n"), "\n")
	if len(lines) > n {
		lines = lines[len(lines)-n:]
	}
	return strings.Join(lines, "\n")
}
