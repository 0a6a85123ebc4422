package loop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Chore is a Loop that works on the master itself, at its start and then at intervals.
type Chore struct {
	Every time.Duration // the pause between two rounds; NewChore sets a minute

	env     Env
	failure string // the reason of its warnings
	do      func(ctx context.Context, m Master) error
	failing prometheus.Gauge
}

// Master is the master that the controller runs on.
type Master struct {
	membership.Note
	env Env
}

// NewChore returns a loop that calls do. While do fails, the metric drover_controller_NAME_failing is 1, and the
// master's Node has a warning with the reason failure.
func NewChore(env Env, name, failure string, do func(ctx context.Context, m Master) error) *Chore {
	failing := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "drover_controller_" + name + "_failing", Help: "1 while the loop fails on this master. The log says why.",
	})
	env.Metrics.MustRegister(failing)
	return &Chore{time.Minute, env, failure, do, failing}
}

// remindAfter is how often a failure that lasts is reported. The API keeps an Event for an hour.
const remindAfter = 30 * time.Minute

// Run implements Loop.
func (c *Chore) Run(ctx context.Context) {
	defer c.failing.Set(0)
	var last string
	var reported time.Time
	for {
		m, err := c.master()
		if err == nil {
			err = c.do(ctx, m)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			c.failing.Set(0)
			last = ""
		case err.Error() != last || time.Since(reported) >= remindAfter:
			c.failing.Set(1)
			last, reported = err.Error(), time.Now()
			c.env.Log.Error(last)
			if m.Host != "" {
				c.env.Events.Event(m.node(), corev1.EventTypeWarning, c.failure, last)
			}
		}
		if errors.As(err, new(UnfitError)) {
			c.env.Resign()
		}
		if wait.Sleep(ctx, c.Every) != nil {
			return
		}
	}
}

// master reads which master of which cluster this is. A machine that does not say so is left alone.
func (c *Chore) master() (Master, error) {
	text, err := os.ReadFile(membership.Path)
	if os.IsNotExist(err) {
		err = fmt.Errorf("%w: run `drover apply`", err)
	}
	if err != nil {
		return Master{}, err
	}
	note := membership.Parse(string(text))
	if note.Cluster == "" || note.UID == "" || note.Host == "" {
		return Master{}, fmt.Errorf("%s is incomplete: run `drover apply`", membership.Path)
	}
	return Master{note, c.env}, nil
}

// Report logs what was done, and records it as an Event of the master's Node.
func (m Master) Report(reason, text string) {
	m.env.Log.Info(text)
	m.env.Events.Event(m.node(), corev1.EventTypeNormal, reason, text)
}

// node refers to the Node as a kubelet does, with the name as its UID. `kubectl describe node` shows such Events.
func (m Master) node() *corev1.ObjectReference {
	return &corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: m.Host, UID: types.UID(m.Host)}
}
