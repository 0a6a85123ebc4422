package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/host"
)

// This file implements the commands plan, apply and bgp render. The "fleet's lock" in their help
// texts is the cluster-wide lock that lets only one drover run change the hosts at a time.

func planCommand(a *app) *cobra.Command {
	var format view.Format
	var out string
	var verify, full bool
	var prune pruneFlags // --prune, --replace, --upgrade and the options of a removal
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what apply would do; changes nothing",
		Long: `plan probes every host and the cluster, compares them with the inventory, and shows
what apply would do and why, including what to enter on manually configured BIG-IPs.
It changes nothing. Exit code 0: nothing to do; 2: there are changes. A long plan
groups similar new resources on one line; --full shows each change.

Installed files are checked by their size, times and inode. With --verify each is read
and compared with its recorded digest: hundreds of megabytes per host.

--out also saves the plan, for review and for "drover apply FILE", which applies
exactly that plan.

--prune NAME shows what "drover apply" with the same flags would do to remove that
node or master, and what would block it. --replace NAME shows the plan of
"drover node replace NAME", and --upgrade that of "drover upgrade".`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("out") && out == "" {
				return usageError("--out is empty: give the name of a file")
			}
			if err := prune.check(c); err != nil {
				return err
			}
			command := prune.command() // the command that would apply this plan, such as "apply" or "upgrade"
			if out != "" && command != "apply" {
				return usageError("--out saves a plan for apply, which does not do this: `drover %s` shows its plan and asks", command)
			}
			r, err := planFromFlags(a, c, runFlags{verify: verify, readOnly: true}, &prune)
			if err != nil {
				return err
			}
			defer r.close()
			// Warn about the checks that would stop that command.
			if err := r.previewChecks(c.Context(), command); err != nil {
				return err
			}
			if out != "" {
				if err := savePlan(out, r.plan.Plan); err != nil {
					return err
				}
			}
			if full || format == view.JSON {
				err = a.view.Plan(r.plan.Plan, format)
			} else {
				err = a.view.Overview(r.plan.Plan, a.fullPlan(prune.named()))
			}
			if err != nil {
				return err
			}
			// true selects exit code 2 if the plan has changes.
			return planExitCode(r.plan, true)
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	c.Flags().BoolVar(&full, "full", false, "show each change, also of a long plan")
	c.Flags().StringVar(&out, "out", "", "save the plan to a `file` as well, for apply")
	verifyFlag(c, &verify)
	prune.add(c)
	prune.addPlanOnly(c)
	return c
}

// fullPlan returns the command line that prints the full plan of this invocation. named holds formatted flags to
// include, such as " --prune node-1".
func (a *app) fullPlan(named string) string { return "drover plan --full" + a.planFlags(named) }

// planFlags formats the flags of this invocation that `drover plan` accepts too, for a suggested command. It omits
// the output flags. --prune and --replace are passed in named, already formatted.
func (a *app) planFlags(named string) string {
	text, shows := named, planCommand(a)
	a.command.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		same := shows.Flags().Lookup(f.Name)
		switch {
		case !f.Changed || same == nil || slices.Contains([]string{"prune", "replace", "full", "out", "output"}, f.Name):
		case f.Value.Type() == "bool":
			text += " --" + f.Name
		default:
			text += " --" + f.Name + "=" + host.Quote(f.Value.String())
		}
	})
	return text
}

func applyCommand(a *app) *cobra.Command {
	var run runFlags
	var prune pruneFlags
	c := &cobra.Command{
		Use:   "apply [PLAN]",
		Short: "Make the hosts and the cluster as the inventory says",
		Long: `apply shows its plan, asks for confirmation, and applies it on all hosts in parallel.
Each change starts when its dependencies are done, and is verified afterwards. After a
failure, run it again to continue. If the cluster matches the inventory, it does
nothing. A long plan is summarized: "drover plan --full" shows every change.

The hosts to be changed first pass the checks of "drover preflight". If one fails,
nothing is changed.

The plan lists what to enter on manually configured BIG-IPs. apply does everything
else, then waits for their BGP sessions as long as the BIG-IP's wait attribute says,
and fails if one is still missing.

PLAN is a file that "drover plan --out" wrote, and replaces the confirmation. apply
plans again and proceeds if the result is the same. Otherwise it lists the differences
and changes nothing.

apply holds the fleet's lock while it works. If another run changed the cluster before
it got the lock, it plans again, and asks again if the plan differs.

A host is never removed just because the inventory lacks it. That needs --prune NAME,
which also does what "drover node remove NAME" does.

With --non-interactive, apply does not ask, and refuses to remove hosts.`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			approved, err := readApproval(given) // the saved plan in the file PLAN; nil without one
			if err != nil {
				return err
			}
			if err := prune.check(c); err != nil {
				return err
			}
			if approved != nil {
				approved.flags = a.planFlags(prune.named()) // to suggest the command that recreates the saved plan
			}
			if len(prune.names) > 0 {
				run.done = "removed" // a refusal then says "not removed" instead of "not applied"
			} else {
				run.yes = run.yes || a.nonInteractive // safe to approve: it removes no host
			}
			// shows is the command that a summarized plan suggests for seeing every change.
			run.saved, run.shows = approved, a.fullPlan(prune.named())
			r, err := planFromFlags(a, c, run, &prune)
			if err != nil {
				return err
			}
			defer r.close()
			return r.apply(c.Context())
		},
	}
	verifyFlag(c, &run.verify)
	run.add(c)
	prune.add(c)
	return c
}

// verifyFlag adds --verify to a command.
func verifyFlag(c *cobra.Command, verify *bool) {
	c.Flags().BoolVar(verify, "verify", false, "read every installed file and compare it with its digest, instead of its size and times alone")
}

// planFromFlags loads the inventory and plans the operation that the flags select. The caller closes the runner.
func planFromFlags(a *app, c *cobra.Command, run runFlags, prune *pruneFlags) (*runner, error) {
	cluster, err := a.load()
	if err == nil {
		err = run.saved.of(cluster) // a saved plan must be for this cluster
	}
	if err != nil {
		return nil, err
	}
	o, err := prune.operation(a, c, cluster)
	if err != nil {
		return nil, err
	}
	return planOperation(c.Context(), a, cluster, o, run)
}

func bgpRenderCommand(a *app) *cobra.Command {
	var reveal bool
	c := &cobra.Command{
		Use:   "render BIGIP",
		Short: "Print a BIG-IP's side of the peering, ready to paste into imish",
		Long: `render prints a BIG-IP's side of the peering, ready to paste into imish. With its
prefix list the BIG-IP refuses all but the cluster's own networks from the hosts: leave
out the neighbor line that names the list where they announce others as well, as by a
BGPPeer of yours.`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, given []string) error {
			cluster, err := a.read()
			if err != nil {
				return err
			}
			lines, err := provision.RenderBGP(cluster, given[0], reveal)
			if err != nil {
				return usageError("%w", err)
			}
			return a.view.Line(strings.Join(lines, "\n"))
		},
	}
	c.Flags().BoolVar(&reveal, "reveal-password", false, "print the session password instead of a comment in its place")
	return c
}
