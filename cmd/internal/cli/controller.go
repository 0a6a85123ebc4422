package cli

import (
	"log/slog"
	"net/netip"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/controller"
	"github.com/droverctl/drover/provision/controller/snapshots"
)

func controllerCommand(a *app) *cobra.Command {
	o := controller.Defaults()
	c := &cobra.Command{
		Use:   "controller",
		Short: "Run the service that apply installs on the masters",
		Long: `Run drover's controller until it is stopped. You need not call this: apply installs
it on the masters as drover-controller.service. One master leads: it approves the
kubelets' requests for serving certificates and takes snapshots of etcd. Each master
renews its own certificates. It reads no inventory.`,
		Example: "  drover controller",
		Args:    args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if o.Host, err = os.Hostname(); err != nil {
				return err
			}
			o.Version, o.Log = ownVersion(), slog.New(slog.NewTextHandler(a.streams.Err, nil))
			o.ChildLog = a.streams.Err
			if a.view.Log != view.LogText {
				o.Log = slog.New(slog.NewJSONHandler(a.streams.Err, nil))
			}
			debug.SetGCPercent(20) // it is idle nearly always, so memory counts more than processor time
			runtime.GOMAXPROCS(2)  // each further processor costs memory for its caches
			return controller.Run(c.Context(), o)
		},
	}
	c.Flags().StringVar(&o.Kubeconfig, "kubeconfig", o.Kubeconfig, "`file` by which it reaches the API")
	c.Flags().StringVar(&o.Listen, "listen", o.Listen, "`address` on which it serves /healthz and /metrics")
	c.Flags().Func("answer", "a `network` that it answers there, besides loopback (repeatable)", func(text string) error {
		network, err := netip.ParsePrefix(text)
		o.Answer = append(o.Answer, network)
		return err
	})
	c.Flags().DurationVar(&o.CertificateLifetime, "certificate-lifetime", o.CertificateLifetime, "`duration` for which it renews certificates")
	c.Flags().DurationVar(&o.Snapshots.Every, "snapshot-every", o.Snapshots.Every, "`duration` between two snapshots of etcd; 0s for none")
	c.Flags().StringVar(&o.Snapshots.Directory, "snapshot-directory", "", "`directory` that snapshots are copied to")
	c.Flags().StringArrayVar(&o.Snapshots.Command, "snapshot-command", nil, "a `word` of the command that gets each snapshot; once for each word")
	c.Flags().StringArrayVar(&o.Snapshots.Recipients, "backup-recipient", nil, "a public `key` that backups are encrypted for; they are delivered instead of snapshots")
	return c
}

// snapshotJobCommand is what the controller's timer runs on a master, outside the controller's sandbox and memory limit.
func snapshotJobCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    snapshots.JobCommand + " JOB",
		Short:  "Take, pack or copy a snapshot of this master's etcd for the controller",
		Args:   args(cobra.ExactArgs(1)),
		Hidden: true,
		RunE: func(c *cobra.Command, given []string) error {
			return snapshots.Work(c.Context(), given[0], a.streams.Out)
		},
	}
}

// controllerBinary returns the binary that masters get as their controller. It opens no file.
func controllerBinary() provision.Binary {
	b := provision.Binary{Path: os.Getenv("DROVER_CONTROLLER"), Version: ownVersion()}
	if b.Path == "" && runtime.GOOS == "linux" && runtime.GOARCH == "amd64" {
		b.Path = "/proc/self/exe" // still this version if a package manager replaces drover during the run
	}
	return b
}

// balanceCommand is the child in which the controller runs its loop for Services.
func balanceCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    controller.BalanceCommand,
		Short:  "Serve Services on the BIG-IPs, for the controller",
		Hidden: true,
		Args:   args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			runtime.GOMAXPROCS(2)
			return controller.Balance(c.Context(), a.streams.In, a.streams.Out, slog.New(slog.NewTextHandler(a.streams.Err, nil)))
		},
	}
}
