// Package packagetest makes drover's Debian package as a release does, and installs it into a
// directory.
package packagetest

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
)

const sources = "../../../.ci"

// run runs a program, which has to succeed, and returns what it prints.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// build makes the package for this machine's architecture.
func build(t *testing.T) string {
	t.Helper()
	tiertest.Program(t, "dpkg-deb")
	tiertest.Program(t, "git")
	if err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Run(); err != nil {
		t.Fatal("this is no Git checkout: a package is made of a commit")
	}
	// The go command keeps the result of a test until a file changes that the test itself looked at.
	for _, pattern := range []string{"release", "packages/*"} {
		files, _ := filepath.Glob(filepath.Join(sources, pattern))
		for _, name := range files {
			if _, err := os.ReadFile(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	dir := t.TempDir()
	run(t, filepath.Join(sources, "release"), dir, runtime.GOARCH, "deb")
	made, _ := filepath.Glob(filepath.Join(dir, "*.deb"))
	if len(made) != 1 {
		t.Fatalf("it made %q", made)
	}
	return made[0]
}

func TestPackage(t *testing.T) {
	tiertest.Soak(t) // it compiles drover and nfpm
	deb := build(t)
	t.Run("lintian", func(t *testing.T) {
		tiertest.Program(t, "lintian")
		run(t, "lintian", "--no-cfg", "--fail-on", "error", deb)
	})
	t.Run("install and purge", func(t *testing.T) {
		tiertest.Root(t)
		root := t.TempDir()
		database := filepath.Join(root, "var/lib/dpkg")
		for _, dir := range []string{"info", "updates"} {
			if err := os.MkdirAll(filepath.Join(database, dir), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(database, "status"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		run(t, "dpkg", "--root="+root, "--install", deb)
		for _, name := range []string{
			"bash-completion/completions/drover", "zsh/vendor-completions/_drover", "fish/vendor_completions.d/drover.fish",
			"doc/drover/copyright", "doc/drover/changelog.Debian.gz", "doc/drover/third-party-licenses.gz",
			"man/man1/drover.1.gz", "man/man1/drover-node-add.1.gz",
		} {
			if info, err := os.Stat(filepath.Join(root, "usr/share", name)); err != nil || info.Size() < 100 {
				t.Errorf("%s: %v, %v", name, info, err)
			}
		}
		// "drover v1.2.3 go1.26.8 linux/amd64" is of the package 1.2.3-1.
		says := strings.Fields(run(t, filepath.Join(root, "usr/bin/drover"), "--version"))[1]
		version := strings.TrimSuffix(run(t, "dpkg-deb", "--field", deb, "Version"), "-1")
		if plain := strings.NewReplacer("~", ".", "-", "."); "v"+plain.Replace(version) != plain.Replace(says) {
			t.Errorf("the package is of version %s, and its drover says %s", version, says)
		}

		run(t, "dpkg", "--root="+root, "--purge", "drover")
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if path == filepath.Join(root, "var") {
				return fs.SkipDir
			}
			if path != root {
				t.Errorf("%s is left", path)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}
