package removal

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// Leaving is a node that a run takes out of service, with what is needed for a rollback if the run fails.
type Leaving struct {
	Name string
	// Done is the step that completes the removal or drain; once it has succeeded, no rollback is needed. Takes are the
	// points of no return: once one of these steps has started, the node cannot return to service.
	Done  plan.ID
	Takes []plan.ID
	// Same reports whether an existing Node is this node, and not a replacement with the same name.
	Same func(kube.NodeState) bool
	// IfStuck selects whether the node stays cordoned or is uncordoned if the run fails. Goal is the intended
	// result, for messages: "removed" or "drained".
	IfStuck IfStuck
	Goal    string
}

// Leaving returns the rollback information for the node's removal.
func (n Node) Leaving(stuck IfStuck) Leaving {
	l := Leaving{Name: n.Name, Done: n.deletionID(), Same: n.isNode, IfStuck: stuck, Goal: "removed"}
	l.Takes = []plan.ID{l.Done, ResetID(n.On()), plan.NewID(n.Name, "control-plane", "stopped")}
	if n.Etcd != nil {
		l.Takes = append(l.Takes, etcdmembers.RemovalID(n.Name, n.Etcd.ID))
	}
	return l
}

// Emptying returns the rollback information for a node that is only drained.
func Emptying(node string, stuck IfStuck) Leaving {
	return Leaving{Name: node, Done: drainID(node), Same: func(state kube.NodeState) bool { return state.Exists() }, IfStuck: stuck, Goal: "drained"}
}

// Left is the state in which a failed run has left a node.
type Left struct {
	Exists bool     // its Node still exists
	Kept   []string // what keeps it out of service, such as "cordoned"; empty if nothing does
	Held   bool     // it is new, and takes no pods before it is verified
}

// Observe reads the state of the node.
func (l Leaving) Observe(ctx context.Context, access *cluster.Client) (Left, error) {
	api, err := access.API(ctx)
	if err != nil {
		return Left{}, err
	}
	state, err := api.NodeState(ctx, l.Name)
	if err != nil || !l.Same(state) {
		return Left{}, err
	}
	_, held, err := access.Unverified(ctx, l.Name)
	if err != nil {
		return Left{}, err
	}
	by, err := api.ExcludedByDrover(ctx, l.Name)
	left := Left{Exists: true, Held: held}
	if state.Cordoned {
		left.Kept = append(left.Kept, "cordoned")
	}
	if by {
		left.Kept = append(left.Kept, "excluded from service addresses")
	}
	return left, err
}

// Rollback returns the node to service if IfStuck asks for that and it is still possible. It returns a message on the
// state in which the node is left, or "" if the Node is gone. begun means that one of the steps in Takes has started.
func (l Leaving) Rollback(ctx context.Context, access *cluster.Client, begun bool) string {
	left, err := l.Observe(ctx, access)
	var again, failed string
	if err == nil && left.Exists && len(left.Kept) > 0 && !begun && l.IfStuck == LeftSchedulable {
		again = " again"
		if why := Reopen(ctx, access, l.Name); why != nil {
			failed = fmt.Sprintf("; letting it serve again failed: %v", why)
		}
		left, err = l.Observe(ctx, access)
	}
	not := "was not " + l.Goal
	if begun {
		not += " to the end"
	}
	switch {
	case err != nil:
		return fmt.Sprintf("%s %s, and its state could not be read: %v%s", l.Name, not, err, failed)
	case !left.Exists:
		return ""
	case len(left.Kept) == 0 && left.Held:
		return fmt.Sprintf("%s %s, and is still held until its pod network is verified%s", l.Name, not, failed)
	case len(left.Kept) == 0:
		return fmt.Sprintf("%s %s, and takes pods%s%s", l.Name, not, again, failed)
	case !begun:
		failed += fmt.Sprintf("; `drover node uncordon %s` undoes that", l.Name)
	}
	return fmt.Sprintf("%s %s, and is %s%s; the same command goes on", l.Name, not, strings.Join(left.Kept, " and "), failed)
}

// Reopen uncordons a node and lets it announce service addresses over BGP again.
func Reopen(ctx context.Context, access *cluster.Client, node string) error {
	api, err := access.API(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(api.Cordon(ctx, node, false), api.Include(ctx, node)); err != nil {
		return err
	}
	state, err := api.NodeState(ctx, node)
	if err == nil && state.Cordoned {
		err = fmt.Errorf("%s was cordoned again by another client", node)
	}
	return err
}

// drainError returns the error for a node that could not be drained, with the state in which the node is
// left.
func drainError(ctx context.Context, access *cluster.Client, node string, chosen IfStuck, err error) error {
	undo := fmt.Sprintf("`drover node uncordon %s` makes it schedulable again, the same command continues", node)
	if chosen != LeftSchedulable {
		return fmt.Errorf("%w; %s is left cordoned: %s", err, node, undo)
	}
	if why := Reopen(ctx, access, node); why != nil {
		return fmt.Errorf("%w; %s could not be made schedulable (%w): %s", err, node, why, undo)
	}
	return fmt.Errorf("%w; %s is left schedulable", err, node)
}

// NotReplaced returns the warning that there is nothing to replace, because the machine is still the one
// that joined the cluster. The parameter how holds instructions for reinstalling it.
func NotReplaced(name, how string) string {
	return fmt.Sprintf("%s is not replaced: its machine is the member that the cluster knows. If it is to be another one, put that in its place, empty, or %s", name, how)
}
