package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/operation/reset"
)

// resetCommand returns `drover reset`, which uninstalls the cluster from hosts.
func resetCommand(a *app) *cobra.Command {
	var o reset.Operation
	var confirm string
	// Most of these fields reword the prompt and the messages of apply. onlyShown limits --confirm to the plan that
	// was shown: if another run changes that plan, the reset fails.
	run := runFlags{
		done: "reset", leftOut: "is left as it is", onlyShown: true,
		asks: question{"Remove all this? It cannot be undone.", "not reset", "--confirm=NAME"},
		lock: lockFlags{noQuorumFix: "bring them back; if they are gone for good, use --without-lock"},
	}
	c := &cobra.Command{
		Use:   "reset [HOST…]",
		Short: "Remove what drover made, from the hosts named or from all",
		Long: `reset removes what drover installed on the named hosts, or on all: its units, binaries
and files, etcd's and containerd's data, pods and their logs, and Calico's and
kube-proxy's rules, links and routes. It keeps OS packages, other files, current
kernel settings, and anything mounted below drover's directories. It also keeps and
lists etcd's snapshots and the API's audit log, unless --with-backups is given.
Resetting the whole cluster removes its neighbors from the BIG-IPs that drover
configures, but not their BGP process. From a BIG-IP with a services block it first
removes the cluster's virtual servers, pools, nodes and monitors, and nothing else.

It shows what it would remove and asks for the cluster's name. It refuses if workloads
run or may run there, unless --with-workloads is given. When only some masters are
reset, it refuses if etcd would lose its quorum, and first takes a verified snapshot
on a master that stays. If it is interrupted, run it again. Like apply it holds the
fleet's lock; if too many masters are permanently lost for that, use --without-lock.`,
		RunE: func(c *cobra.Command, hosts []string) error {
			cluster, err := loadToDestroy(a, confirm, "resets nothing", "drover reset")
			if err != nil {
				return err
			}
			for _, name := range hosts {
				if _, known := cluster.Host(name); !known {
					return usageError("the inventory has no host %q: `drover inventory show` lists them", name)
				}
			}
			// --confirm replaces the prompt, and the plan is shown in reset's own format.
			o.Hosts, run.yes, run.overview = unique(hosts), confirm != "", a.view.Reset
			err = a.operate(c, cluster, o, run)
			if err == nil && len(hosts) > 0 {
				a.view.Note("next: `drover node replace NAME` reinstalls such a host; otherwise delete it from the inventory")
			}
			return err
		},
	}
	c.Flags().BoolVar(&o.WithWorkloads, "with-workloads", false, "proceed even if workloads run, or may run, on the hosts")
	c.Flags().BoolVar(&o.WithBackups, "with-backups", false, "remove etcd's snapshots and the API's audit log, too")
	c.Flags().StringVar(&confirm, "confirm", "", "the cluster's `name`, given here instead of when asked for")
	c.Flags().BoolVar(&run.lock.without, "without-lock", false, "proceed if too few masters are left to hold the fleet's lock; make sure that no other run changes these hosts")
	run.lock.add(c)
	return c
}

// loadToDestroy loads the inventory for a command that may destroy data. It needs an operator, and confirm (--confirm),
// if given, must be the name of the cluster. refusal and command are as for requireOperator.
func loadToDestroy(a *app, confirm, refusal, command string) (*inventory.Cluster, error) {
	if err := a.requireOperator(refusal, command); err != nil {
		return nil, err
	}
	cluster, err := a.load()
	if err == nil && confirm != "" && confirm != cluster.Name {
		return nil, usageError("--confirm=%s is not the name of the cluster, which is %q", confirm, cluster.Name)
	}
	return cluster, err
}
