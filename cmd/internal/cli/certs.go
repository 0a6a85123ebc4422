package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/inspect/certs"
)

// certsCommand returns `drover certs`.
func certsCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "certs",
		Short: "Show the certificates: until when, what uses them, what renews them",
		Long: `certs reads the certificates of every host with one read-only command. No key leaves
a host, and it needs no API. Hosts share a row, which shows the certificate that ends
first; -o json lists each one. Exit code 0: no problems; 2: a certificate ends soon, or
its renewal does not work; 69: a host is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			progress := a.probeProgress(cluster, cluster.Hosts())
			r := certs.Read(c.Context(), cluster, a.runOptions(progress).Options)
			progress.Close()
			if err := context.Cause(c.Context()); err != nil {
				return err
			}
			a.view.Unreachable("could not be asked", r.Unreachable)
			if err := cmp.Or(a.view.Certs(r, format), unreachableExitCode(r.Unreachable)); err != nil || len(r.Problems) == 0 {
				return err
			}
			return codeError{code: exitChanges} // exit code 2, which here means that there are problems
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a), certsRotateCommand(a))
	return c
}
