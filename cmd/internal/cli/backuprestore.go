package cli

import (
	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision/operation/etcd/namespace"
)

// backupRestoreCommand returns `drover backup restore`.
func backupRestoreCommand(a *app) *cobra.Command {
	var name, fingerprint string
	var identities []string
	run := runFlags{done: "restored"}
	c := &cobra.Command{
		Use:   "restore FILE --namespace NAME --identity KEYFILE",
		Short: "Bring back the deleted objects of a namespace, on a cluster that runs",
		Long: `restore makes the objects of one namespace that the backup has and the cluster lacks,
through the API. It changes no object that exists, and nothing outside the namespace.
Kubernetes then starts the pods. Services get their former addresses if those are free.

The data of volumes are not in a backup. The plan says what becomes of each claim.

If it is interrupted, run it again. For the whole cluster, see "drover help restore".`,
		Example: "  drover backup restore prod1.tar.age --namespace shop --identity ~/.ssh/id_ed25519",
		Args:    args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			switch {
			case name == "":
				return usageError("name the namespace with --namespace; `drover help restore` has the steps for the whole cluster")
			case len(identities) == 0:
				return usageError("a backup is encrypted: name the file of your private key with --identity")
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			o, err := namespace.Open(c.Context(), given[0], name, identities, a.identityPassphrase(c.Context()))
			if err != nil {
				return err
			}
			o.CAFingerprint, run.shows = fingerprint, "the same command with --dry-run"
			if err = a.operate(c, cluster, o, run); err == nil && !run.readOnly {
				a.view.Note("next: `kubectl -n " + name + " get pods,services` shows whether it serves")
			}
			return err
		},
	}
	c.Flags().StringVar(&name, "namespace", "", "the `name` of the namespace")
	c.Flags().StringArrayVar(&identities, "identity", nil, "`file` with your private key of age or SSH (repeatable)")
	c.Flags().BoolVar(&run.readOnly, "dry-run", false, "show the plan, and change nothing")
	caFingerprintFlag(c, &fingerprint)
	run.add(c)
	return c
}
