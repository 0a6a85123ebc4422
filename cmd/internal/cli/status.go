package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/status"
)

func statusCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "status",
		Short: "Show how the cluster is: components, certificates, etcd, nodes, BGP, differences",
		Long: `status looks at every host, at etcd, at the API and at the BIG-IPs that drover may
read, and tells what is well and what is not; what it cannot look at it calls not
known. For what apply would refuse to begin, as a machine that is not the member of its
name, it says what to do, and shows all else. It only looks. Exit code 0: all is well;
2: something is not; 69: a host is away.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return inspect(c.Context(), a, func(o *status.Observation) (bool, error) {
				s := o.Status(c.Context())
				return len(s.Problems) == 0, a.view.Status(s, format)
			})
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}

// inspect observes the cluster for a read-only command, and calls show, which reports whether all is healthy.
// Unreachable hosts take precedence in the exit code.
func inspect(ctx context.Context, a *app, show func(*status.Observation) (healthy bool, err error)) error {
	cluster, err := a.load()
	if err != nil {
		return err
	}
	progress := a.probeProgress(cluster, cluster.Hosts())
	tuneGC(cluster)
	client := provision.NewClient(cluster, a.runOptions(progress))
	defer client.Close()
	o, err := client.Inspect(ctx)
	progress.Close()
	if err != nil {
		return err
	}
	healthy, err := show(o)
	if err := cmp.Or(err, unreachableExitCode(o.Unreachable)); err != nil || healthy {
		return err
	}
	return codeError{code: exitChanges}
}
