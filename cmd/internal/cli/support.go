package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/support"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/listing"
)

// supportCommand returns `drover support`.
func supportCommand(a *app) *cobra.Command {
	var out string
	var request provision.SupportRequest
	c := &cobra.Command{
		Use:   "support [HOST…]",
		Short: "Write one archive for a colleague: status, plan, facts, journals, history",
		Long: `support writes a tar.gz file that only you can read, and prints its name. It has the
status, the BGP sessions, the plan, facts, versions, the inventory, the history, and the
end of the journals of drover's units: on the masters, on up to 10 troubled nodes, and
on the hosts that you name. Passwords, keys and tokens are taken out; names and
addresses stay.

It changes nothing and takes no lock. It also works when hosts, the API or etcd do not
answer: README.txt in the archive lists what could not be read, and why. Exit code 0:
the archive is written, whatever the cluster's health.`,
		Example: `  drover support
  drover support kube-node-7 --lines 5000 --out /tmp/prod1.tar.gz`,
		Args: args(cobra.ArbitraryArgs),
		RunE: func(c *cobra.Command, hosts []string) error {
			if request.Hosts = hosts; request.Entries < 1 {
				return usageError("--lines is %d: give 1 or more", request.Entries)
			}
			return writeSupport(c, a, request, out)
		},
	}
	c.Flags().StringVar(&out, "out", "", "the new `file` to write (default drover-support-CLUSTER-TIME.tar.gz)")
	c.Flags().IntVar(&request.Entries, "lines", 1000, "the `number` of journal entries of each unit; at most 512 KiB of them are kept")
	return c
}

// writeSupport writes the archive to a new file. A run that is stopped writes what it has read.
func writeSupport(c *cobra.Command, a *app, request provision.SupportRequest, out string) error {
	cluster, err := a.load()
	if err != nil {
		return err
	}
	for _, name := range request.Hosts {
		if _, listed := cluster.Host(name); !listed {
			return usageError("the inventory has no host %q: `drover inventory show` lists them", name)
		}
	}
	archive := support.Archive{Cluster: cluster, Version: ownBuild(), Made: time.Now(), Clean: a.secrets.CleanForeign}
	out = cmp.Or(out, support.Name(cluster.Name, archive.Made)+".tar.gz")
	file, err := os.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("cannot create the archive: %w: name a new file with --out", err)
	}
	progress := a.probeProgress(cluster, cluster.Hosts())
	archive.Support = provision.ReadSupport(c.Context(), cluster, a.runOptions(progress), request)
	progress.Close()
	if err := errors.Join(archive.Write(file), file.Close()); err != nil {
		return errors.Join(fmt.Errorf("cannot write the archive: %w", err), os.Remove(out))
	}
	if n := len(archive.Gaps); n > 0 {
		a.view.Warn("%s could not be read: README.txt in the archive says why", listing.Count(n, "part"))
	}
	return cmp.Or(a.view.Line(out), context.Cause(c.Context()))
}
