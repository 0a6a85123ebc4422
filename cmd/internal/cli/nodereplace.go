package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/remove"
)

func nodeReplaceCommand(a *app) *cobra.Command {
	run := runFlags{done: "replaced"}
	var flags removeFlags
	c := &cobra.Command{
		Use:   "replace NAME…",
		Short: "Have other, empty machines take hosts' places",
		Long: `replace has the machine that the inventory has under a host's name take that host's
place: an empty one, at the address there was or at another. A host whose machine is
the one that the cluster knows is not replaced, and it says so.

Of kube-nodes several can be named. What a machine was is removed as "drover node
remove" does it, with the same flags and refusals: while it lives it is cordoned, taken
out of the paths to service addresses and drained, one node after the other; when it
is at another address than the new one it is reset there, and the BIG-IPs know the new
one in its place. When its Node and its address blocks are gone the new machine joins
as by "drover node add", and no other host is asked but the masters and the BIG-IPs.
When what runs on all the nodes named finds no room on the others, they are replaced
in waves of as many as it does, one wave after the other.

Masters are replaced one at a time, the first as well, while the others are a quorum
of etcd without it. A verified snapshot of etcd is taken on another master first; then
the Node and the etcd member of the machine before are removed, and the new one joins
as any master does that an inventory grew by: its etcd as a learner that gets its vote
when it has caught up, with the authorities of the other masters and nothing of the
machine before. Whatever else differs from the inventory is done as well. From the
moment the former member is gone, apply goes on with it, too.

Like apply, it shows what it would do and asks; "drover plan --replace NAME" only shows
it. Run again after it was cut off, it goes on.

A machine that was not reset must not come back with its disk: a node's kubelet would
speak for the new one, and a master's holds the cluster's keys.`,
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, names []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			replace := remove.Replace{Options: flags.options(names)}
			o, err := replacement(a, c, cluster, replace)
			if err != nil {
				return err
			}
			run.shows = a.fullPlan(named("replace", replace.Names))
			r, err := planOperation(c.Context(), a, cluster, o, run)
			if err != nil {
				return err
			}
			if waves := r.plan.Waves(); len(waves) > 1 {
				r.close()
				return replaceInWaves(a, c, cluster, replace, waves, run)
			}
			defer r.close()
			return r.apply(c.Context())
		},
	}
	run.add(c)
	flags.add(c)
	return c
}

// replaceInWaves replaces one group of nodes after the other, and stops at the first failure.
func replaceInWaves(a *app, c *cobra.Command, cluster *inventory.Cluster, replace remove.Replace, waves [][]string, run runFlags) error {
	a.view.Warn("not all of them can be out of service at once, so they go in %d waves: what runs on those of one has room on the others", len(waves))
	var changed error
	for n, names := range waves {
		if err := a.view.Line(fmt.Sprintf("wave %d of %d: %s", n+1, len(waves), strings.Join(names, ", "))); err != nil {
			return err
		}
		replace.Names, run.shows = names, a.fullPlan(named("replace", names))
		err := a.operate(c, cluster, replace, run)
		if code := (codeError{}); errors.As(err, &code) && code.code == exitChanges {
			changed = err
			continue
		}
		if err != nil {
			a.view.Warn("not replaced yet: %s; the same command goes on", strings.Join(slices.Concat(waves[n:]...), ", "))
			return err
		}
	}
	return changed
}

// replacement validates the names before any host is contacted, and returns the operation for nodes or for a master.
func replacement(a *app, cmd *cobra.Command, c *inventory.Cluster, o remove.Replace) (operation.Operation, error) {
	if takesLock(cmd) { // plan may show a replacement
		if err := a.requireOperator("removes no host", "drover node replace NAME --auto-approve"); err != nil {
			return nil, err
		}
	}
	if err := checkTimeout(o.Drain); err != nil {
		return nil, err
	}
	for _, name := range o.Names {
		h, known := c.Host(name)
		master := h.Role == inventory.RoleMaster
		switch {
		case !known:
			return nil, usageError("the inventory has no host %q, so there is no machine that could take its place: it has %s",
				name, strings.Join(inventory.Names(c.Hosts()), ", "))
		case master && len(o.Names) > 1:
			return nil, usageError("%s is a master, and masters are replaced one at a time: give its name alone", name)
		case master && removalFlag(cmd) != "":
			return nil, usageError("--%s says how kube-nodes are removed, and %s is a master", removalFlag(cmd), name)
		case master:
			return remove.ReplaceMaster{Name: name}, nil
		}
	}
	return o, nil
}
