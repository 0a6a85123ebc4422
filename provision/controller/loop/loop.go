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
}

// Loop is a control loop.
type Loop interface {
	// Run works until ctx ends. It logs and retries what fails. It is called again for each term as the leader, and
	// keeps no cache between two terms.
	Run(ctx context.Context)
}
