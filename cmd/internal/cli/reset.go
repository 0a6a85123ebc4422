package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/reset"
)

func resetCommand(a *app) *cobra.Command {
	var o reset.Operation
	var confirm string
	run := runFlags{
		done: "reset", leftOut: "is left as it is", onlyShown: true,
		asks: question{"Remove all this? It cannot be undone.", "not reset", "--confirm=NAME"},
		lock: lockFlags{noQuorumFix: "bring them back; if they are gone for good, --without-lock does without"},
	}
	c := &cobra.Command{
		Use:   "reset [HOST…]",
		Short: "Remove what drover made, from the hosts named or from all",
		Long: `reset removes what drover made on the hosts named, or on all of them, and nothing
else: its units, binaries and files, etcd's and containerd's data, pods and their
logs, Calico's and kube-proxy's rules, links and routes. OS packages, files of others
and running kernel settings stay, and so does what is mounted below drover's
directories. etcd's snapshots and the API's audit log stay as well, and are named,
unless --with-backups is given. When the whole cluster is reset, its neighbors go from
the BIG-IPs that drover configures; the BGP process there stays.

It shows what it would remove and asks for the cluster's name. It refuses while
workloads run there, or may run there, unless --with-workloads is given, and for a
part of the masters when etcd would lose its quorum. Before the etcd of a part of them
is taken off the others', a verified snapshot is taken on one that stays. Cut off, it is
run again and goes on. Like apply it holds the fleet's lock; where more than half of the masters
are gone for good and nobody can have it, --without-lock does without.`,
		RunE: func(c *cobra.Command, hosts []string) error {
			if err := a.requireOperator("resets nothing", "drover reset"); err != nil {
				return err
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			if confirm != "" && confirm != cluster.Name {
				return usageError("--confirm=%s is not the name of the cluster, which is %q", confirm, cluster.Name)
			}
			for _, name := range hosts {
				if _, known := cluster.Host(name); !known {
					return usageError("the inventory has no host %q: `drover inventory show` lists them", name)
				}
			}
			o.Hosts, run.yes, run.overview = unique(hosts), confirm != "", a.view.Reset
			err = a.operate(c, cluster, o, run)
			if err == nil && len(hosts) > 0 {
				a.view.Note("next: `drover node replace NAME` makes such a host anew; one that is not to come back is deleted from the inventory")
			}
			return err
		},
	}
	c.Flags().BoolVar(&o.WithWorkloads, "with-workloads", false, "go on although workloads run there, or may")
	c.Flags().BoolVar(&o.WithBackups, "with-backups", false, "remove etcd's snapshots and the API's audit log, too")
	c.Flags().StringVar(&confirm, "confirm", "", "the cluster's `name`, given here instead of when asked for")
	c.Flags().BoolVar(&run.lock.without, "without-lock", false, "go on where too few masters are left to hold the fleet's lock; see that nobody else works on these hosts")
	run.lock.add(c)
	return c
}
