package cli

import (
	"cmp"
	"errors"
	"maps"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/inspect/status"
)

// statusCommand returns `drover status`.
func statusCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "status",
		Short: "Show how the cluster is: components, certificates, etcd, nodes, BGP, differences",
		Long: `status begins with what is wrong, the worst first, each with its fix. Then it reports the
health of every host, etcd, the API and the readable BIG-IPs. What it cannot read is
shown as not known. It also works without a quorum, and where apply would refuse to run.
It changes nothing. Exit code 0: healthy; 2: there are problems; 69: a host is
unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return inspect(c, a, true, func(o *status.Observation) (bool, error) {
				s := o.Status(c.Context())
				s.Notices = o.Notices(today())
				return len(s.Problems) == 0, a.view.Status(s, format)
			})
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}

// inspect observes the cluster for a read-only command, and calls show, which reports whether all is healthy.
// Unreachable hosts take precedence in the exit code. health is provision.Options.Health.
func inspect(c *cobra.Command, a *app, health bool, show func(*status.Observation) (healthy bool, err error)) error {
	cluster, err := a.load()
	if err != nil {
		return err
	}
	progress := a.probeProgress(cluster, cluster.Hosts())
	options := a.runOptions(progress)
	options.Health = health
	client := provision.NewClient(cluster, options)
	defer client.Close()
	o, err := client.Inspect(c.Context())
	progress.Close()
	if errors.As(err, new(*provision.UnreachedMastersError)) && !errors.As(err, new(*provision.LeftOutError)) && !host.Slow(err) { // no host answers
		return diag.WithFix(err, status.NoMasterFix)
	}
	if err != nil {
		return err
	}
	healthy, err := show(o)
	silent := maps.Clone(o.Unreachable)
	maps.DeleteFunc(silent, func(name string, _ error) bool { return o.State.LeftOut(name) != nil })
	if err := cmp.Or(err, unreachableExitCode(silent)); err != nil || healthy {
		return err
	}
	return codeError{code: exitChanges} // exit code 2, which here means that there are problems
}
