package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/upgrade"
)

func upgradeCommand(a *app) *cobra.Command {
	run := runFlags{done: "upgraded"}
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Install the versions that the inventory sets, while pods run on",
		Long: `upgrade brings all hosts to the versions of Kubernetes, etcd, containerd, runc, the CNI
plugins and CoreDNS that the inventory sets, while the cluster serves and pods run on.
Of Kubernetes these are patch releases, as from 1.37.2 to 1.37.3. Other commands leave
each host on the versions that it has, and tell that an upgrade waits.

First the new releases are installed on all hosts, beside those in use. Then it goes on
in this order: etcd, the API servers, and the controller managers and schedulers, one
master after the other; then containerd, kubelet and kube-proxy, on one host alone, and
then in waves that grow to a tenth of the hosts; CoreDNS last. A wave begins when the
nodes of the one before are Ready again. No node is drained.

What does not run with its new release is switched back to the one before, and no other
host is begun. Run again after it was cut off, it goes on. Whatever else differs from
the inventory is done as well.

Like apply, it shows what it would do and asks; "drover plan --upgrade" only shows it. It
refuses while a master cannot be reached, or etcd cannot do without one of its members.
Nodes that cannot be reached are left out, and the next run upgrades them.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			run.yes = run.yes || a.nonInteractive // safe to approve: it removes no host
			cluster, err := a.load()
			if err != nil {
				return err
			}
			run.shows = a.fullPlan(" --upgrade")
			return a.operate(c, cluster, upgrade.Operation{}, run)
		},
	}
	run.add(c)
	return c
}
