package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/kubeconfigfile"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation/kubeconfig"
)

// kubeconfigCommand returns `drover kubeconfig`, which gives kubectl access to the cluster.
func kubeconfigCommand(a *app) *cobra.Command {
	name, provider := "", ""
	var request kubeconfig.Request
	c := &cobra.Command{
		Use:   "kubeconfig [FILE]",
		Short: "Add the cluster to your kubeconfig, or print one",
		Long: `kubeconfig issues a certificate with a name, a role and an end: yours, cluster-admin
and in 8 hours, unless flags say otherwise. It can be revoked by that name. The cluster
is added to a kubeconfig file, where the context has the cluster's name:

  drover kubeconfig        adds it to the file that kubectl reads
  drover kubeconfig FILE   adds it to this file, which is created if necessary
  drover kubeconfig -      prints a kubeconfig of this cluster alone

What it prints has a private key: keep it out of logs, and out of files that others read.

Other contexts, clusters and users in the file stay, and so does the current context.
Comments are lost. Only you can read the file afterwards. Run the command again to renew
the certificate.

An entry of the same name that belongs to another cluster is never overwritten: give this
cluster another name with --context.

The server in it is the endpoint of the inventory's api block, or else the first master
whose API server is ready. It is enough that one master answers.

The role is given by a write to the API. If that is not possible, --emergency issues an
administrator's certificate without it. That one cannot be revoked.

With --oidc the kubeconfig has no certificate and no secret, so you can hand it to all
users. They sign on at the provider of the inventory's oidc block, through kubectl's
plugin kubelogin. Its context is CLUSTER-NAME, with the name of that block.`,
		Example: `  drover kubeconfig
  drover kubeconfig alice.conf --user alice --role view --for 720h
  drover kubeconfig users.conf --oidc`,
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault), // files
		Args:              args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, given []string) error {
			if c.Flags().Changed("context") && name == "" {
				return usageError("--context is empty: give the context a name")
			}
			if err := completeRequest(c, &request); err != nil {
				return err
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			issue := func() ([]byte, error) {
				return kubeconfig.Issue(c.Context(), cluster, request, a.runOptions(nil).Options)
			}
			if c.Flags().Changed("oidc") {
				if slices.ContainsFunc([]string{"user", "role", "for", "emergency"}, c.Flags().Changed) {
					return usageError("--oidc takes no --user, --role, --for or --emergency: users and their roles come from the provider and the oidc block")
				}
				if len(given) > 0 && provider == onlyProvider && slices.ContainsFunc(cluster.OIDC, func(o inventory.OIDC) bool { return o.Name == given[0] }) {
					return usageError("write --oidc=%s for that provider, or ./%[1]s for a file of that name", given[0])
				}
				block, err := chooseProvider(cluster, provider)
				if err != nil {
					return err
				}
				name = cmp.Or(name, cluster.Name+"-"+block.Name)
				issue = func() ([]byte, error) {
					return kubeconfig.SignOn(c.Context(), cluster, block, a.runOptions(nil).Options)
				}
			}
			name = cmp.Or(name, cluster.Name)
			// Check the file first, so that no certificate is issued that cannot be stored.
			file, err := kubeconfigFile(given, name)
			if err != nil {
				return err
			}
			content, err := issue()
			if err != nil {
				return err
			}
			login, err := kubeconfigfile.NewLogin(name, content)
			if err != nil {
				return err
			}
			if request.Emergency {
				a.view.Warn("this kubeconfig cannot be revoked: its holder is an administrator until %s", listing.Minute(login.Until()))
			}
			if file != nil {
				return mergeKubeconfig(a, c, *file, login, len(given) > 0)
			}
			if content, err = login.File(); err != nil {
				return err
			}
			_, err = a.streams.Out.Write(content)
			return err
		},
	}
	c.Flags().StringVar(&name, "context", "", "`name` of the context, the cluster and the user in the file (default: the cluster's)")
	accessFlags(c, &request)
	c.Flags().StringVar(&provider, "oidc", "", "sign on at the provider of the oidc block; of several, write --oidc=`NAME`")
	c.Flags().Lookup("oidc").NoOptDefVal = onlyProvider
	c.AddCommand(kubeconfigListCommand(a), kubeconfigRevokeCommand(a))
	return c
}

// onlyProvider is the value of --oidc without a name.
const onlyProvider = "*"

// chooseProvider returns the oidc block that --oidc names.
func chooseProvider(c *inventory.Cluster, name string) (inventory.OIDC, error) {
	var names []string
	for _, o := range c.OIDC {
		if names = append(names, o.Name); o.Name == name || name == onlyProvider && len(c.OIDC) == 1 {
			return o, nil
		}
	}
	if names == nil {
		return inventory.OIDC{}, usageError("the inventory has no oidc block: see `drover help signon`")
	}
	return inventory.OIDC{}, usageError("write --oidc=NAME, with one of these: %s", strings.Join(names, ", "))
}

// kubeconfigFile returns the file to merge into, or nil for standard output. given holds the command's arguments,
// and name is the name of the context.
func kubeconfigFile(given []string, name string) (*kubeconfigfile.File, error) {
	switch {
	case len(given) == 0:
		f, err := kubeconfigfile.Default(name)
		return &f, err
	case given[0] == "-":
		return nil, nil
	case given[0] == "":
		return nil, usageError("the name of the file is empty")
	}
	f := kubeconfigfile.File{Path: given[0]}
	return &f, f.Check()
}

// mergeKubeconfig adds the login to the file and prints a kubectl command to try. named means that
// the user chose the file, so kubectl needs --kubeconfig.
func mergeKubeconfig(a *app, c *cobra.Command, file kubeconfigfile.File, login kubeconfigfile.Login, named bool) error {
	again, use := c.CommandPath(), "kubectl"
	if named {
		again += " " + host.Quote(file.Path)
		use += " --kubeconfig " + host.Quote(file.Path)
	}
	out, err := file.Merge(c.Context(), login)
	if conflict := (*kubeconfigfile.ConflictError)(nil); errors.As(err, &conflict) {
		return diag.WithFix(err, fmt.Sprintf("`%s --context NAME` adds this cluster by another name; if the other is gone for good: `%s`",
			again, deleteCommands(conflict)))
	}
	if err != nil {
		return err
	}
	done := "added the context %s to %s"
	if out.Renewed {
		done = "renewed the context %s in %s"
	}
	if done = fmt.Sprintf(done, login.Name, file.Path); login.Until().IsZero() {
		done += "; it needs kubectl's plugin kubelogin"
	} else {
		done += "; its certificate ends on " + listing.Minute(login.Until())
	}
	if out.Current {
		done += "; it is the current context"
	}
	a.view.Note(done)
	a.view.Note(fmt.Sprintf("try it: %s --context %s get nodes", use, host.Quote(login.Name)))
	// Standard output alone goes to an empty file: the user probably expected the kubeconfig to be written there.
	if out, errs := redirectTarget(a.streams.Out), redirectTarget(a.streams.Err); out != nil && out.Size() == 0 && errs == nil {
		a.view.Note(fmt.Sprintf("nothing is printed, so the file that takes the output stays empty: `%s -` prints a kubeconfig", c.CommandPath()))
	}
	return nil
}

// redirectTarget returns the regular file that out is redirected to, as in `drover kubeconfig >
// FILE`, or nil.
func redirectTarget(out io.Writer) fs.FileInfo {
	f, ok := out.(*os.File)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}

// deleteCommands returns the kubectl commands that delete the conflicting entries.
func deleteCommands(e *kubeconfigfile.ConflictError) string {
	var all []string
	for _, c := range e.Conflicts {
		all = append(all, fmt.Sprintf("kubectl --kubeconfig %s config delete-%s %s", host.Quote(e.File), c.Kind, host.Quote(e.Name)))
	}
	return strings.Join(all, "; ")
}
