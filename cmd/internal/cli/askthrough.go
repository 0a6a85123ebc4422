package cli

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/controller/forwarding"
)

// askThroughCommand is a hidden command that drover runs on a master to test a new node. Other versions of drover call
// it and read its output, so neither may change.
func askThroughCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    "ask-through NODE-ADDRESS SERVICE-ADDRESS:PORT",
		Short:  "Request connections to a service through a node, and count those that are accepted",
		Args:   args(cobra.ExactArgs(2)),
		Hidden: true,
		RunE: func(c *cobra.Command, given []string) error {
			node, badNode := netip.ParseAddr(given[0])
			service, badService := netip.ParseAddrPort(given[1])
			if err := errors.Join(badNode, badService); err != nil {
				return err
			}
			accepted, err := forwarding.Ask(c.Context(), node, service)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.streams.Out, "%d of %d\n", accepted, forwarding.Requests)
			return err
		},
	}
}
