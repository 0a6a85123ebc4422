package loop

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/record"
)

// Env is what all loops of a controller share.
type Env struct {
	API     kubernetes.Interface
	Events  record.EventRecorder
	Metrics prometheus.Registerer
	Log     *slog.Logger
	// Resign ends this master's term as the leader, and keeps it out of the next election.
	Resign func()
}

// UnfitError is a failure of a Chore that another master may not have. The leader resigns after it has reported it.
type UnfitError struct{ Err error }

func (e UnfitError) Error() string { return e.Err.Error() }
func (e UnfitError) Unwrap() error { return e.Err }

// Loop is a control loop.
type Loop interface {
	// Run works until ctx ends. It logs and retries what fails. It is called again for each term as the leader, and
	// keeps no cache between two terms.
	Run(ctx context.Context)
}
