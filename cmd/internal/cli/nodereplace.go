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

// nodeReplaceCommand returns `drover node replace`.
func nodeReplaceCommand(a *app) *cobra.Command {
	run := runFlags{done: "replaced"}
	var flags removeFlags
	c := &cobra.Command{
		Use:   "replace NAME…",
		Short: "Have other, empty machines take hosts' places",
		Long: `replace puts a new, empty machine in the place of a host: the one that the inventory
now has under that name, at the same address or another. If that is still the machine
that the cluster knows, replace says so and leaves it alone.

Several kube-nodes can be named. Each previous machine is removed as by
"drover node remove", with the same flags and refusals. If it is alive, it is
cordoned, its service routes are withdrawn, and it is drained. If the address has
changed, it is reset and the BIG-IPs get the new address. Once its Node and address
blocks are gone, the new machine joins as by "drover node add". Of the other hosts,
only the masters and the BIG-IPs are contacted. If the pods of all named nodes do not
fit on the others at once, the nodes are replaced in waves.

Any master can be replaced, one at a time, while the others have an etcd quorum. A
verified snapshot is taken on another master first. Then the previous Node and etcd
member are removed, and the new machine joins like any new master: with the CAs of the
other masters, and as an etcd learner that is promoted when it has caught up. Other
differences from the inventory are applied too. Once the previous member is gone,
apply can also finish the replacement.

Like apply, it shows its plan and asks; "drover plan --replace NAME" only shows it. If
it is interrupted, run it again.

Never boot a previous machine that was not reset: it would run as the same node, and a
master's disk holds the cluster's keys.`,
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
			// A wave is a group of nodes whose pods fit on the other nodes. Each wave gets a plan of its own.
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

// replaceInWaves replaces one group of nodes (a wave) after the other, and stops at the first failure.
func replaceInWaves(a *app, c *cobra.Command, cluster *inventory.Cluster, replace remove.Replace, waves [][]string, run runFlags) error {
	a.view.Warn("not all of them can be out of service at once, so they go in %d waves: what runs on those of one has room on the others", len(waves))
	var changed error
	for n, names := range waves {
		if err := a.view.Line(fmt.Sprintf("wave %d of %d: %s", n+1, len(waves), strings.Join(names, ", "))); err != nil {
			return err
		}
		replace.Names, run.shows = names, a.fullPlan(named("replace", names))
		err := a.operate(c, cluster, replace, run)
		// With --detailed-exitcode, a successful wave returns exitChanges. That is no failure: return it at the
		// end.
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
	if takesLock(cmd) { // false for `drover plan`, which may preview a replacement without an operator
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
