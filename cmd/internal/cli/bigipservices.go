package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/inspect/status"
)

// bigIPServicesCommand returns `drover bigip services`.
func bigIPServicesCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "services",
		Short: "Show each Service on the BIG-IPs, its members, and how many addresses are left",
		Long: `services asks each BIG-IP that has a services block, through a master, what it has of
the cluster: virtual servers, and members that are up, draining or down. It compares
that with the Services of type LoadBalancer. It changes nothing.
Exit code 0: no problems; 2: there are problems; 69: a host is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return inspect(c, a, false, func(o *status.Observation) (bool, error) {
				s := o.Services(c.Context())
				return len(s.Problems) == 0, a.view.Services(s, format)
			})
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}
