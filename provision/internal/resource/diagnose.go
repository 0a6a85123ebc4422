package resource

import (
	"context"
	"errors"
	"fmt"

	"github.com/droverctl/drover/provision/host"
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
