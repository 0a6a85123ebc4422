package resource

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// active returns nil if systemd reports the unit as active.
func (u Unit) active(ctx context.Context, h host.Reader) error {
	res, err := h.Probe(ctx, host.Cmd{Argv: []string{"systemctl", "is-active", u.Name}})
	if err != nil {
		return err
	}
	switch state := strings.TrimSpace(string(res.Stdout)); state {
	case "active":
		return nil
	case "failed":
		return wait.Permanent(fmt.Errorf("%s failed", u.Name))
	default:
		return fmt.Errorf("%s is %s", u.Name, state)
	}
}

// maxRestarts is the number of automatic restarts by systemd at which a unit counts as crash-looping.
const maxRestarts = 3

// checkUptime returns nil if the unit has run long enough without a restart.
func (u Unit) checkUptime(ctx context.Context, h host.Reader, least time.Duration) error {
	age, err := u.uptime(ctx, h)
	if err == nil && age < least {
		// The text stays the same: a wait reports each new one.
		err = fmt.Errorf("%s has not yet been running for %s", u.Name, least)
	}
	return err
}

//go:embed uptime.sh
var uptimeScript host.Code

// uptime returns how long the unit's main process has been running. Too many restarts are a permanent error, which
// makes the caller stop waiting for the unit.
func (u Unit) uptime(ctx context.Context, h host.Reader) (time.Duration, error) {
	res, err := h.Probe(ctx, host.Shell("drover-lasts", uptimeScript, u.Name))
	if err != nil {
		return 0, err
	}
	var restarts, started int64
	var uptime float64
	kv := host.Pairs(string(res.Stdout)) // systemd prints properties in an order of its own
	if _, err := fmt.Sscan(kv["NRestarts"]+" "+kv["ExecMainStartTimestampMonotonic"]+" "+kv["uptime"], &restarts, &started, &uptime); err != nil {
		return 0, fmt.Errorf("cannot determine since when %s has been running: %w: %s", u.Name, err, res.Stdout)
	}
	if restarts >= maxRestarts {
		return 0, wait.Permanent(fmt.Errorf("%s keeps crashing: it was started %d times", u.Name, restarts+1))
	}
	return time.Duration(uptime*float64(time.Second)) - time.Duration(started)*time.Microsecond, nil
}
