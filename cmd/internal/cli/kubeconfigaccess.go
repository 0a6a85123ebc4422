package cli

import (
	"os"
	"os/user"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/operation/kubeconfig"
)

// This file has the flags that say for whom a kubeconfig is, `drover kubeconfig list` and `drover kubeconfig revoke`.

func accessFlags(c *cobra.Command, r *kubeconfig.Request) {
	c.Flags().StringVar(&r.Name, "user", "", "`name` by which it is listed and revoked (default: your login, also under sudo)")
	c.Flags().StringVar(&r.Role, "role", kubeconfig.AdminRole, "`ClusterRole` that it has in all namespaces, such as view")
	c.Flags().DurationVar(&r.For, "for", 8*time.Hour, "how long it lasts, at most 8760h")
	c.Flags().BoolVar(&r.Emergency, "emergency", false, "do without the API: it cannot be revoked, and lasts 1h unless --for says otherwise")
	_ = c.RegisterFlagCompletionFunc("role", // fails only for an unknown flag
		cobra.FixedCompletions([]string{"view", "edit", "admin", kubeconfig.AdminRole}, cobra.ShellCompDirectiveNoFileComp))
}

// completeRequest fills in the defaults that depend on the caller and on other flags, and checks the request.
func completeRequest(c *cobra.Command, r *kubeconfig.Request) error {
	if !c.Flags().Changed("user") {
		r.Name = "operator"
		if name := os.Getenv("SUDO_USER"); name != "" {
			r.Name = name
		} else if u, err := user.Current(); err == nil {
			r.Name = u.Username
		}
	}
	if r.Emergency && !c.Flags().Changed("for") {
		r.For = time.Hour
	}
	if err := r.Check(); err != nil {
		return usageError("%v", err)
	}
	return nil
}

func kubeconfigListCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "list",
		Short: "Show who has a kubeconfig, with which role, and until when",
		Long: `list shows the kubeconfigs that can be revoked. It needs the API and changes nothing.
Those made with --emergency or by earlier versions of drover are not listed.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			all, err := kubeconfig.List(c.Context(), cluster, a.runOptions(nil).Options)
			if err != nil {
				return err
			}
			return a.view.Kubeconfigs(cluster.Name, all, time.Now(), format)
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}

func kubeconfigRevokeCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "Take back all kubeconfigs with a name",
		Long: `revoke takes the rights away from all kubeconfigs with this name, for good: a new one
with the same name does not bring them back. To take back one of several, give its
USER from ` + "`drover kubeconfig list`" + `. It needs the API, and does not wait for the fleet's lock.

Open watches and sessions go on until they end. What the holder has created stays,
also other credentials. See ` + "`drover help access`" + `.`,
		Example:           "  drover kubeconfig revoke alice",
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, given []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			revoked, err := kubeconfig.Revoke(c.Context(), cluster, given[0], a.runOptions(nil).Options)
			if err != nil {
				return err
			}
			return a.view.Revoked(revoked)
		},
	}
}
