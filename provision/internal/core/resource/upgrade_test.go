package resource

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
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/plan"
)

// upgradedHost runs the real scripts for a kubelet. Its systemctl starts the kubelet that "current" leads to,
// which prints what it is.
type upgradedHost struct {
	host.Writer // nil: no other method is called
	top, bin    string
	wrote       map[string]string // files, by the last element of their path
	open        bool              // the way back was open when a start was recorded
}

func newUpgradedHost(t *testing.T) *upgradedHost {
	h := &upgradedHost{top: t.TempDir(), bin: t.TempDir(), wrote: map[string]string{}}
	systemctl := fmt.Sprintf(`#!/bin/sh
case $1 in
restart) %s/kubelet/current/kubelet >%[2]s/runs; ! grep -q bad %[2]s/runs ;;
is-active) echo active ;;
show) echo "NRestarts=$(grep -c dies %[2]s/runs)0"; echo ExecMainStartTimestampMonotonic=1000000 ;;
esac
`, h.top, h.bin)
	if err := os.WriteFile(filepath.Join(h.bin, "systemctl"), []byte(systemctl), 0o755); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *upgradedHost) Name() string { return "node-1" }

func (h *upgradedHost) Run(_ context.Context, c host.Cmd) (host.Result, error) {
	in := strings.NewReader("")
	if c.Stdin != nil {
		script, err := io.ReadAll(c.Stdin)
		if err != nil {
			return host.Result{}, err
		}
		in = strings.NewReader(strings.NewReplacer(OptDir, h.top, StartedDir, h.bin).Replace(string(script)))
	}
	for i, arg := range c.Argv {
		c.Argv[i] = strings.ReplaceAll(arg, OptDir, h.top)
	}
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	cmd.Env = []string{"PATH=" + h.bin + ":" + os.Getenv("PATH")}
	if c.Argv[0] == "systemctl" {
		cmd.Path, cmd.Err = filepath.Join(h.bin, "systemctl"), nil
	}
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, &out, &errs
	err := cmd.Run()
	if err != nil && c.Argv[0] != "systemctl" {
		err = &host.ExitError{Host: h.Name(), Cmd: c.Argv[0], Exit: cmd.ProcessState.ExitCode(), Stderr: errs.String()}
		return host.Result{}, err
	}
	return host.Result{Stdout: out.Bytes(), Exit: cmd.ProcessState.ExitCode()}, nil
}

func (h *upgradedHost) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	return h.Run(ctx, c)
}

func (h *upgradedHost) WriteFiles(_ context.Context, files []host.File) error {
	_, err := os.Lstat(filepath.Join(h.top, "kubelet", "previous"))
	h.open = h.open || err == nil
	for _, f := range files {
		h.wrote[filepath.Base(f.Path)] = string(f.Content)
	}
	return nil
}

// restarted is a check of a unit: what runs is another than before.
func (h *upgradedHost) restarted(context.Context, Env, plan.Action) func(context.Context) error {
	runs := func() string { text, _ := os.ReadFile(filepath.Join(h.bin, "runs")); return string(text) }
	before := runs()
	return func(context.Context) error {
		if runs() == before {
			return errors.New("it was not started since")
		}
		return nil
	}
}

// links returns the names in the directory of the kubelet, and where the links lead.
func (h *upgradedHost) links(t *testing.T) string {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(h.top, "kubelet"))
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		name := e.Name()
		if to, err := os.Readlink(filepath.Join(h.top, "kubelet", name)); err == nil {
			name += "→" + to
		}
		if name != ".sent" {
			out = append(out, name)
		}
	}
	return strings.Join(out, " ")
}

// A new version is installed beside the one in use. The unit keeps it if it runs with it, and goes back
// otherwise.
func TestUpgradeOfAUnit(t *testing.T) {
	release := func(version, state string) Artifact {
		a := sentArtifact("http://m/kubelet", "#!/bin/sh\necho "+state+" "+version+"\n")
		a.Version = version
		return a
	}
	h := newUpgradedHost(t)
	w := Env{Hosts: map[string]host.Writer{"node-1": h}}
	install := func(a Artifact, p purpose) error {
		text := map[string]string{"1.0.1": "good", "1.0.2": "good", "1.0.3": "bad", "1.0.4": "good", "1.0.5": "dies"}[a.Version]
		if err := os.MkdirAll(filepath.Join(h.top, "kubelet"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(h.top, "kubelet", ".sent"), []byte("#!/bin/sh\necho "+text+" "+a.Version+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := h.Run(t.Context(), host.Script{Text: host.Whole(a.script(fanout.Source{}, p))}.Cmd())
		return err
	}
	first := release("1.0.1", "good")
	if err := install(first, toUse); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		version, state string
		err            string // of the unit
		staged, after  string // links
	}{
		{"1.0.2", "good", "", "1.0.1 1.0.2 current→1.0.1", "1.0.1 1.0.2 current→1.0.2"},
		{"1.0.3", "bad", "exit code 1: \n  it runs kubelet 1.0.2 again, as before", "1.0.2 1.0.3 current→1.0.2", "1.0.2 1.0.3 current→1.0.2"},
		{"1.0.4", "good", "", "1.0.2 1.0.4 current→1.0.2", "1.0.2 1.0.4 current→1.0.4"},
		{"1.0.5", "dies", "kubelet.service keeps crashing: it was started 11 times\n  it runs kubelet 1.0.4 again, as before", "1.0.4 1.0.5 current→1.0.4", "1.0.4 1.0.5 current→1.0.4"},
	} {
		a := release(test.version, test.state)
		a.Staged = true
		if err := install(a, toStage); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(test.staged, h.links(t)); d != "" {
			t.Errorf("%s, staged: %s", test.version, d)
		}
		if err := a.Apply(t.Context(), w, plan.Change{}); err != nil {
			t.Fatal(err)
		}
		u := Unit{Host: "node-1", Name: "kubelet.service", Inputs: []plan.Item{a.Item()}, Upgraded: true, Ready: h.restarted, Deadline: 5 * time.Second}
		err := u.Apply(t.Context(), w, plan.Change{Action: plan.Update, Before: plan.State{"inputs": "sha256:before"}})
		if err == nil && test.err != "" || err != nil && !strings.Contains(err.Error(), test.err) {
			t.Errorf("%s: %v", test.version, err)
		}
		if d := cmp.Diff(test.after, h.links(t)); d != "" {
			t.Errorf("%s: %s", test.version, d)
		}
	}
	if h.open {
		t.Error("a run that is killed after it has recorded a start leaves the way back open")
	}
	if got := h.wrote["kubelet.service.drover"]; got != "sha256:before\n" {
		t.Errorf("after the way back it is recorded as started with %q", got)
	}
}

// A program that a host cannot run is told of before the version in use is touched.
func TestReleaseThatDoesNotRun(t *testing.T) {
	h := newUpgradedHost(t)
	dir := filepath.Join(h.top, "kubelet")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	const text = "#!/bin/sh\nexit 3\n"
	if err := os.WriteFile(filepath.Join(dir, ".sent"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	a := sentArtifact("http://m/kubelet", text)
	if _, err := h.Run(t.Context(), host.Script{Text: host.Whole(a.script(fanout.Source{}, toStage))}.Cmd()); err == nil {
		t.Error("it is taken for one that runs")
	}
	if got := h.links(t); got != "" {
		t.Errorf("the next run would take it for installed: %s", got)
	}
}

// An upgrade was interrupted while a version that does not run was tried. The next one, to a third version, keeps the
// last version that has run.
func TestUpgradeAfterAnInterruptedOne(t *testing.T) {
	h := newUpgradedHost(t)
	w := Env{Hosts: map[string]host.Writer{"node-1": h}}
	dir := filepath.Join(h.top, "kubelet")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	stage := func(version, text string, p purpose) Artifact {
		a := sentArtifact("http://m/kubelet", text)
		a.Version, a.Staged = version, true
		if err := os.WriteFile(filepath.Join(dir, ".sent"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := h.Run(t.Context(), host.Script{Text: host.Whole(a.script(fanout.Source{}, p))}.Cmd()); err != nil {
			t.Fatal(err)
		}
		return a
	}
	stage("1.0.1", "#!/bin/sh\necho good 1.0.1\n", toUse)
	for _, version := range []string{"1.0.2", "1.0.3"} {
		a := stage(version, "#!/bin/sh\necho bad "+version+"\n", toStage)
		if err := a.Apply(t.Context(), w, plan.Change{}); err != nil {
			t.Fatal(err)
		}
	}
	if d := cmp.Diff("1.0.1 1.0.2 1.0.3 current→1.0.3 previous→1.0.1", h.links(t)); d != "" {
		t.Error(d)
	}
}
