package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/host"
)

func planCommand(a *app) *cobra.Command {
	var format view.Format
	var out string
	var verify, full bool
	var prune pruneFlags
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what apply would do; changes nothing",
		Long: `plan looks at every host and at the cluster, compares them with the inventory
and shows what apply would do, with reasons, and what to enter on BIG-IPs that are
managed by hand. It only looks. Exit code 0: nothing to do; 2: there are changes. Of a
long plan, what is new and alike shares a line; --full shows each change.

Installed files are judged by their size, times and inode, as they were when what
was installed had been verified. With --verify every one is read and compared with
the digest it had then: hundreds of megabytes a host.

With --out the plan is saved as well, for others to look at and for "drover apply
FILE", which does that and nothing else.

With --prune NAME it shows what "drover apply" with the same flags would do to remove
that node or master as well, and what would keep it from doing so; with --replace NAME
what "drover node replace NAME" would do, and with --upgrade what "drover upgrade" would.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("out") && out == "" {
				return usageError("--out is empty: give the name of a file")
			}
			if err := prune.check(c); err != nil {
				return err
			}
			command := prune.command()
			if out != "" && command != "apply" {
				return usageError("--out saves a plan for apply, which does not do this: `drover %s` shows its plan and asks", command)
			}
			r, err := planFromFlags(a, c, runFlags{verify: verify}, &prune)
			if err != nil {
				return err
			}
			defer r.close()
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

// fullPlan returns the command that prints the full plan of this invocation. named are plan's flags that name
// machines.
func (a *app) fullPlan(named string) string { return "drover plan --full" + a.planFlags(named) }

// planFlags returns the flags of this invocation that plan accepts too.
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
		Long: `apply shows what it would do, asks, and does it: on all hosts at once, each
change as soon as what it needs is there, looking again after each. Run again
after a failure, it goes on from where it stopped. On a cluster that is as the
inventory says it does nothing and says so. A long plan is shown in short: "drover
plan --full" shows every change.

The hosts it would touch go through a preflight first, as "drover preflight" does
it: when something stands in the way on one of them, nothing is touched.

What has to be entered on a BIG-IP that is managed by hand is printed with the
plan. apply does all else, waits until the hosts see their sessions with it, for
as long as its attribute wait says, and fails when one is still missing then.

PLAN is a file that "drover plan --out" wrote. The saved plan is the approval:
apply looks anew, and when what there is to do is what the plan says, does it
without asking. When it is not, it tells every difference and touches nothing.

While it works it holds the fleet's lock, which one drover at a time has. When
somebody changed something between its look and that, it looks again, and asks
again if there is something else to do.

A host is never removed because the inventory lacks it: that takes --prune NAME, which
does besides all else what "drover node remove NAME" does.

With --non-interactive nobody is asked: what the inventory says is approved, and
nothing that would take a host out of the cluster is done.`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			approved, err := readApproval(given)
			if err != nil {
				return err
			}
			if err := prune.check(c); err != nil {
				return err
			}
			if approved != nil {
				approved.flags = a.planFlags(prune.named())
			}
			if len(prune.names) > 0 {
				run.done = "removed"
			} else {
				run.yes = run.yes || a.nonInteractive // safe to approve: it removes no host
			}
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
		err = run.saved.of(cluster)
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

func artifactsLockCommand(a *app) *cobra.Command {
	var o provision.LockOptions
	c := &cobra.Command{
		Use:   "lock",
		Short: "Fetch every release once and write its digest into the lock file",
		Long: `lock fetches every release the inventory's cluster takes, from its mirror or from
upstream, and writes their SHA-256 digests into the lock file (artifacts.lock.json
beside the inventory, unless it says otherwise). Hosts install nothing that
differs from it. A digest that the file has already stays: where a release is another
now, that is an error, unless --replace is given. Digests are compared with those
that the makers publish beside their releases, where the mirror has them; compare the
others yourself, as a mirror's own word proves nothing.

It also writes the digests of the images of Calico, CoreDNS and the pause container, as
the registry has them that hosts pull from. Where that cannot be asked, the releases are
locked all the same, it says which images are not, and the exit code is 69. Hosts that
have images loaded by hand, and no registry, know them by their tags alone: for those
there is --no-images.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			o.Cache = cacheDir()
			return provision.LockArtifacts(c.Context(), cluster, o, func(component, version, digest string, published bool) {
				// The digests are data, so they go to standard output.
				line := fmt.Sprintf("%-34s %-8s %s", component, version, digest)
				if published {
					line += "  as published"
				}
				_ = a.view.Line(line)
			})
		},
	}
	c.Flags().BoolVar(&o.Replace, "replace", false, "replace digests of releases that are others now")
	c.Flags().BoolVar(&o.ReplaceImages, "replace-images", false, "replace digests of images that are others now")
	c.Flags().BoolVar(&o.NoImages, "no-images", false, "leave images to their tags, and forget their digests")
	c.MarkFlagsMutuallyExclusive("replace-images", "no-images")
	return c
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
