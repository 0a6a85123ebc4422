package resource

import (
	"context"
	"errors"
	"fmt"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
)

// Diagnosable is a resource that can explain why a change of it failed.
type Diagnosable interface {
	// Evidence returns diagnostic text for the user, possibly several lines, or "" if there is none.
	Evidence(ctx context.Context, w Env) string
}

// Explained appends r's Evidence to the error of a failed change. Nothing is appended if ctx is done or the
// connection to the host was lost.
func Explained(ctx context.Context, r Resource, w Env, err error) error {
	witness, ok := r.(Diagnosable)
	if err == nil || !ok || ctx.Err() != nil || host.Lost(err) || errors.As(err, new(explainedError)) {
		return err
	}
	text := witness.Evidence(ctx, w)
	if text == "" {
		return err
	}
	return fmt.Errorf("%w\n%s", err, text)
}

// explainedError is an error that already includes the diagnostic text, so that Explained does not append it again.
type explainedError struct{ error }

func (e explainedError) Unwrap() error { return e.error }

// knownCause returns a line on why a master's etcd cannot start, with the fix, or "". It stands before the journal,
// because the end of a run repeats only the first lines of an error. A reset is advised only if the others agree.
func knownCause(ctx context.Context, w Env, master string, cause diagnostics.EtcdCause) string {
	if cause == "" {
		return ""
	}
	fix := "another start does not help; `drover status` names the commands that do"
	if s, err := w.Cluster.EtcdStatus(ctx); err == nil && s.Quorum().Has() && cause != diagnostics.EtcdDiffers {
		if others := w.Cluster.CompareEtcd(ctx, s); !others.Differs() && others.Err == nil {
			fix = diagnostics.RejoinFix(master)
		}
	}
	return diag.FixInline.Join("etcd cannot start: "+string(cause), fix) + "\n"
}
