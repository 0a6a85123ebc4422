package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/readiness"
)

func factsCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "facts",
		Short: "Show what the hosts are: system, clock, network, disks, listeners, leftovers",
		Long: `facts asks every host what it is, with one command each that only looks, and shows
the gist; -o json has all of it. It needs no cluster. Exit code 69: a host is away.`,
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
			return unreachableExitCode(s.Away)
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
		Long: `preflight asks every host what it is and tells what stands in the way: with the
measured value, what is wanted, and how to get there. apply does the same for the
hosts it would touch.

Hosts that are in no cluster yet connect to each other, to the cluster and to the
BIG-IPs on the ports they will need. Where nobody listens on one of them, a unit
drover-ports-… does, for a few seconds; it ends by itself even when drover is
killed. Above 16 such hosts, BGP is tried between each and the masters and its
neighbours in the inventory, not between all. Else preflight only looks. It also says
what such hosts lack to hold what they must; "drover capacity" has the rest of that.

What is to be borne is waived in the inventory, with a reason:

  preflight {
    waive "port-taken" {
      hosts  = ["kube-node-1"] # all without this line
      reason = "an exporter that moves away next week"
    }
  }

Exit code 0: nothing that FAILs; 1: something does; 3: of capacity alone; 69: a host is
away, whatever was found on the others.`,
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
			if err := unreachableExitCode(s.Away); err != nil {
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

// warnNotSurveyed warns about hosts whose facts could not be gathered.
func warnNotSurveyed(ctx context.Context, a *app, s readiness.Survey) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	a.view.Away("could not be asked", s.Away)
	return nil
}
