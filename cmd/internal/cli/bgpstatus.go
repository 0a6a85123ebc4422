package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/inspect/status"
)

// This file implements `drover bgp status`, which reports the BGP sessions between Calico's BIRD daemon on each
// host and the BIG-IPs.

func bgpStatusCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "status",
		Short: "Show every BGP session from both ends, and what is wrong with it",
		Long: `status shows each session between a host and a BIG-IP as the host's BIRD sees it
and, where drover may read the BIG-IP (manage = "ssh"), as the BIG-IP sees it,
and checks its routes. Otherwise the BIG-IP's end is unverified. It changes nothing.
Exit code 0: no problems; 2: there are problems; 69: a host is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			// inspect probes the cluster and calls this function, which prints the report and returns whether all
			// is healthy.
			return inspect(c, a, false, func(o *status.Observation) (bool, error) {
				// Refusals are the reasons why `drover apply` would refuse to run. They count as problems.
				for _, r := range o.Refusals {
					a.view.Warn("%s", r.Paragraph())
				}
				s := o.BGP(c.Context())
				return len(s.Problems())+len(o.Refusals) == 0, a.view.BGP(s, format)
			})
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}
