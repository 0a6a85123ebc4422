package removal

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file decides whether a node is dead, so that its pods may be deleted instead of evicted.

// liveness is the result of one liveness check of a node.
type liveness struct {
	noNode   bool   // there is no Node
	evidence string // why the node is alive; empty if there is no evidence
	last     string // identifies the last heartbeat; changes when another arrives
}

// heartbeats is the evidence reported for a node that still sends heartbeats.
const heartbeats = "the cluster receives heartbeats from it"

// errAlive stops the wait when the node is alive.
var errAlive = errors.New("it is alive")

const (
	// silenceDuration is how long a node must send no heartbeat to count as dead. It is longer than an etcd election,
	// or an interruption by a busy disk or an unstable link. A wrong verdict is costly: deleting the pods of a live
	// node would violate disruption budgets, lose data, and run the pod of a StatefulSet twice.
	silenceDuration = 30 * time.Second
	// decisionLimit is the time limit of the check. After a failed query, the silence starts again.
	decisionLimit = 3 * time.Minute
)

// isDead calls check repeatedly to decide whether a node, or the previous machine of a master, is dead. If it is alive,
// why holds the evidence. A node without a Node object counts as dead at once. The silence is measured with the local
// clock, because the clocks of the nodes may be wrong.
func isDead(ctx context.Context, node string, check func(context.Context) (liveness, error), waiting func(string)) (is bool, why string, err error) {
	var last string
	var since time.Time // zero: no silence observed yet
	err = wait.For(ctx, wait.Condition{
		What: "a heartbeat from " + node, Limit: decisionLimit, Every: time.Second,
		Check: func(ctx context.Context) error {
			s, err := check(ctx)
			switch {
			case err != nil:
				since = time.Time{} // a failed query proves nothing
				return err
			case s.noNode:
				return nil
			case s.evidence != "":
				why = s.evidence
				return wait.Permanent(errAlive)
			case since.IsZero():
				since, last = time.Now(), s.last
			case s.last != last:
				why = heartbeats
				return wait.Permanent(errAlive)
			}
			if silence := wait.Stretch(ctx, silenceDuration); time.Since(since) < silence {
				return fmt.Errorf("no heartbeat; it counts as dead after %s", silence)
			}
			return nil
		},
	}, waiting)
	if errors.Is(err, errAlive) {
		return false, why, nil
	}
	return err == nil, "", err
}

// checkLiveness returns a check for isDead. It looks at the node's heartbeats and, only if they have stopped, calls
// lives to look at the machine.
func checkLiveness(w resource.Env, node string, lives LivenessCheck) func(context.Context) (liveness, error) {
	return func(ctx context.Context) (liveness, error) {
		api, err := w.Cluster.API(ctx)
		if err != nil {
			return liveness{}, err
		}
		heard, err := api.Heartbeat(ctx, node)
		if err != nil {
			return liveness{}, err
		}
		s := liveness{noNode: !heard.Exists, last: heard.Last}
		switch {
		case s.noNode:
		case !heard.Silent:
			s.evidence = heartbeats
		default:
			s.evidence, err = lives(ctx, w)
		}
		return s, err
	}
}

// LivenessCheck checks the machine of a node that sends no heartbeats. It returns what is still running
// there, or "".
type LivenessCheck func(context.Context, resource.Env) (string, error)

// NoHostCheck is the LivenessCheck for a command that does not contact the machine. Its result is never empty, so a
// node does not count as dead merely because its heartbeats have stopped.
func NoHostCheck(context.Context, resource.Env) (string, error) {
	return "its machine was not checked", nil
}

// checkMachine is the LivenessCheck that looks over SSH for a running kubelet or pod processes. If drover has no
// connection to the machine (Reached is false), it returns "", and the heartbeats alone decide.
func (n Node) checkMachine(ctx context.Context, w resource.Env) (string, error) {
	if !n.Reached {
		return "", nil
	}
	h, err := w.Host(n.On())
	if err != nil {
		return "", err
	}
	cmd := host.Shell("drover-life", livenessScript, manifests.KubeletUnit)
	running, err := host.QuerySection(ctx, h, "check for a running kubelet or containers", cmd, marker, "running")
	if err != nil {
		return "", err
	}
	found := strings.TrimSpace(running.Body)
	if found == "" {
		return "", nil
	}
	return fmt.Sprintf("its kubelet sends no heartbeats, but these are still running on the machine: %s. Stop them, or power the machine off and use --unreachable", strings.ReplaceAll(found, "\n", " and ")), nil
}

// marker starts the lines that separate the sections in the output of the scripts.
const marker = "@@drover-removal@@ "

// livenessScript reports what is running. A service whose state is unknown counts as running.
// Containers are found by their cgroups, which outlive their shims.
//
//go:embed liveness.sh
var livenessScript host.Code
