package cli

import (
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// failOn is the value of --fail-on: the lowest severity that causes a non-zero exit code.
type failOn string

const (
	failOnError failOn = "error"
	failOnWarn  failOn = "warn"
)

// String, Set and Type make failOn a flag.
func (f *failOn) String() string { return string(*f) }

func (f *failOn) Set(s string) error { return view.SetOneOf(f, s, f.Words()) }

func (f *failOn) Type() string    { return "severity" }
func (f *failOn) Words() []string { return []string{string(failOnError), string(failOnWarn)} }

// validateCommand returns `drover validate`.
func validateCommand(a *app) *cobra.Command {
	var format view.Format
	on := failOnError
	c := &cobra.Command{
		Use:   "validate [DIR|FILE…]",
		Short: "Check an inventory for errors and for lack of capacity",
		Long: `validate reads an inventory (the arguments, else --inventory) and reports all
errors at once, each with its position and a fix. Then it runs the capacity
checks that need only the inventory: addresses, quorum, failure domains, the BGP
mesh and the limits of the BIG-IPs. It touches no host.`,
		Example: "  drover validate examples/lab\n  drover validate -o json --fail-on=warn",
		Args:    args(cobra.ArbitraryArgs),
		RunE: func(_ *cobra.Command, given []string) error {
			if len(given) > 0 && len(a.inventory) > 0 {
				return usageError("the inventory is given twice: by --inventory and by %s", given[0])
			}
			if len(given) > 0 {
				a.inventory = given
			}
			v := view.Validation{}
			v.Cluster, v.Problems = a.options.Load(a.paths()...)
			if v.Cluster != nil {
				// Add two kinds of problems that Load leaves out: settings that are invalid for a component's
				// default version (Assumed), and a missing list of masters (ReadyToProvision).
				v.Problems = slices.Concat(v.Problems, v.Cluster.Assumed(), v.Cluster.ReadyToProvision())
				var notes diag.Problems // problems with the inventory's waivers of capacity checks
				v.Capacity, notes = readiness.ValidateCapacity(v.Cluster, time.Now())
				v.Problems = append(v.Problems, notes...)
				v.Problems.Sort()
				v.Notices = v.Cluster.Notices(today())
			}
			if err := a.view.Validation(v, format); err != nil {
				return err
			}
			return verdict(v, on)
		},
	}
	outputFlag(c, &format)
	c.Flags().Var(&on, "fail-on", "exit with code 4 on warnings: error or warn")
	return c
}

// today returns the day for notices of the end of support.
func today() time.Time {
	if day, err := time.Parse(time.DateOnly, os.Getenv("DROVER_TODAY")); err == nil {
		return day
	}
	return time.Now()
}

// verdict returns the exit code of validate. The problems have already been shown.
func verdict(v view.Validation, on failOn) error {
	if v.Problems.HasErrors() {
		return codeError{code: exitInventory}
	}
	return problemsExitCode(slices.Concat(v.Problems, readiness.CapacityProblems(v.Capacity)), on, exitCapacity)
}
