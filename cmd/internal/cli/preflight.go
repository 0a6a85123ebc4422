package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// This file has the commands that examine hosts without needing a cluster: `drover facts` and `drover preflight`.

func factsCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "facts",
		Short: "Show what the hosts are: system, clock, network, disks, listeners, leftovers",
		Long: `facts gathers facts from every host with one read-only command, and shows a summary;
-o json shows everything. It needs no cluster. Exit code 69: a host is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			s := readiness.GatherFacts(c.Context(), cluster, a.runOptions(nil).Options)
			if err := warnNotSurveyed(c.Context(), a, s); err != nil {
				return err
			}
			if err := a.view.Facts(s, format); err != nil {
				return err
			}
			return unreachableExitCode(s.Unreachable)
		},
	}
	outputFlag(c, &format)
	return c
}

func preflightCommand(a *app) *cobra.Command {
	var format view.Format
	on := failOnError
	c := &cobra.Command{
		Use:   "preflight",
		Short: "Tell what on the hosts stands in the way of the cluster, before anything is touched",
		Long: `preflight checks every host, and reports each problem with the measured value, the
required value and a fix. apply runs the same checks on the hosts it would change.

Hosts that are not in a cluster yet connect to each other, to the cluster and to the
BIG-IPs on the ports they will need. If a port has no listener, a unit drover-ports-…
listens for a few seconds; it ends even if drover is killed. preflight changes nothing
else. With more than 16 new hosts, each tests BGP only with the masters and with the
hosts next to it in the inventory. preflight also checks the capacity of new hosts;
"drover capacity" checks the rest. From a master, it logs in to each BIG-IP that has
a services block.

To accept a problem, waive it in the inventory with a reason:

  preflight {
    waive "port-taken" {
      hosts  = ["kube-node-1"] # all without this line
      reason = "an exporter that moves away next week"
    }
  }

Exit code 0: no check FAILs; 1: one does; 3: only capacity checks do; 69: a host is
unreachable, whatever was found on the others.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			s, problems, err := readiness.Preflight(c.Context(), cluster, a.runOptions(nil).Options)
			if err := warnNotSurveyed(c.Context(), a, s); err != nil {
				return err
			}
			if err != nil {
				return err
			}
			if err := a.view.Preflight(s, problems, format); err != nil {
				return err
			}
			if err := unreachableExitCode(s.Unreachable); err != nil {
				return err
			}
			if problems.HasErrors() {
				return codeError{code: exitError}
			}
			return problemsExitCode(slices.Concat(problems, readiness.CapacityProblems(s.Capacity)), on, exitCapacity)
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	c.Flags().Var(&on, "fail-on", "exit with code 4 on warnings: error or warn")
	return c
}

// warnNotSurveyed warns about the unreachable hosts, whose facts could not be gathered. If the command was
// interrupted, it returns that error instead.
func warnNotSurveyed(ctx context.Context, a *app, s readiness.Survey) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	a.view.Unreachable("could not be asked", s.Unreachable)
	return nil
}
