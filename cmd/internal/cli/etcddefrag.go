package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/etcd/defrag"
)

// etcdDefragCommand returns `drover etcd defrag`.
func etcdDefragCommand(a *app) *cobra.Command {
	run := runFlags{done: "defragmented"}
	c := &cobra.Command{
		Use:   "defrag",
		Short: "Give a full etcd room again, and clear its alarm",
		Long: `defrag drops etcd's history, and has one member after the other rewrite its database
without the free pages, the leader last. It then clears the alarm NOSPACE and tests a
write. It deletes no objects: if they fill the quota, it names the largest kinds.

A member answers no request while it is defragmented. With three masters or more, the
command refuses if the quorum needs that member. With one or two, requests to the API
wait. Each master needs free disk space for a copy of the data in use.

If the command is interrupted, run it again.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			return a.operate(c, cluster, defrag.Operation{}, run)
		},
	}
	run.add(c)
	return c
}
