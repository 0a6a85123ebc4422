package ssh

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Fence configures fencing for the fleet lock, which lets only one drover run at a time change a cluster. Each new
// holder of the lock gets a higher number, its epoch. A change is only sent while the lock is held, and the host
// rejects it if it has seen a higher epoch. The zero Fence disables fencing.
type Fence struct {
	Epoch uint64 // the fencing token; 0 for hosts that store none, such as a BIG-IP
	Dir   string // where hosts keep the highest epoch
	// Check returns nil while the lock is held.
	Check func() error
	// Superseded is called when a host rejects a change because it has seen a higher epoch.
	Superseded func(error)
}

// Writer changes a host, with fencing. The read-only methods of the embedded Conn are not fenced.
type Writer struct {
	*Conn
	fence Fence
}

var _ host.WriteProber = (*Writer)(nil)

// Writer returns a Writer for the host that uses the given fence.
func (c *Conn) Writer(f Fence) *Writer { return &Writer{c, f} }

// fencingScript runs a command unless the host has seen a higher epoch. Its arguments are the epoch directory, the epoch and the command.
//
// The first command of a new epoch records the epoch and then kills all commands of lower epochs. Every command has its epoch in
// its environment before it checks the directory, so it either sees the higher epoch or is found and killed. No command of the
// new epoch starts until the old ones have exited, even if the one that recorded the epoch was killed. Processes are scanned
// twice, because the environment of a process is empty during exec. The epoch is recorded atomically and never decreases.
//
//go:embed fencing.sh
var fencingScript host.Code

// fencedPrefix starts the message with which the fencing script rejects a command.
const fencedPrefix = "drover-outrun: "

// FencedError means that a host rejected a change because a later holder of the fleet lock has changed the host.
type FencedError struct {
	Host             string
	Epoch, HostEpoch uint64 // this run's epoch, and the higher one that the host has seen
}

func (e *FencedError) Error() string {
	return fmt.Sprintf("%s: refused: a later run (epoch %d) holds the fleet's lock or has held it, and this one's epoch is %d", e.Host, e.HostEpoch, e.Epoch)
}

// change runs a command that changes the host, under the fence.
func (w *Writer) change(ctx context.Context, t task) (host.Result, error) {
	f := &w.fence
	if f.Check != nil {
		if err := f.Check(); err != nil {
			return host.Result{}, fmt.Errorf("%s: %s was not started: %w", w.hop.Name, t.text, err)
		}
		t.check = f.Check
	}
	if f.Epoch == 0 {
		return w.run(ctx, t)
	}
	t.Argv = append(f.argv(), t.Argv...)
	res, err := w.run(ctx, t)
	if seen, fenced := strings.CutPrefix(string(res.Stderr), fencedPrefix); fenced && res.Exit == 75 {
		e := &FencedError{Host: w.hop.Name, Epoch: f.Epoch}
		e.HostEpoch, _ = strconv.ParseUint(strings.TrimSpace(seen), 10, 64) // 0 is unknown
		f.Superseded(e)
		return res, e
	}
	return res, err
}

// argv returns the prefix that runs a command under fencingScript, with the epoch in its environment.
func (f *Fence) argv() []string {
	epoch := strconv.FormatUint(f.Epoch, 10)
	return append([]string{"env", "DROVER_EPOCH=" + f.Dir + "/" + epoch + "."}, host.Shell("drover-guard", fencingScript, f.Dir, epoch).Argv...)
}

// FenceEarlierRuns makes the host reject earlier holders of the fleet lock and kills their running commands.
func (w *Writer) FenceEarlierRuns(ctx context.Context) error {
	_, err := w.change(ctx, task{Cmd: host.Cmd{Argv: []string{"true"}}, text: "fence earlier runs"})
	return err
}

// RunUnfenced runs a command without fencing and without waiting for a free session. It is for commands that maintain locks.
func (c *Conn) RunUnfenced(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	t := task{Cmd: cmd, text: "the fleet's lock", unqueued: true}
	return c.exec(ctx, t)
}
