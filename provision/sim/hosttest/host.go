package hosttest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// TB is the part of testing.TB that Host uses.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
}

// Call is a command as it reaches the machine.
type Call struct {
	Argv  []string
	Stdin []byte
	// Script is the source of a named `sh -c` script. Argv[0] is its name.
	Script string
}

// Handler simulates a command: it reads and changes the state. A machine runs one
// handler at a time.
type Handler func(s *State, c Call) host.Result

// Host is a fake machine for tests. It implements host.Writer by passing each command to a Handler, and records
// every operation.
type Host struct {
	tb   TB
	name string

	mu       sync.Mutex
	state    State
	commands map[string]Handler // by argv[0]
	scripts  map[string]Handler // by a script's first line
	ops      []Op               // the operations so far
	faults   []Fault            // injected failures that have not triggered yet
	full     bool               // the disk is full
}

var _ host.Writer = (*Host)(nil)

// New returns an empty machine with the default handlers.
func New(tb TB, name string) *Host {
	return &Host{tb: tb, name: name, state: newState(), commands: maps.Clone(usualCommands()), scripts: map[string]Handler{}}
}

// Handle registers the handler of a command.
func (h *Host) Handle(argv0 string, f Handler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.commands[argv0] = f
}

// Precede arranges for f to run before an existing handler. begins identifies the handler: it is a command
// name, or the first line of a script.
func (h *Host) Precede(begins string, f func(s *State, c Call)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	kind := h.commands
	if h.scripts[begins] != nil {
		kind = h.scripts
	}
	known := kind[begins]
	kind[begins] = func(s *State, c Call) host.Result {
		f(s, c)
		return known(s, c)
	}
}

// HandleScript registers the handler of the `sh -s` script whose header has this first line.
func (h *Host) HandleScript(firstLine string, f Handler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.scripts[firstLine] = f
}

// Edit changes the state without recording an operation.
func (h *Host) Edit(f func(*State)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(&h.state)
}

// State returns a copy of the machine's state.
func (h *Host) State() State {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.clone()
}

// Name is the host's name in the inventory.
func (h *Host) Name() string { return h.name }

// Probe runs a command that must change nothing.
func (h *Host) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	return h.operate(ctx, c, Op{Kind: OpProbe, Argv: c.Argv})
}

// Run runs a command; an exit code other than 0 is a *host.ExitError.
func (h *Host) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	res, err := h.operate(ctx, c, Op{Kind: OpRun, Argv: c.Argv})
	return res, exitError(h.name, c, res, err)
}

// WriteFile replaces a file.
func (h *Host) WriteFile(ctx context.Context, name string, content []byte, meta host.FileMeta) error {
	return h.WriteFiles(ctx, []host.File{{Path: name, Content: content, FileMeta: meta}})
}

// Upload replaces a file by content of a known digest.
func (h *Host) Upload(ctx context.Context, name string, content host.Content, meta host.FileMeta) error {
	argv := append(fileArgv("drover-upload", name, meta, content.Size), content.SHA256)
	c := host.Cmd{Argv: argv, Stdin: io.NewSectionReader(content, 0, content.Size)}
	res, err := h.operate(ctx, c, Op{Kind: OpWrite, Argv: c.Argv, Path: name})
	return exitError(h.name, c, res, err)
}

// fileArgv returns the command line that writes a file: command, path, mode, owner and size.
func fileArgv(command, name string, meta host.FileMeta, size int64) []string {
	owner := meta.Owner
	if owner == "" {
		owner = "root:root"
	}
	return []string{command, name, fmt.Sprintf("%04o", meta.Mode.Perm()), owner, fmt.Sprint(size)}
}

// WriteFiles replaces several files.
func (h *Host) WriteFiles(ctx context.Context, files []host.File) error {
	c := host.Cmd{Argv: []string{"drover-write-files", fmt.Sprint(len(files))}}
	var contents []io.Reader
	op := Op{Kind: OpWrite}
	for _, f := range files {
		c.Argv = append(c.Argv, fileArgv("", f.Path, f.FileMeta, int64(len(f.Content)))[1:]...)
		contents = append(contents, bytes.NewReader(f.Content))
	}
	if len(files) > 0 {
		op.Path = files[0].Path
	}
	op.Argv, c.Stdin = c.Argv, io.MultiReader(contents...)
	res, err := h.operate(ctx, c, op)
	return exitError(h.name, c, res, err)
}

func exitError(name string, c host.Cmd, res host.Result, err error) error {
	if err != nil || res.Exit == 0 {
		return err
	}
	return &host.ExitError{Host: name, Cmd: c.String(), Exit: res.Exit, Stderr: c.Redact(string(res.Stderr))}
}

// operate runs an operation without SSH and applies a matching fault.
func (h *Host) operate(ctx context.Context, c host.Cmd, op Op) (host.Result, error) {
	lost := func(err error) error {
		return &host.UnreachableError{Host: h.name, Op: "running " + c.String(), Err: err}
	}
	if err := ctx.Err(); err != nil {
		return host.Result{}, lost(err)
	}
	var stdin []byte
	if c.Stdin != nil {
		var err error
		if stdin, err = io.ReadAll(c.Stdin); err != nil {
			return host.Result{}, fmt.Errorf("%s: reading what to send: %w", h.name, err)
		}
	}
	if c.Limit > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, c.Limit)
		defer cancel()
	}
	fault, n := h.begin(op)
	if fault.Do == Reboot {
		defer h.Reboot()
	}
	if fault.strikes(Before) {
		if fault.Do == Fail {
			h.finish(n, stdin, fault.Exit)
			return fault.result(), nil
		}
		return host.Result{}, lost(fault.wait(ctx))
	}
	res, err := h.perform(n, Call{Argv: c.Argv, Stdin: stdin}, epoch{}, op.Kind == OpProbe)
	if err != nil {
		return host.Result{}, lost(err)
	}
	if fault.strikes(After) {
		if fault.Do == Fail {
			return fault.result(), nil
		}
		return host.Result{}, lost(fault.wait(ctx))
	}
	return res, nil
}

// perform runs the handler of c and records the result as operation n. under is the command's fencing token, by
// which the host rejects a run that has lost the cluster-wide lock. If probe is true, the command must change
// nothing. An error means misuse of the simulation, and has already failed the test.
func (h *Host) perform(n int, c Call, under epoch, probe bool) (host.Result, error) {
	h.tb.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	c, inline := splitThen(c)
	f, err := h.handler(c)
	if err != nil {
		h.record(n, c.Stdin, 127)
		h.tb.Errorf("%v", err)
		return host.Result{Exit: 127, Stderr: []byte(err.Error())}, err
	}
	before := h.state.clone()
	res, ok := h.state.admit(under)
	if ok {
		res = f(&h.state, c)
	}
	if inline != nil && res.Exit == 0 {
		f, err := h.handler(*inline)
		if err != nil {
			h.tb.Errorf("%v", err)
			return host.Result{Exit: 127}, err
		}
		res.Stdout = append(res.Stdout, f(&h.state, *inline).Stdout...)
	}
	h.record(n, c.Stdin, res.Exit)
	switch changed := !h.state.same(before); {
	case changed && probe:
		was, is := before.Dump(), h.state.Dump()
		h.state = before
		err := fmt.Errorf("hosttest: %s: the probe %q changed the machine: %s", h.name, c.Argv, firstDifference(was, is))
		h.tb.Errorf("%v", err)
		return host.Result{}, err
	case changed && h.full && h.state.holdsMoreThan(before):
		h.state = before
		res = fail(1, "write error: No space left on device")
		h.record(n, c.Stdin, res.Exit)
	case changed:
		h.state.Now = h.state.Now.Add(time.Second)
	}
	return res, nil
}

// handler returns the handler of a command.
func (h *Host) handler(c Call) (Handler, error) {
	if len(c.Argv) == 0 {
		return nil, fmt.Errorf("hosttest: %s: a command without words", h.name)
	}
	if len(c.Argv) >= 2 && c.Argv[0] == "sh" && c.Argv[1] == "-s" {
		script := string(c.Stdin)
		if isCut(script) {
			return func(*State, Call) host.Result { return fail(2, "sh: Syntax error: end of file unexpected") }, nil
		}
		first, _, _ := strings.Cut(strings.TrimPrefix(script, wholeBegins), "\n")
		if f := h.scripts[first]; f != nil {
			return f, nil
		}
		return nil, fmt.Errorf("hosttest: %s: unknown script that begins with %q", h.name, first)
	}
	if f := h.commands[c.Argv[0]]; f != nil {
		return f, nil
	}
	return nil, fmt.Errorf("hosttest: %s: unknown command %q", h.name, c.Argv)
}

// firstDifference describes the first line in which two state dumps differ.
func firstDifference(a, b string) string {
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("%s → %s", strings.TrimSpace(x[i]), strings.TrimSpace(y[i]))
		}
	}
	return "it is longer or shorter"
}
