package cli

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation/etcd/backup"
)

func backupCommand(a *app) *cobra.Command {
	var format view.Format
	var recipients, recipientFiles []string
	var lock lockFlags
	o := backup.Operation{Request: backup.Request{Drover: ownVersion()}}
	c := &cobra.Command{
		Use:   "backup",
		Short: "Save etcd's data and the cluster's keys in one encrypted file",
		Long: `backup takes a verified snapshot of etcd, and writes it into one file with the
cluster's keys: the CAs, the key of the service accounts and the key that encrypts
Secrets. The file is encrypted with age for the public keys in the inventory's
etcd { backup_recipients }, and for those that flags add. Each of their private keys
opens it. Nothing is written to this machine unencrypted.

The file appears once it is complete, and only you can read it. etcd must have a
quorum; it may be full. A decrypted backup gives full control of the cluster.`,
		Example: `  drover backup --out /backup
  drover backup --out prod1.tar.age --recipients-file ~/.ssh/id_ed25519.pub`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if o.To == "" {
				return usageError("--out is empty: give the name of a file or a directory")
			}
			// Before the run's log is begun: it has the flags, and this may be a private key.
			if _, err := inventory.ParseRecipients(recipients); err != nil {
				return usageError("--recipient: %v", err)
			}
			inFiles, err := readRecipients(recipientFiles)
			if err != nil {
				return usageError("--recipients-file: %v", err)
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			if o.Recipients, err = inventory.ParseRecipients(slices.Concat(recipients, inFiles, cluster.Etcd.BackupRecipients)); err != nil {
				return usageError("the public keys of the flags and of the inventory: %v", err)
			}
			if len(o.Recipients) == 0 {
				return usageError("a backup is encrypted, and no public key is named: write etcd { backup_recipients = […] } into the inventory, or give --recipient")
			}
			var b backup.File
			o.Done = func(written backup.File) { b = written }
			if err := a.operateQuietly(c.Context(), cluster, o, lock); err != nil {
				return err
			}
			a.view.Unreachable("could not be asked", b.Unreachable)
			if b.CA != cluster.CAFingerprint {
				a.view.Note(fmt.Sprintf("write ca_fingerprint = %q into the inventory's cluster block: it proves whose a backup is when no host is left", b.CA))
			}
			return a.view.Backup(b, format)
		},
	}
	c.Flags().StringVar(&o.To, "out", ".", "`path` of the file, or of a directory for CLUSTER-TIME.tar.age")
	c.Flags().StringArrayVar(&recipients, "recipient", nil, "also encrypt it for this public `key` of age or SSH (repeatable)")
	c.Flags().StringArrayVar(&recipientFiles, "recipients-file", nil, "also encrypt it for the public keys in this `file`, one a line (repeatable)")
	c.Flags().BoolVar(&o.BeforeUpgrade, "before-upgrade", false, "use the snapshot from before the last upgrade; etcd may be down")
	outputFlag(c, &format)
	lock.add(c)
	c.AddCommand(backupVerifyCommand(a), backupRestoreCommand(a), backupPackCommand())
	return c
}

// readRecipients returns the public keys in files. It skips empty lines and comments.
func readRecipients(files []string) (all []string, err error) {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var keys []string
		for line := range strings.Lines(string(text)) {
			if key := strings.TrimSpace(line); key != "" && key[0] != '#' {
				keys = append(keys, key)
			}
		}
		if len(keys) == 0 {
			return nil, fmt.Errorf("%s has no key", file)
		}
		if _, err := inventory.ParseRecipients(keys); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}

func backupVerifyCommand(a *app) *cobra.Command {
	var format view.Format
	var identities []string
	var of backup.Origin
	c := &cobra.Command{
		Use:   "verify FILE --identity KEYFILE",
		Short: "Restore a backup in a scratch directory, and say what is in it",
		Long: `verify decrypts a backup, and checks the digest of its snapshot and that its keys fit
together. It unpacks etcd's database into a private directory below $TMPDIR or
/var/tmp, checks its structure, reads every object and decrypts every Secret. Then it
removes the directory. The cluster's keys stay in memory.

With --ca-fingerprint, or an inventory from -i or DROVER_INVENTORY, it checks that the
backup is the cluster's, as a restore does. Otherwise it needs no cluster. Exit code 1:
the file is damaged, is not for this key, may be forged, or has Secrets that its keys
do not decrypt.`,
		Example: "  drover backup verify prod1.tar.age --identity ~/.ssh/id_ed25519",
		Args:    args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			if len(identities) == 0 {
				return usageError("a backup is encrypted: name the file of your private key with --identity")
			}
			if of.CAFingerprint == "" && (len(a.inventory) > 0 || os.Getenv("DROVER_INVENTORY") != "") {
				cluster, err := a.load()
				if err != nil {
					return err
				}
				of.Cluster, of.Options = cluster, a.runOptions(nil).Options
			}
			b, err := backup.Verify(c.Context(), given[0], identities, a.identityPassphrase(c.Context()), of)
			if err != nil {
				return err
			}
			if err := a.view.Backup(b, format); err != nil {
				return err
			}
			if lost := b.Contents.Unreadable; len(lost) > 0 {
				return fmt.Errorf("no key in %s decrypts %s (%s), and API servers do not get ready on such data: see whether the cluster can read them, and take a new backup",
					b.Path, listing.Count(len(lost), "Secret"), listing.Short(lost, 5))
			}
			return nil
		},
	}
	c.Flags().StringArrayVar(&identities, "identity", nil, "`file` with your private key of age or SSH (repeatable)")
	caFingerprintFlag(c, &of.CAFingerprint)
	outputFlag(c, &format)
	return c
}

func caFingerprintFlag(c *cobra.Command, to *string) {
	c.Flags().Func("ca-fingerprint", "the `fingerprint` of the backup's CA, as drover backup printed it; it counts instead of the hosts", func(text string) (err error) {
		*to, err = inventory.ParseFingerprint(text)
		return err
	})
}

// identityPassphrase returns the prompt for the passphrase of a key that decrypts a backup, or nil if none may be shown.
func (a *app) identityPassphrase(ctx context.Context) func(file string) ([]byte, error) {
	if a.nonInteractive || !a.terminal.Present() {
		return nil
	}
	return func(file string) ([]byte, error) { return a.terminal.Secret(ctx, "Passphrase for "+file+": ") }
}

// backupPackCommand is what the controller's timer runs on a master, outside the controller's sandbox and memory limit.
func backupPackCommand() *cobra.Command {
	var recipients []string
	c := &cobra.Command{
		Use:    "pack SNAPSHOT FILE",
		Short:  "Make a backup of a snapshot that this master has kept",
		Hidden: true,
		Args:   args(cobra.ExactArgs(2)),
		RunE: func(c *cobra.Command, given []string) error {
			to, err := inventory.ParseRecipients(recipients)
			if err != nil {
				return usageError("--recipient: %v", err)
			}
			return backup.Pack(c.Context(), given[0], backup.Request{To: given[1], Recipients: to, Drover: ownVersion()})
		},
	}
	c.Flags().StringArrayVar(&recipients, "recipient", nil, "public `key` to encrypt it for (repeatable)")
	return c
}
