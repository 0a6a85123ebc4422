package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/upgrade"
)

// upgradeCommand returns `drover upgrade`.
func upgradeCommand(a *app) *cobra.Command {
	run := runFlags{done: "upgraded"} // the verb for messages such as "not upgraded"
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Install the versions that the inventory sets, while pods run on",
		Long: `upgrade brings all hosts to the inventory's versions of Kubernetes, etcd, containerd,
runc, the CNI plugins and CoreDNS, while the cluster serves and pods keep running. For
Kubernetes it supports patch releases, such as 1.37.2 to 1.37.3. Other commands keep
each host's versions and report the pending upgrade.

It first installs the new releases on all hosts, beside those in use. Then it switches
etcd, the API servers, and the controller managers and schedulers, one master at a
time; then containerd, kubelet and kube-proxy, first on one host and then in waves of
up to a tenth of the hosts; and CoreDNS last. A wave starts when the nodes of the
previous one are Ready. No node is drained.

A component that fails with its new release is rolled back, and no further host is
started. If the upgrade is interrupted, run it again. Other differences from the
inventory are applied too.

Like apply, it shows its plan and asks; "drover plan --upgrade" only shows it. It
refuses while a master is unreachable or etcd cannot spare a member. Unreachable nodes
are skipped, and the next run upgrades them.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			run.yes = run.yes || a.nonInteractive // safe to approve: it removes no host
			cluster, err := a.load()
			if err != nil {
				return err
			}
			run.shows = a.fullPlan(" --upgrade") // the command that is suggested for seeing every change
			return a.operate(c, cluster, upgrade.Operation{}, run)
		},
	}
	run.add(c)
	return c
}
