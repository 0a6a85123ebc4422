package restore

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

//go:embed restore.sh
var script host.Code

// limit is the timeout of a command that copies etcd's data, which may be gigabytes.
const limit = 30 * time.Minute

// Member is the etcd member that a recovery makes on its survivor.
type Member struct {
	identity.Recovery
	Address netip.Addr
}

// Before returns the directory in which the survivor keeps its former data. It exists once they are replaced.
func (m Member) Before() string {
	return fmt.Sprintf("%s/before-recovery-%s", manifests.EtcdDataDir, m.When.UTC().Format("20060102T150405Z"))
}

// Revision returns the revision at which a cluster that is restored now goes on: 10,000 for each second since 1970. No
// cluster writes as fast, so it exceeds every revision that a client has seen, also after an earlier restore of the same
// snapshot. A fixed number added to the snapshot's revision would not.
func Revision(now time.Time) int64 { return now.UnixMilli() * 10 }

// Receive sends the snapshot of size bytes to the survivor, for Replace.
func (m Member) Receive(ctx context.Context, survivor host.Writer, snapshot io.Reader, size int64) error {
	return m.run(ctx, survivor, "receive", size, snapshot)
}

// Replace stops the control plane, replaces etcd's data with a cluster of one, and starts the units that are enabled.
// The data come from the snapshot that was received or, without m.From, from the survivor's own database and log. Run
// again after an interruption, it goes on; it never replaces the data twice.
func (m Member) Replace(ctx context.Context, survivor host.Writer, now time.Time) error {
	return m.run(ctx, survivor, "replace", Revision(now), nil)
}

// SetAside is the first half of Replace, for a survivor that is to get other keys. It leaves the control plane stopped and
// etcd without data, so that no data are ever served with the wrong keys. It copies the keys into Before, below "keys".
func (m Member) SetAside(ctx context.Context, survivor host.Writer, now time.Time) error {
	paths := trust.Seal().Path + "\n"
	for _, f := range trust.Files() {
		paths += f.Path + "\n"
	}
	return m.run(ctx, survivor, "aside", Revision(now), strings.NewReader(paths))
}

func (m Member) run(ctx context.Context, survivor host.Writer, verb string, number int64, stdin io.Reader) error {
	// The token decides the IDs of the cluster and the member, so that the former members reject both.
	token := fmt.Sprintf("%s-recovery-%d", m.UID, m.When.Unix())
	cmd := host.Shell("drover-etcd-restore", script, verb, manifests.EtcdDataDir, m.Before(), manifests.EtcdBinDir,
		m.Survivor, manifests.EtcdPeerURL(m.Address), token, strconv.FormatInt(number, 10), m.From,
		manifests.EtcdUnit, manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit)
	cmd.Limit, cmd.Stdin = limit, stdin
	_, err := survivor.Run(ctx, cmd)
	if exit := (*host.ExitError)(nil); errors.As(err, &exit) {
		return fmt.Errorf("%s: etcd was not recovered: %s", m.Survivor, strings.TrimSpace(exit.Stderr))
	}
	return err
}
