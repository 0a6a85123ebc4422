package hosttest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// OpKind is the interface through which an operation arrived.
type OpKind string

// OpExec and OpSFTP arrive over SSH; the others are direct method calls.
const (
	OpProbe OpKind = "probe"
	OpRun   OpKind = "run"
	OpWrite OpKind = "write"
	OpExec  OpKind = "exec"
	OpSFTP  OpKind = "sftp"
)

// Op is a command or file write that a fake Host has recorded, for tests to inspect. Argv must hold no secret: on a
// real machine, every user could read it in /proc.
type Op struct {
	N           int // sequence number, starting at 1
	Kind        OpKind
	Argv        []string // the command without sudo and wrappers
	Line        string   // over SSH: all that was sent, with sudo and quotes
	Path        string   // the file written, if any
	Stdin       []byte
	StdinSHA256 string
	StdinSize   int
	Exit        int
	Ended       bool // it has an exit code
	Stopped     bool // the client canceled it
}

// begin records a new operation. It returns the first injected fault that matches, which is then used up, or else
// the zero Fault. It also returns the operation's number.
func (h *Host) begin(op Op) (Fault, int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	op.N = len(h.ops) + 1
	h.ops = append(h.ops, op)
	for i, f := range h.faults {
		if f.matches(op) {
			h.faults = append(h.faults[:i:i], h.faults[i+1:]...)
			h.full = h.full || f.Do == Full
			return f, op.N
		}
	}
	return Fault{}, op.N
}

// record stores the input and exit code of operation n. The caller holds h.mu.
func (h *Host) record(n int, stdin []byte, exit int) {
	sum := sha256.Sum256(stdin)
	op := &h.ops[n-1]
	op.Stdin, op.StdinSHA256, op.StdinSize, op.Exit, op.Ended = bytes.Clone(stdin), hex.EncodeToString(sum[:]), len(stdin), exit, true
}

// finish is like record, but takes h.mu itself.
func (h *Host) finish(n int, stdin []byte, exit int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(n, stdin, exit)
}

// stopped records that the client has canceled operation n.
func (h *Host) stopped(n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops[n-1].Stopped = true
}

// Ops returns the operations so far.
func (h *Host) Ops() []Op {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append([]Op(nil), h.ops...)
}

// Forget clears the recorded operations.
func (h *Host) Forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = nil
}

// Leaks lists the command lines, and the files readable by group or others, that contain a secret.
func (h *Host) Leaks(secrets ...string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var found []string
	for _, secret := range secrets {
		for _, op := range h.ops {
			if strings.Contains(strings.Join(op.Argv, " "), secret) || strings.Contains(unescape(op.Line), secret) {
				found = append(found, fmt.Sprintf("operation %d has a secret in its argv", op.N))
			}
		}
		for _, name := range h.state.Below("/") {
			if f := h.state.Files[name]; f.Mode.Perm()&0o044 != 0 && strings.Contains(f.Content, secret) {
				found = append(found, fmt.Sprintf("%s holds a secret and has mode %04o", name, f.Mode.Perm()))
			}
		}
	}
	return found
}
