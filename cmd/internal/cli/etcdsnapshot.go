package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/operation/etcd/backup"
)

// This file implements `drover etcd snapshot`. The command holds the cluster-wide lock, so that no other drover
// run changes etcd during the snapshot.

func etcdSnapshotCommand(a *app) *cobra.Command {
	var format view.Format
	var out string
	var lock lockFlags // --lock-wait and related flags
	c := &cobra.Command{
		Use:   "snapshot",
		Short: "Take a snapshot of etcd, verify it, and keep it on a master",
		Long: `snapshot takes an etcd snapshot on a master that is part of a quorum, and verifies it
there: its digest, its database, and that its revision is current. The master keeps it
in /var/lib/drover/etcd-snapshots, readable only by root, with the previous four and
the first of each of the last 14 days that have one. Every change of etcd's members
takes a snapshot first.

--out also copies it to a local file that only you can read. The file appears once it
is complete and verified. It contains all data of the cluster. Secrets are encrypted
with a key that only the masters have, so a restore needs more: drover backup saves
the cluster's keys too.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("out") && out == "" {
				return usageError("--out is empty: give the name of a file")
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			var s backup.Taken
			o := backup.Snapshot{To: out, Done: func(taken backup.Taken) { s = taken }}
			if err := a.operateQuietly(c.Context(), cluster, o, lock); err != nil {
				return err
			}
			a.view.Unreachable("could not be asked", s.Unreachable)
			return a.view.Snapshot(s, format)
		},
	}
	c.Flags().StringVar(&out, "out", "", "copy it to a `file` here as well")
	outputFlag(c, &format)
	lock.add(c)
	return c
}
