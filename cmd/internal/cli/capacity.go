package cli

import (
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// This file implements `drover capacity`. Its checks are grouped in tiers by what they need: tier 0 only the
// inventory, tier 1 facts from the hosts, and tier 2 measurements on the masters.

func capacityCommand(a *app) *cobra.Command {
	var format view.FormatOrHTML
	tier, on, live := tierFlag(1), failOnError, false // --tier, --fail-on, --allow-live
	var what whatIfFlags                              // hypothetical changes, such as --add-nodes
	c := &cobra.Command{
		Use:   "capacity",
		Short: "Check that the cluster has enough capacity, and show the calculations",
		Long: `capacity summarizes the cluster: masters and nodes by failure domain, addresses, BGP
sessions, routes and free resources. Then it runs all checks up to a tier:

  0  the inventory alone; no host is contacted
  1  the hosts' hardware and, if the cluster exists, the requests of its pods
  2  measurements, a few seconds per master: etcd's disk (200 writes of 2300 bytes to a
     temporary file; skipped where etcd runs, unless --allow-live), latency between
     masters (ping), clocks, and CPU steal time

"drover capacity checks" is the reference of the checks. apply, node add, node remove
and node replace run tiers 0 and 1 for the resulting cluster, and change nothing if a
check FAILs.

The inventory can waive a check for a limited time, or change its threshold:

  capacity {
    profile = "lean" # or standard, large: the required size of masters
    waive "master-memory" {
      hosts   = ["kube-master-1"] # default: all hosts
      reason  = "more is ordered"
      expires = "2027-01-31"
    }
    threshold "node-disk" {
      warn = 30
    }
  }

With "reservation" in that block ("gdc", "gke", "eks" or "aks"), apply configures each
kubelet to reserve resources by that provider's formula, and the checks use the result.

These flags evaluate hypothetical changes, which the report lists at the top:

  --add-nodes 10 --like kube-node-1   ten more, each in the failure domain with the fewest
  --remove NAME                       without a host
  --lose DOMAIN                       its hosts are down; it counts as one that may be lost
  --workload web=120,500m,512Mi       adds a workload, or replaces the one of that name
  --grow 1.5                          multiplies the declared and running pods

The report always shows how many nodes can be added, and which limit is reached first:
address blocks, the masters' profile, the mesh, or a BIG-IP's max_peers or max_routes.
It also shows how many more pods of each declared workload fit.

-o json follows the schema that "drover capacity schema" prints; -o html writes a
self-contained page. Exit code 0: no check FAILs; 3: a check FAILs and is not waived;
69: no check FAILs, but a host is unreachable.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, given []string) error {
			if len(given) > 0 {
				return usageError("%s has no command %q: use one of these: checks, schema", c.CommandPath(), given[0])
			}
			if live && tier < 2 {
				return usageError("--allow-live applies to measurements: it needs --tier=2")
			}
			whatIf, err := what.read(c)
			if err != nil {
				return err
			}
			load := a.load
			if tier == 0 { // no host is contacted, so the inventory only has to be valid
				load = a.read
			}
			cluster, err := load()
			if err != nil {
				return err
			}
			if err := whatIf.Refused(cluster); err != nil { // the hypothetical changes are invalid for this cluster
				return usageError("%w", err)
			}
			r := readiness.ReportCapacity(c.Context(), cluster, a.runOptions(nil).Options, readiness.CapacityTask{Tier: int(tier), Live: live, WhatIf: whatIf})
			if err := c.Context().Err(); err != nil {
				return err
			}
			a.view.Unreachable("could not be asked", r.Unreachable)
			if err := showCapacity(a, r, format.Format); err != nil {
				return err
			}
			return capacityCode(r, on)
		},
	}
	format.Format = view.Text
	c.Flags().VarP(&format, "output", "o", "text, json or html")
	c.Flags().Var(&tier, "tier", "highest tier of checks: 0 (the inventory), 1 (the hosts as well) or 2 (measurements as well)")
	c.Flags().BoolVar(&live, "allow-live", false, "also measure the disks of running etcd members, which delays their commits")
	what.add(c)
	c.Flags().Var(&on, "fail-on", "exit with code 4 on warnings: error or warn")
	c.AddCommand(capacityChecks(a), schemaCommand(a))
	return c
}

func showCapacity(a *app, r readiness.CapacityReport, f view.Format) error {
	if f == view.HTML {
		return a.view.CapacityHTML(r, view.Made{At: time.Now(), Version: ownVersion()})
	}
	return a.view.Capacity(r, f)
}

// capacityCode returns the exit code for a printed report, as an error. A failed check takes precedence over
// unreachable hosts. Warnings count only with --fail-on=warn, and include problems with waivers (r.Notes)
// and missing data (r.Warnings).
func capacityCode(r readiness.CapacityReport, on failOn) error {
	worst := readiness.CapacityWorst(r.Checks)
	switch {
	case worst == readiness.CapacityFail:
		return codeError{code: exitCapacity}
	case len(r.Unreachable) > 0:
		return unreachableExitCode(r.Unreachable)
	case on == failOnWarn && (worst == readiness.CapacityWarn || len(r.Notes)+len(r.Warnings) > 0):
		return codeError{code: exitWarnings}
	}
	return nil
}

// tierFlag is the value of --tier: the highest tier of capacity checks to run.
type tierFlag int

func (f *tierFlag) String() string  { return strconv.Itoa(int(*f)) }
func (f *tierFlag) Type() string    { return "tier" }
func (f *tierFlag) Words() []string { return []string{"0", "1", "2"} }
func (f *tierFlag) Set(s string) error {
	switch s {
	case "0", "1", "2":
		*f = tierFlag(s[0] - '0')
		return nil
	}
	return errors.New("want 0, 1 or 2")
}

func capacityChecks(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "checks",
		Short: "Print the reference of all capacity checks: purpose, formula and source",
		Long: `checks prints every capacity check: its stable id, its tier, its purpose, its formula,
its threshold with the source, and an example. It needs no inventory.`,
		Args: args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			return a.view.CapacityChecks(readiness.CapacityReference(), format)
		},
	}
	outputFlag(c, &format)
	return c
}
