package gotool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// This file compiles a lab's components (Kubernetes, etcd, containerd and others) with the go command, in an
// environment that makes the output independent of the user's settings.

// Minimum is the oldest Go that compiles every component.
const Minimum = "go1.26"

// Revision is part of every build's cache key. Increment it when a change to Build's flags or environment
// changes the output.
const Revision = 1

// Build holds the options of one `go build`.
type Build struct {
	// Packages lists what to build. Empty means the packages of all tool directives in the module's go.mod.
	Packages []string `json:"packages,omitempty"`
	LDFlags  string   `json:"ldflags,omitempty"`
	Tags     string   `json:"tags,omitempty"`
	CGO      bool     `json:"cgo,omitempty"`
	// Test builds the packages' tests instead, each into PACKAGE.test.
	Test bool `json:"test,omitempty"`
}

// Toolchain is the go command in PATH.
type Toolchain struct {
	Version string // such as "go1.26.8"
	// kept holds the user's values of the variables in moduleSettings, from the environment or `go env -w`.
	kept map[string]string
}

// moduleSettings returns the variables that configure module downloads and cache locations. They cannot
// affect the build output, because go.sum pins the content of modules.
func moduleSettings() []string {
	return []string{
		"GOPROXY", "GOSUMDB", "GONOSUMDB", "GONOPROXY", "GOPRIVATE", "GOINSECURE", "GOAUTH", "GOVCS",
		"GOCACHE", "GOMODCACHE", "GOPATH",
	}
}

// Find returns the version and settings of the go command in PATH.
func Find(ctx context.Context) (Toolchain, error) {
	var out bytes.Buffer
	err := run(ctx, command{
		dir: os.TempDir(), // so that a go.mod in or above the working directory cannot select a toolchain
		env: slices.DeleteFunc(os.Environ(), func(kv string) bool {
			name, _, _ := strings.Cut(kv, "=")
			return changesBuild(name) && name != "GOENV" && !slices.Contains(moduleSettings(), name)
		}),
		stdout: &out,
		argv:   append([]string{"go", "env", "-json", "GOVERSION"}, moduleSettings()...),
	})
	if errors.Is(err, exec.ErrNotFound) {
		return Toolchain{}, fmt.Errorf("the go command is not in PATH: install %s or newer (https://go.dev/dl) or use --download", Minimum)
	}
	if err != nil {
		return Toolchain{}, err
	}
	t := Toolchain{}
	if err := json.Unmarshal(out.Bytes(), &t.kept); err != nil {
		return Toolchain{}, fmt.Errorf("go env: %w", err)
	}
	t.Version = t.kept["GOVERSION"]
	delete(t.kept, "GOVERSION")
	// A development build of Go reports "devel …", which cannot be compared and is accepted.
	if version.IsValid(t.Version) && version.Compare(t.Version, Minimum) < 0 {
		return Toolchain{}, fmt.Errorf("the go command in PATH is %s, and the components need %s or newer: install it (https://go.dev/dl) or use --download", t.Version, Minimum)
	}
	return t, nil
}

// Go runs the go command of a toolchain.
type Go struct {
	Toolchain Toolchain
	// Scratch is the directory for the compiler's temporary files (GOTMPDIR), so that they are removed with the
	// other leftovers of a killed build.
	Scratch string
	// Line receives progress messages, line by line; nil discards them.
	Line func(string)
}

// Build compiles the packages that b selects from the module in dir, and writes one binary per command to
// the directory out. It returns the number of packages that had to be compiled.
func (g Go) Build(ctx context.Context, dir, out string, b Build) (int, error) {
	args := []string{"build", "-v"}
	if b.Test {
		args = []string{"test", "-c", "-vet=off"}
	}
	args = append(args, "-trimpath", "-buildvcs=false", "-ldflags="+b.LDFlags)
	if strings.HasPrefix(b.LDFlags, "-s -w") { // DWARF would be stripped; omitting it saves 10% of the compile time
		args = append(args, "-gcflags=all=-dwarf=false")
	}
	if b.Tags != "" {
		args = append(args, "-tags="+b.Tags)
	}
	args = append(args, "-o", out+string(filepath.Separator))
	if len(b.Packages) == 0 {
		args = append(args, "tool")
	}
	args = append(args, b.Packages...)
	compiled := 0
	err := run(ctx, command{
		dir: dir, env: g.environ(b.CGO), argv: append([]string{"go"}, args...),
		line: func(s string) {
			switch {
			case strings.HasPrefix(s, "go: "):
				g.say(strings.TrimPrefix(s, "go: "))
			case !strings.ContainsAny(s, " \t"): // -v names each package it compiles
				compiled++
				g.say(fmt.Sprintf("%d packages compiled", compiled))
			}
		},
	})
	return compiled, err
}

// ModuleDir returns the source directory of a dependency of the module in dir.
func (g Go) ModuleDir(ctx context.Context, dir, module string) (string, error) {
	var out strings.Builder
	err := run(ctx, command{
		dir: dir, env: g.environ(false), stdout: &out,
		argv: []string{"go", "list", "-m", "-f", "{{.Dir}}", module},
	})
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(out.String()), nil
}

func (g Go) say(s string) {
	if g.Line != nil {
		g.Line(s)
	}
}

// environ returns the environment for go, without the user's variables that could affect the build output.
func (g Go) environ(cgo bool) []string {
	set := map[string]string{
		// Ignore the user's `go env -w` file; its module settings are in Toolchain.kept.
		"GOENV": "off", "GOFLAGS": "-mod=readonly", "GOWORK": "off", "GOTOOLCHAIN": "local",
		"GOOS": "linux", "GOARCH": runtime.GOARCH, "CGO_ENABLED": "0", "LC_ALL": "C",
		"GOTMPDIR": g.Scratch,
		// Less frequent garbage collection saves a fifth of the compiler's CPU time.
		"GOGC": "400",
	}
	if cgo {
		set["CGO_ENABLED"] = "1"
	}
	maps.Copy(set, g.Toolchain.kept)
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		_, ours := set[name]
		if !ours && !changesBuild(name) {
			env = append(env, kv)
		}
	}
	for name, value := range set {
		env = append(env, name+"="+value)
	}
	return env
}

// changesBuild reports whether an environment variable could change the build output. That is assumed for all
// variables of the go command and of the C compiler.
func changesBuild(name string) bool {
	for _, prefix := range []string{"GO", "CGO_", "CC", "CXX", "PKG_CONFIG", "CPATH", "C_INCLUDE_PATH", "LIBRARY_PATH", "GCC_"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}
