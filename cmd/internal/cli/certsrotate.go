package cli

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/rotate"
)

// certsRotateCommand returns `drover certs rotate`.
func certsRotateCommand(a *app) *cobra.Command {
	run := runFlags{done: "rotated"}
	var o rotate.Operation
	var kinds []string
	for _, k := range rotate.Kinds() {
		kinds = append(kinds, string(k))
	}
	c := &cobra.Command{
		Use:   "rotate " + strings.Join(kinds, "|"),
		Short: "Replace the CAs, the service account key or the key of Secrets",
		Long: `rotate replaces the key that encrypts Secrets, the key that signs service account
tokens, or the CAs of the cluster, of etcd and of the front proxy. It goes in stages:
the new key is accepted everywhere, then it is used, then the old one is dropped. It
asks once, and shows the plan of each stage. Other differences from the inventory are
applied too.

For the CAs and the service account key, pods that mount a token or the CA are
restarted within their disruption budgets. The first plan counts them.

On the way it stops, with exit code 0, and says until when the old key stays: a day,
until the kubeconfigs of the old CA end, or 15 days for the key of Secrets. Run it
again then, or after any interruption: the masters record the stage, and all other
commands work meanwhile. After a leak, --now goes to the end at once.

It refuses while a master is unreachable. See "drover help rotation".`,
		Example: `  drover certs rotate ca --dry-run
  drover certs rotate service-account
  drover certs rotate encryption --now`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.FixedCompletions(kinds, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(c *cobra.Command, given []string) error {
			if !slices.Contains(kinds, given[0]) {
				return usageError("there are no keys %q: use one of %s", given[0], strings.Join(kinds, ", "))
			}
			if o.Timeout <= 0 {
				return usageError("--timeout must be more than 0")
			}
			if !run.readOnly { // run again and again, it would begin one rotation after the other
				if err := a.requireOperator("rotates no key", "drover certs rotate "+given[0]); err != nil {
					return err
				}
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			o.Kind, run.shows = rotate.Kind(given[0]), "drover certs rotate "+given[0]+" --dry-run"
			return rotateInStages(a, c, cluster, o, run)
		},
	}
	c.Flags().BoolVar(&run.readOnly, "dry-run", false, "only show the plan of the current stage")
	c.Flags().BoolVar(&o.NoWait, "now", false, "do not wait: what the old key has signed or written ends at once")
	c.Flags().BoolVar(&o.SkipUnreachable, "skip-unreachable", false, "go on without nodes that cannot be reached or that the inventory lacks")
	c.Flags().BoolVar(&o.SkipPods, "skip-pods", false, "restart no pods, and go on only when you have restarted them")
	c.Flags().BoolVar(&o.Force, "force", false, "also evict pods that no controller recreates")
	c.Flags().BoolVar(&o.DeleteEmptyDir, "delete-emptydir-data", false, "also evict pods with emptyDir volumes, whose data is lost")
	c.Flags().DurationVar(&o.Timeout, "timeout", time.Hour, "how long restarting all pods, or writing all Secrets again, may take")
	run.add(c)
	return c
}

// rotateInStages plans and applies one stage after the other, until the rotation ends, waits or fails.
func rotateInStages(a *app, c *cobra.Command, cluster *inventory.Cluster, o rotate.Operation, run runFlags) error {
	stage := func() operation.Operation {
		o.Time = time.Now()
		return o
	}
	return a.operateInStages(c, cluster, stage, run, func(p *provision.Plan) bool {
		advances, ends := rotate.Advances(p.Plan)
		if advances && ends {
			a.view.Note("the rotation of " + o.Kind.Noun() + " has ended. Backups from before it have the old key: take a new one")
		}
		o.Continues = true
		return advances && !ends
	})
}
