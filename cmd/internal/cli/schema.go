package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// schemaCommand prints the JSON schema of its parent command's output.
func schemaCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON schema of what -o json writes",
		Args:  args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.view.Schema(strings.TrimPrefix(c.Parent().CommandPath(), c.Root().Name()+" "))
		},
	}
}
