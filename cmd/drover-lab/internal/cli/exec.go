package cli

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/drover-lab/internal/lab"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file has the commands that run another program against a lab (a group of local test machines): ssh, router,
// logs and kubectl.

func (a *app) ssh() *cobra.Command {
	c := &cobra.Command{
		Use:   "ssh HOST [CMD…]",
		Short: "Log in to a machine of the lab, or run a command on it",
		Args:  args(cobra.MinimumNArgs(1)),
		RunE: func(_ *cobra.Command, given []string) error {
			dir, _, err := a.open(given[0])
			if err != nil {
				return err
			}
			return become(append([]string{"ssh", "-F", dir.SSHConfig()}, given...))
		},
	}
	c.Flags().SetInterspersed(false) // what follows HOST belongs to the command
	return c
}

// router returns the command that runs imish, the routing shell of a BIG-IP, on a lab router. The router emulates
// it.
func (a *app) router() *cobra.Command {
	c := &cobra.Command{
		Use:     "router BIGIP [show …]",
		Short:   "Talk to a router as to a BIG-IP: its imish, or one show command",
		Example: "  drover-lab router f5-a show ip bgp summary",
		Args:    args(cobra.MinimumNArgs(1)),
		RunE: func(_ *cobra.Command, given []string) error {
			dir, m, err := a.open(given[0])
			if err != nil {
				return err
			}
			if m.Role != topology.Router {
				return fmt.Errorf("%s is a %s, not a router", m.Name, m.Role)
			}
			argv := []string{"ssh", "-F", dir.SSHConfig()}
			if len(given) == 1 {
				return become(append(argv, "-t", m.Name, "imish"))
			}
			return become(append(argv, m.Name, "imish -e "+quote(strings.Join(given[1:], " "))))
		},
	}
	c.Flags().SetInterspersed(false)
	return c
}

func (a *app) logs() *cobra.Command {
	c := &cobra.Command{
		Use:   "logs HOST [JOURNALCTL OPTION…]",
		Short: "Show a machine's journal, also of one that is off",
		Long: `logs shows a machine's journal, read from its disk: also of a machine that is
off or cut from the network. Options behind HOST go to journalctl. Of the mirror
it shows the log.`,
		Example: "  drover-lab logs kube-master-1 -u ssh -f",
		Args:    args(cobra.MinimumNArgs(1)),
		RunE: func(_ *cobra.Command, given []string) error {
			dir, m, err := a.open(given[0], topology.Mirror)
			if err != nil {
				return err
			}
			// The mirror, which serves the cluster's software, is a plain process and has no journal.
			if m.Name == topology.Mirror {
				return become([]string{"cat", dir.Path("mirror", "mirror.log")})
			}
			if m.Kind == topology.VM {
				return fmt.Errorf("%s is a VM, whose disk only it can read: run `drover-lab ssh %[1]s sudo journalctl`, or read %s", m.Name, dir.Machine(m.Name, "console.log"))
			}
			// "upper" is the writable overlayfs layer of the machine's disk, which is readable even if the machine
			// is off.
			return become(append([]string{"journalctl", "-D", dir.Machine(m.Name, "upper/var/log/journal")}, given[1:]...))
		},
	}
	c.Flags().SetInterspersed(false)
	return c
}

func (a *app) kubectl() *cobra.Command {
	return &cobra.Command{
		Use:   "kubectl …",
		Short: "Run the kubectl that the lab serves, on the lab's cluster",
		Long: `kubectl runs the kubectl that the lab serves, with all that follows. It uses the file
"kubeconfig" in the lab's directory, which goes away with the lab; KUBECONFIG names
another one.`,
		Example: `  (umask 077; drover -i examples/lab kubeconfig - > /var/lib/drover-lab/lab/kubeconfig)
  drover-lab kubectl get nodes -o wide`,
		DisableFlagParsing: true, // all flags are passed to kubectl
		RunE: func(c *cobra.Command, given []string) error {
			if len(given) == 0 || given[0] == "--help" || given[0] == "-h" {
				return c.Help()
			}
			labs := a.labs()
			name, err := labs.Find(a.lab)
			if err != nil {
				return err
			}
			dir := labs.Root.Lab(name)
			program, err := lab.Served(dir, "kubectl")
			if err != nil {
				return err
			}
			if os.Getenv("KUBECONFIG") == "" {
				given = append([]string{"--kubeconfig=" + dir.Path("kubeconfig")}, given...)
			}
			return become(append([]string{program}, given...))
		},
	}
}

// open returns the directory of the selected lab and the machine named party. If party is one of the names in also,
// such as the mirror's, it need not be a machine, and only the Name of the result is set.
func (a *app) open(party string, also ...string) (state.Dir, topology.Machine, error) {
	labs := a.labs()
	name, err := labs.Find(a.lab)
	if err != nil {
		return state.Dir{}, topology.Machine{}, err
	}
	dir := labs.Root.Lab(name)
	if slices.Contains(also, party) {
		return dir, topology.Machine{Name: party}, nil
	}
	m, err := labs.Machine(name, party)
	return dir, m, err
}

// become replaces this process with a program (execve), which inherits the terminal and signals.
func become(argv []string) error {
	path, err := exec.LookPath(argv[0])
	if err != nil {
		return fmt.Errorf("%w: `drover-lab up` installs it", err)
	}
	return fmt.Errorf("%s: %w", path, syscall.Exec(path, argv, os.Environ()))
}

// quote quotes s as a single word for a POSIX shell.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
