package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
)

// This file implements `drover check`, which reports by its exit code whether the cluster matches the inventory.
// The "fleet's lock" is the cluster-wide lock that a drover run holds while it changes hosts.

func checkCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   checkName,
		Short: "Tell by the exit code whether the cluster is as the inventory says",
		Long: `check probes every host, in one round trip each, and the cluster, as plan does. It
writes nothing on the hosts and keeps no log. It is meant for repeated calls, such as
Puppet's "unless".

Exit code 0: the cluster matches the inventory. Nothing is printed, except one line if
"drover upgrade" is pending. 2: something differs or could not be observed; at most 20
lines say what, the most important first. 69: a host is unreachable, or did not answer
by the deadline (--deadline, default 1m). Any other code is an error, which the last
lines explain. Every code but 0 calls for apply. So a host that apply leaves out, as it
is full or a copy, gets a line and is no difference.

check also reads which program each unit runs, whether the rules of kube-proxy and
Calico are there, and which policies, routes, links and mounts are in the way of pods.
BIG-IPs ask a service address. A setting of others that harms the cluster is named
with its fix, and apply leaves it alone: see "drover help drift".
It also names kubelets that wait for a certificate, a snapshot of etcd that is much too
old, and why "kubectl logs" fails on two nodes that it draws anew each time.

While a live run with the same inventory holds the fleet's lock, check prints
"not verified" and that run, and exits with 0. If the run has a different or unknown
inventory, check names it and exits with 2 if something differs, and otherwise with
75.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.readSilently()
			if err != nil {
				return err
			}
			r, err := runCheck(a, c, cluster)
			if err != nil {
				return err
			}
			if err := a.view.Check(r); err != nil {
				return err
			}
			return checkCode(r)
		},
	}
}

// checkName is the name of `drover check`, the only command with a default deadline.
const checkName = "check"

// runCheck probes the cluster. It repeats the steps of app.load, except that it opens no run log.
func runCheck(a *app, c *cobra.Command, cluster *inventory.Cluster) (provision.CheckReport, error) {
	if err := cluster.ReadyToProvision().Err(); err != nil {
		return provision.CheckReport{}, err
	}
	if a.askSudo {
		if err := a.askForSudo(c.Context()); err != nil {
			return provision.CheckReport{}, err
		}
	}
	o := a.runOptions(nil)
	o.Warn = nil // a cluster in sync prints nothing
	return provision.Check(c.Context(), cluster, o)
}

// checkCode returns the exit code of a check whose report was printed. If another run holds the cluster-wide
// lock (r.Run) and uses the same inventory (r.Same), the check succeeds.
func checkCode(r provision.CheckReport) error {
	switch {
	case r.Run != nil && r.Same:
		return nil
	case len(r.Unreachable) > 0:
		return unreachableExitCode(r.Unreachable)
	case !r.InSync():
		return codeError{code: exitChanges}
	case r.Run != nil: // in sync now, but a run with a different or unknown inventory is active
		return codeError{code: exitBusy}
	}
	return nil
}
