package snapshot

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// BeforeUpgradeDir has the snapshot from before the last upgrade. Pruning leaves it alone.
const BeforeUpgradeDir = Dir + "/before-upgrade"

// keepScript links a snapshot into a directory, and deletes the others there.
//
//go:embed keep.sh
var keepScript host.Code

// KeepBeforeUpgrade makes a snapshot on a master the one in BeforeUpgradeDir.
func KeepBeforeUpgrade(ctx context.Context, master Runner, t Taken) error {
	_, err := master.Run(ctx, host.Shell("drover-etcd-snapshot-keep", keepScript, t.Path, BeforeUpgradeDir))
	if err != nil {
		return fmt.Errorf("%s: the snapshot was not kept in %s: %w", master.Name(), BeforeUpgradeDir, err)
	}
	return nil
}

// BeforeUpgrade returns the snapshot from before the last upgrade, or nil. masters are probes with Scope. It does not
// matter whether the clock of that upgrade was right.
func BeforeUpgrade(masters []probe.Snapshot) *Kept {
	return newestIn(BeforeUpgradeDir, masters, time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC))
}

// Before returns a snapshot that a master has from before a time, or nil: the newest of the ordinary ones, or else that
// of the last upgrade.
func Before(master probe.Snapshot, t time.Time) *Kept {
	return cmp.Or(newestIn(Dir, []probe.Snapshot{master}, t), newestIn(BeforeUpgradeDir, []probe.Snapshot{master}, t))
}
