package resource_test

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
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/engine"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

const (
	server = "kube-apiserver.service"
	record = server + ".drover"
)

// machine is a host with one unit. It runs the real scripts with a simulated systemctl.
type machine struct {
	host.Writer // nil: no other method is called
	t           *testing.T
	shell       []string
	dir         string
	ready       func() bool
	input       string // the content of the unit's input on the host
	proxy       string // the InvocationID of a process that has a proxy that is no longer configured
	terminate   bool   // the run gives up while systemctl waits for the start
}

// systemctl keeps a unit in files of its directory. If there is a file "hangs", a restart does not end:
// with the content "stopping", the new process has not begun yet.
const systemctl = `#!/bin/sh
cd "${0%/*}"
begin() { echo >>starts; wc -l <starts >id; echo active >active; }
case $1 in
show) echo "InvocationID=$(cat id)" ;;
is-active) cat active ;;
restart)
  hangs=$(cat hangs 2>/dev/null)
  [ "$hangs" = stopping ] || begin
  if [ "$hangs" ]; then echo >waits; sleep 60; fi ;;
esac
`

func newMachine(t *testing.T, shell ...string) *machine {
	m := &machine{t: t, shell: shell, dir: t.TempDir(), ready: func() bool { return true }, input: "1"}
	if err := os.WriteFile(filepath.Join(m.dir, "systemctl"), []byte(systemctl), 0o755); err != nil {
		t.Fatal(err)
	}
	m.write("id", "0")
	m.write("active", "active")
	return m
}

func (m *machine) write(name, text string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(text+"\n"), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

// read returns the text of a file, or "" if there is none.
func (m *machine) read(name string) string {
	text, err := os.ReadFile(filepath.Join(m.dir, name))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		m.t.Fatal(err)
	}
	return string(text)
}

func (m *machine) starts() int { return strings.Count(m.read("starts"), "\n") }

func (m *machine) Name() string { return "m1" }

func (m *machine) Probe(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, errors.New("not probed in this test")
}

// Run runs a script. Like a run that gives up, it sends SIGTERM to all of its processes.
func (m *machine) Run(_ context.Context, c host.Cmd) (host.Result, error) {
	script, err := io.ReadAll(c.Stdin)
	if err != nil {
		return host.Result{}, err
	}
	cmd := exec.Command(m.shell[0], append(m.shell[1:], "-s")...)
	cmd.Env = []string{"PATH=" + m.dir + ":" + os.Getenv("PATH")}
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(string(script), resource.StartedDir, m.dir))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		return host.Result{}, err
	}
	if m.terminate {
		for m.read("waits") == "" {
			time.Sleep(5 * time.Millisecond)
		}
		if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM); err != nil {
			return host.Result{}, err
		}
	}
	err = cmd.Wait()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, errs.String())
	}
	return host.Result{Stdout: out.Bytes(), Stderr: errs.Bytes(), Exit: cmd.ProcessState.ExitCode()}, err
}

func (m *machine) WriteFiles(_ context.Context, files []host.File) error {
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(m.dir, filepath.Base(f.Path)), f.Content, f.Mode); err != nil {
			return err
		}
	}
	return nil
}

func (m *machine) look(context.Context, string, probe.Scope) (probe.Snapshot, error) {
	unit := probe.Unit{Load: "loaded", Active: strings.TrimSpace(m.read("active")), Enabled: "enabled", Proxy: m.read("id") == m.proxy}
	return probe.Snapshot{
		Units: map[string]probe.Unit{server: unit},
		Texts: map[string]string{resource.StartedDir + "/" + record: m.read(record)},
	}, nil
}

type discard struct{}

func (discard) Event(report.Event) {}

// apply plans and applies the unit with the wanted content of its input.
func (m *machine) apply(input string) report.Report {
	m.t.Helper()
	file := resource.Step{
		ID: "m1/file:/etc/input", Want: plan.State{"content": input},
		ReadState: func(context.Context, resource.Observation) (plan.State, error) {
			return plan.State{"content": m.input}, nil
		},
		Perform: func(context.Context, resource.Env, plan.Change) error {
			m.input = input
			return nil
		},
	}
	unit := resource.Unit{
		Host: "m1", Name: server, Inputs: []plan.Item{file.Item()}, Deadline: 100 * time.Millisecond,
		Ready: func(context.Context, resource.Env, plan.Action) func(context.Context) error {
			return func(context.Context) error {
				if !m.ready() {
					return errors.New("not ready")
				}
				return nil
			}
		},
	}
	all, have := map[plan.ID]resource.Resource{}, map[plan.ID]plan.State{}
	var items []plan.Item
	snap, err := m.look(m.t.Context(), "m1", probe.Scope{})
	for _, r := range []resource.Resource{file, unit} {
		item := r.Item()
		items, all[item.ID] = append(items, item), r
		if err == nil {
			have[item.ID], err = r.Observe(m.t.Context(), resource.Observation{Hosts: map[string]probe.Snapshot{"m1": snap}})
		}
	}
	if err != nil {
		m.t.Fatal(err)
	}
	p, err := plan.Diff("c", items, have)
	if err != nil {
		m.t.Fatal(err)
	}
	return engine.Engine{
		Resources: all, Env: resource.Env{Hosts: map[string]host.Writer{"m1": m}}, Sink: discard{}, Now: time.Now, Look: m.look, PerHost: 1,
	}.Run(m.t.Context(), p)
}

// A unit that became ready after a run had given up is not restarted. In case of doubt, it is.
func TestReadyAfterTheRun(t *testing.T) {
	for name, c := range map[string]struct {
		between func(m *machine)
		input   string // 1 unless it is set
		starts  int    // by the second run
	}{
		"ready":                       {func(*machine) {}, "", 0},
		"restarted by systemd":        {func(m *machine) { m.write("id", "x") }, "", 1},
		"not active":                  {func(m *machine) { m.write("active", "activating") }, "", 1},
		"no note":                     {func(m *machine) { m.write(record, "") }, "", 1},
		"a proxy that is gone":        {func(m *machine) { m.proxy = m.read("id") }, "", 1},
		"other inputs":                {func(m *machine) { m.input = "2" }, "2", 1},
		"an input was written again":  {func(m *machine) { m.input = "2" }, "1", 1},
		"never ready without a start": {func(m *machine) { m.ready = func() bool { return m.starts() > 1 } }, "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, "sh")
			m.ready = func() bool { return false }
			if rep := m.apply("1"); len(rep.Failed()) != 1 || m.starts() != 1 {
				t.Fatalf("the first run: %d starts, %v", m.starts(), rep.Failed())
			}
			m.ready = func() bool { return true }
			c.between(m)
			if c.input == "" {
				c.input = "1"
			}
			rep := m.apply(c.input)
			if got := m.starts() - 1; got != c.starts || len(rep.Failed()) > 0 {
				t.Errorf("%d starts, want %d: %v", got, c.starts, rep.Failed())
			}
			if again := m.apply(c.input); len(again.Outcomes) > 0 {
				t.Errorf("the third run has changes: %v", again.Outcomes)
			}
		})
	}
}

// A run that gives up stops its script. systemd goes on with the start, so the script must still note
// it, unless the earlier process has not ended yet.
func TestScriptIsStoppedDuringAStart(t *testing.T) {
	for _, shell := range [][]string{{"dash"}, {"bash", "--posix"}} {
		for hangs, starts := range map[string]int{"starting": 0, "stopping": 1} {
			t.Run(shell[0]+" "+hangs, func(t *testing.T) {
				m := newMachine(t, shell...)
				m.write("hangs", hangs)
				m.terminate = true
				if rep := m.apply("1"); len(rep.Failed()) != 1 {
					t.Fatal("the first run did not fail")
				}
				if err := os.Remove(filepath.Join(m.dir, "hangs")); err != nil {
					t.Fatal(err)
				}
				m.terminate = false
				before := m.starts()
				if rep := m.apply("1"); len(rep.Failed()) > 0 || m.starts()-before != starts {
					t.Errorf("%d starts, want %d: %v", m.starts()-before, starts, rep.Failed())
				}
			})
		}
	}
}
