package labkit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Lab lets a test control one lab (a group of local machines and their network) by running drover-lab.
type Lab struct {
	StateDir string // drover-lab's --state-dir
	Name     string
	Net      string // the first three octets of its IPv4 addresses, without a trailing dot
}

// Flags returns the drover-lab flags that select this lab, followed by args.
func (l Lab) Flags(args ...string) []string {
	return append([]string{"--state-dir", l.StateDir, "--lab", l.Name}, args...)
}

// Command returns an unstarted drover-lab command for this lab. $DROVER_LAB is the path of the binary.
func (l Lab) Command(ctx context.Context, args ...string) *exec.Cmd {
	return Command(ctx, os.Getenv("DROVER_LAB"), l.Flags(args...)...)
}

// Run runs drover-lab and returns its result, with any exit code.
func (l Lab) Run(t testing.TB, args ...string) Result {
	t.Helper()
	return l.RunIn(t, "", args...)
}

// RunIn is Run with standard input.
func (l Lab) RunIn(t testing.TB, stdin string, args ...string) Result {
	t.Helper()
	return Run(t, stdin, os.Getenv("DROVER_LAB"), l.Flags(args...)...)
}

// Must runs drover-lab, which has to succeed, and returns what it printed.
func (l Lab) Must(t testing.TB, args ...string) string {
	t.Helper()
	r := l.Run(t, args...)
	if r.Code != 0 {
		t.Fatal(r)
	}
	return r.Stdout
}

// Start starts drover-lab in the background.
func (l Lab) Start(t testing.TB, args ...string) *Background {
	t.Helper()
	return Start(t, os.Getenv("DROVER_LAB"), l.Flags(args...)...)
}

// SSH runs a shell command on a machine and returns its output. An error fails the test.
func (l Lab) SSH(t testing.TB, machine, script string) string {
	t.Helper()
	return strings.TrimSpace(l.Must(t, "ssh", machine, script))
}

// Try is like SSH, but returns the error, so that it can be called from other goroutines.
func (l Lab) Try(ctx context.Context, machine, script string) (string, error) {
	r, err := Execute(l.Command(ctx, "ssh", machine, script))
	if err == nil && r.Code != 0 {
		err = errors.New(r.String())
	}
	return strings.TrimSpace(r.Stdout), err
}

// Namespace returns the name of the network namespace of party: a machine or the mirror.
func (l Lab) Namespace(party string) string { return "drover-lab." + l.Name + "." + party }

// ErrNamespace says that a network namespace could not be entered.
var ErrNamespace = errors.New("cannot enter the network namespace")

// Within runs f on a thread in a network namespace, so that its sockets belong to that namespace.
// If the thread cannot switch back, it stays locked and ends with its goroutine.
func Within(namespace string, f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		here, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			runtime.UnlockOSThread()
			done <- fmt.Errorf("%w: %w", ErrNamespace, err)
			return
		}
		defer here.Close()
		if err := enter("/run/netns/" + namespace); err != nil {
			runtime.UnlockOSThread()
			done <- fmt.Errorf("%w: %w", ErrNamespace, err)
			return
		}
		err = f()
		if unix.Setns(int(here.Fd()), unix.CLONE_NEWNET) == nil {
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}

func enter(namespace string) error {
	ns, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer ns.Close()
	return unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
}

// Components is the output of `drover-lab components list -o json`. A set is a group of release files and images
// that are built together.
type Components struct {
	Sets []struct {
		Set       string     `json:"set"`
		State     string     `json:"state"` // "built", "downloaded" or "missing"
		Artifacts []Artifact `json:"artifacts"`
		Images    []Image    `json:"images"`
	} `json:"sets"`
}

// Artifact is a release file, such as the kubelet binary, that the lab's mirror serves to its machines.
type Artifact struct {
	Component string `json:"component"` // such as "kubelet"
	Version   string `json:"version"`
	Path      string `json:"path"` // URL path on the mirror
	File      string `json:"file"` // in drover-lab's cache
	SHA256    string `json:"sha256"`
	Size      int64  `json:"size"`
}

// Image is an image of the lab's registry.
type Image struct {
	Name   string `json:"name"`
	Digest string `json:"digest"`
	Dir    string `json:"dir"` // in drover-lab's cache
}

// Components lists the named sets or, without names, what the lab's mirror and registry serve.
func (l Lab) Components(t testing.TB, sets ...string) Components {
	t.Helper()
	var c Components
	if err := json.Unmarshal([]byte(l.Must(t, append([]string{"components", "list", "-o", "json"}, sets...)...)), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

// Artifacts returns the artifacts of all sets.
func (c Components) Artifacts() []Artifact {
	var all []Artifact
	for _, s := range c.Sets {
		all = append(all, s.Artifacts...)
	}
	return all
}

// Artifact returns the artifact of a component.
func (c Components) Artifact(t testing.TB, component string) Artifact {
	t.Helper()
	for _, a := range c.Artifacts() {
		if a.Component == component {
			return a
		}
	}
	t.Fatalf("no artifact of component %q", component)
	return Artifact{}
}

// Image finds an image by its name without the tag.
func (c Components) Image(t testing.TB, name string) Image {
	t.Helper()
	for _, s := range c.Sets {
		for _, i := range s.Images {
			if strings.HasPrefix(i.Name, name+":") {
				return i
			}
		}
	}
	t.Fatalf("no image %s", name)
	return Image{}
}
