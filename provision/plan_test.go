package provision

import (
	"context"
	"testing"

	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/operation"
)

// writing is an operation that asks for leave to write while it observes.
type writing struct {
	operation.Operation
	client *Client
}

func (w writing) Observe(ctx context.Context, _ *observed.Reader, _ *observed.State) (operation.Planner, error) {
	_, cancel, err := w.client.permit(ctx)
	cancel()
	return nil, err
}

// A command that plans again holds the lock, and still cannot write through its reader.
func TestObserveCannotWrite(t *testing.T) {
	c := &Client{lock: &Lock{lease: lock.Unfenced(t.Context(), lock.NewClaim("run", "test"))}}
	if _, err := c.read(t.Context(), writing{client: c}, nil, nil); err == nil {
		t.Error("it may write while it observes")
	}
	if _, err := (writing{client: c}).Observe(t.Context(), nil, nil); err != nil {
		t.Errorf("it may not write afterwards: %v", err)
	}
}
