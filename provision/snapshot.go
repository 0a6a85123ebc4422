package provision

import (
	"context"
	"maps"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/snapshot"
)

// Snapshot is a verified etcd snapshot.
type Snapshot struct {
	SchemaVersion int `json:"schema_version"`
	snapshot.Taken
	Copy string `json:"copy,omitempty"` // path of the local copy
	// Unreachable has the error of each unreachable master.
	Unreachable map[string]error `json:"-"`
}

// Snapshot takes an etcd snapshot on a master. If the path "to" is not empty, it also downloads the snapshot there.
// It needs the cluster lock because it stores a file on the master. It bypasses planning (package operation), so
// that it works in any state of the hosts as long as one master's etcd is usable. s supplies the masters that could
// not be reached.
func (l *Lock) Snapshot(s LockState, to string) (Snapshot, error) {
	l.recordStart()
	out, err := l.takeSnapshot(l.Context(), l.unusable(s), to)
	l.run.Outcome = outcomeOf(l.Context(), err)
	return out, err
}

// unusable returns the error of each master that no snapshot may be taken on. Lost masters that have come back may
// have a quorum of their own.
func (l *Lock) unusable(s LockState) map[string]error {
	_, errs := l.client.source(l.client.cluster).ReadRecovery(l.Context())
	maps.Copy(errs, s.unconnected)
	return errs
}

// takeSnapshot tries the masters in order until one succeeds.
func (l *Lock) takeSnapshot(ctx context.Context, unreachable map[string]error, to string) (Snapshot, error) {
	out := Snapshot{SchemaVersion: 1, Unreachable: unreachable}
	var masters []host.Writer
	for _, m := range l.client.cluster.KubeMasters {
		if unreachable[m.Name] != nil {
			continue
		}
		w, err := l.client.fleet.Writer(m.Name, l.lease)
		if err != nil {
			return out, err
		}
		masters = append(masters, w)
	}
	taken, err := snapshot.TakeOnAny(ctx, masters, l.client.options.Now, l.client.source(l.client.cluster).CompareEtcd(ctx, unreachable))
	if err != nil {
		return out, fleet.WithUnreachable(unreachable, err)
	}
	out.Taken = taken
	if to == "" {
		return out, nil
	}
	// The snapshot contains the cluster's Secrets. SecretsReader fails if sudo on the master would log the output.
	master, err := l.client.fleet.SecretsReader(ctx, taken.Host)
	if err != nil {
		return out, err
	}
	out.Copy = to
	return out, snapshot.Copy(ctx, master, taken, to)
}
