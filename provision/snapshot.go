package provision

import (
	"context"
	"errors"
	"maps"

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
	var errs []error
	for _, m := range l.client.cluster.KubeMasters {
		if unreachable[m.Name] != nil {
			continue
		}
		w, err := l.client.fleet.Writer(m.Name, l.lease)
		if err != nil {
			return out, err
		}
		t, err := snapshot.Take(ctx, w, l.client.options.Now())
		if err != nil {
			if ctx.Err() != nil {
				return out, context.Cause(ctx)
			}
			errs = append(errs, err)
			continue
		}
		out.Taken = t
		if to == "" {
			return out, nil
		}
		// The snapshot contains the cluster's Secrets. SecretsReader fails if sudo on the master would log the
		// output.
		master, err := l.client.fleet.SecretsReader(ctx, m.Name)
		if err != nil {
			return out, err
		}
		out.Copy = to
		return out, snapshot.Copy(ctx, master, t, to)
	}
	return out, fleet.WithUnreachable(unreachable, errors.Join(errs...))
}
