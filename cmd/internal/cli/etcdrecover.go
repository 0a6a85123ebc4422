package cli

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/etcd/recovery"
)

// etcdRecoverCommand returns `drover etcd recover`, which makes one master the cluster after the quorum is lost.
func etcdRecoverCommand(a *app) *cobra.Command {
	var o recovery.Operation
	var from, confirm string
	var identities []string
	run := runFlags{
		done: "recovered", onlyShown: true, shows: "drover help recovery",
		asks: question{"Recover etcd? What is lost by that cannot be brought back.", "not recovered", "--confirm=NAME"},
	}
	c := &cobra.Command{
		Use:   "recover [--lost NAME…] [--from FILE] [--survivor NAME]",
		Short: "Make one master the cluster again, after the quorum is lost for good",
		Long: `recover is for an etcd whose quorum does not come back. If you can bring masters back with
their disks, do that instead: it loses nothing.

With --lost, the data of a master that is left, its log included, become a cluster of
one. Writes that had not reached that master are lost. With --from, a backup is restored
on an empty master; the plan names the pods that end because they were made since.

--survivor alone is for members that hold different data, or of which too many are
damaged. That master's data stay. A master with other data first saves a snapshot.

It refuses while etcd has a quorum and its members agree, and if a lost master answers
on any of its ports.
The load balancers of all hosts drop the other masters first. Revisions move forward, so
that every client lists anew. The former data are kept on the master. If it is
interrupted, run it again. Afterwards, empty machines join by drover apply, which also
stops a lost master that has come back.`,
		Example: `  drover etcd recover --lost kube-master-2 kube-master-3
  drover etcd recover --from prod1.backup --identity ~/.ssh/id_ed25519`,
		RunE: func(c *cobra.Command, more []string) error {
			switch {
			case len(o.Lost) == 0 && len(more) > 0:
				return usageError("name the masters that are gone after --lost")
			case len(o.Lost) == 0 && from == "" && o.Survivor == "":
				return usageError("name the masters that are gone with --lost or, if none is left, a backup with --from; if members differ, the one to keep with --survivor")
			case from == "" && len(identities) > 0:
				return usageError("--identity is the key of a backup: name that with --from")
			case from == "" && o.CAFingerprint != "":
				return usageError("--ca-fingerprint is that of a backup: name that with --from")
			}
			if o.Lost = unique(append(o.Lost, more...)); slices.Contains(o.Lost, o.Survivor) {
				return usageError("%s cannot be both lost and the survivor", o.Survivor)
			}
			cluster, err := loadToDestroy(a, confirm, "recovers nothing", "drover etcd recover")
			if err != nil {
				return err
			}
			if from != "" {
				if o.From, err = recovery.OpenBackup(c.Context(), from, identities, a.identityPassphrase(c.Context())); err != nil {
					return err
				}
			}
			o.Began, run.yes = time.Now(), confirm != ""
			if err = a.operate(c, cluster, o, run); err == nil && len(o.Lost) == 0 && from == "" {
				a.view.Note("next: `drover status` says how the other masters join again; then take a new backup")
			} else if err == nil && o.SetWebhooksAside {
				a.view.Note("next: `drover apply --set-webhooks-aside` completes the hosts and lets empty machines join as masters; then take a new backup")
			} else if err == nil {
				a.view.Note("next: `drover apply` completes the hosts and lets empty machines join as masters; then take a new backup")
			}
			return err
		},
	}
	c.Flags().StringSliceVar(&o.Lost, "lost", nil, "the `names` of the masters that are gone for good")
	c.Flags().StringVar(&from, "from", "", "restore this `file`, which drover backup has made")
	c.Flags().StringArrayVar(&identities, "identity", nil, "the `file` of a private key (age or SSH) that decrypts the backup")
	caFingerprintFlag(c, &o.CAFingerprint)
	c.Flags().StringVar(&o.Survivor, "survivor", "", "the `master` that becomes the cluster, if drover cannot tell")
	c.Flags().BoolVar(&o.PoweredOff, "powered-off", false, "proceed if connections to a lost master are refused, as by a firewall, or cannot be tried")
	webhooksFlag(c, &o.SetWebhooksAside)
	c.Flags().StringVar(&confirm, "confirm", "", "the cluster's `name`, given here instead of when asked for")
	run.lock.add(c)
	return c
}

func webhooksFlag(c *cobra.Command, to *bool) {
	c.Flags().BoolVar(to, "set-webhooks-aside", false, "during the run, do not ask admission webhooks that fail closed about the control plane's writes")
}
