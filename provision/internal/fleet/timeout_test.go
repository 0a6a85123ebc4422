package fleet

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
)

// A silent host is awaited as long as another one may still answer, is a master, or waits for
// something on this side; and then no longer.
func TestSilentNodesDelayNoOthers(t *testing.T) {
	f := &Fleet{cluster: &inventory.Cluster{KubeMasters: []inventory.Host{{Name: "m"}}}}
	later := func(d time.Duration) time.Time { return time.Now().Add(d) }
	all := f.newTimeouts()
	defer all.end()
	ctx, off := all.begin(t.Context(), "off")
	off.answered(ssh.Dialing)
	_, master := all.begin(t.Context(), "m")
	master.answered(ssh.Dialing)
	_, preparing := all.begin(t.Context(), "preparing")
	_, hanging := all.begin(t.Context(), "hanging")
	hanging.answered(ssh.Reading)

	for _, awaited := range []struct {
		*pendingHost
		why string
	}{
		{master, "a master is awaited"}, {preparing, "the operator is asked for a passphrase"},
	} {
		if all.abortSilent(later(time.Hour)); ctx.Err() != nil {
			t.Errorf("given up while %s", awaited.why)
		}
		awaited.end()
	}
	if all.abortSilent(later(6 * time.Second)); ctx.Err() != nil {
		t.Error("given up while another may still answer")
	}
	all.abortSilent(later(11 * time.Second))
	if err := context.Cause(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("still awaited: %v", err)
	}
}
