package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/cli/ask"
	"github.com/droverctl/drover/cmd/internal/redact"
	"github.com/droverctl/drover/cmd/internal/runlog"
	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/plan/report"
)

// This file has drover's root command with its global flags, and loads the inventory for the subcommands.

// Streams are where a command reads and writes.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// app holds what all commands share: the streams and the root command's flags.
type app struct {
	streams   Streams
	view      view.View         // renders results and messages
	inventory []string          // the paths given with -i
	options   inventory.Options // --var and --var-file
	logDir    string            // --log-dir
	secrets   redact.Cleaner    // removes known secrets from messages
	terminal  ask.Terminal      // prompts for passwords
	askSudo   bool              // --ask-become-pass
	// sudoPassword returns the password from the prompt; nil without --ask-become-pass.
	sudoPassword func(context.Context) (string, error)
	log          *runlog.Log // the log file of this run; nil for commands that keep none

	input   *bufio.Reader  // reads answers to prompts; nil before the first
	command *cobra.Command // the running command; nil until the command line is parsed
	changes bool           // the run has started to change hosts

	deadline       deadline // --deadline and its timers
	nonInteractive bool     // no prompts, and no removal of hosts
}

// Run runs drover with its arguments and returns the exit code.
func Run(ctx context.Context, args []string, s Streams) int {
	a := &app{streams: s, deadline: newDeadline()}
	a.view = view.View{Out: s.Out, Err: s.Err, Screen: view.NewScreen(s.Err, os.Getenv), Clean: a.secrets.Clean}
	ended := make(chan int, 1)
	go func() { ended <- a.run(ctx, args) }()
	select {
	case code := <-ended:
		return code
	case <-a.deadline.over: // the process exits, which ends any goroutine that hangs
		return a.abandon(ctx)
	}
}

// abandon gives up on a run that has passed its deadline, and returns the exit code. Printing the error has a
// timeout of its own, because writing to standard error may block too.
func (a *app) abandon(ctx context.Context) int {
	err := fmt.Errorf("%w and cut off: it did not end in time; a lock that it held is free when its lease ends; the same command goes on", &DeadlineError{Limit: a.deadline.limit})
	written := make(chan struct{})
	go func() {
		defer close(written)
		fmt.Fprintf(a.streams.Err, "drover: %v\n", err)
	}()
	select {
	case <-written:
	case <-time.After(overtime / 2):
	}
	return exitCode(ctx, err)
}

// run executes the command. Unlike Run, it waits for it without a limit.
func (a *app) run(ctx context.Context, args []string) int {
	defer func() { a.deadline.end() }()
	root := a.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && a.command == nil {
		err = codeError{exitUsage, err} // cobra rejected the command line
	}
	if err != nil && a.command != nil {
		err = withDeadline(a.command.Context(), host.WithSlowFix(err))
	}
	a.view.Error(err, quiet(err))
	code := exitCode(ctx, err)
	if path := a.log.Path(); err != nil && a.changes && path != "" {
		a.view.Note("log: " + path)
	}
	a.log.End(code)
	return code
}

// quiet reports whether err needs no message: it only carries an exit code, or the reader of the
// output has closed the pipe, as head does.
func quiet(err error) bool {
	own, ok := err.(codeError)
	return ok && own.err == nil || isOutputClosed(err)
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "drover",
		Short: "Kubernetes on machines that Puppet manages, behind BIG-IPs",
		Long: `drover installs and runs Kubernetes on machines that your team already has, over
SSH. You describe the cluster in an inventory: a directory of *.hcl files.`,
		SilenceUsage: true, SilenceErrors: true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			// Repeat is added to the drover commands that the output suggests.
			a.command, a.view.Repeat = c, a.inventoryFlags()
			if a.askSudo && a.nonInteractive {
				return usageError("--ask-become-pass asks, and --non-interactive forbids that: write ssh { become_password = file(…) } into the inventory")
			}
			if a.nonInteractive || c.Name() == checkName { // Puppet may read the output
				a.streams.Out, a.streams.Err = view.ASCII(a.streams.Out), view.ASCII(a.streams.Err)
				a.view.Out, a.view.Err = a.streams.Out, a.streams.Err
			}
			// A command that changes hosts must go on if the reader of its output exits. The output then goes to
			// the run's log.
			if takesLock(c) {
				a.view.Out = logOnWriteError{to: a.streams.Out, keep: func() report.Sink { return a.view.Keep }}
			}
			return a.deadline.begin(c)
		},
	}
	root.Version = ownBuild().Line()
	root.SetVersionTemplate("{{.Version}}\n")
	// cobra's default flag would also reserve -v
	root.Flags().Bool("version", false, "print drover's version in one line")
	root.SetIn(a.streams.In)
	root.SetOut(a.streams.Out)
	root.SetErr(a.streams.Err)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return fmt.Errorf("%w: see `%s --help`", err, c.CommandPath())
	})
	flags := root.PersistentFlags()
	flags.StringArrayVarP(&a.inventory, "inventory", "i", nil,
		"`path` of the inventory: a directory of *.hcl and *.hcl.json files, or a file (repeatable; default $DROVER_INVENTORY, else the current directory)")
	flags.StringArrayVar(&a.options.Vars, "var", nil, "set a variable of the inventory, as in `NAME=VALUE` (repeatable)")
	flags.StringArrayVar(&a.options.VarFiles, "var-file", nil, "`file` of variables: NAME = VALUE lines, or a JSON object (repeatable)")
	a.view.Log = view.LogText
	flags.Var(&a.view.Log, "log-format", "`format` of messages on standard error: text or json (see `drover help logs`)")
	flags.StringVar(&a.logDir, "log-dir", "", "`directory` for run logs, or none (default $XDG_STATE_HOME/drover/runs; see `drover help logs`)")
	flags.DurationVar(&a.deadline.limit, "deadline", 0, "time limit of the run, such as 40m; it stops in time, as on SIGTERM (default: none; for check: 1m)")
	flags.BoolVar(&a.nonInteractive, "non-interactive", false, "never prompt, and remove no host; apply, upgrade and node add need no --auto-approve")
	flags.BoolVarP(&a.askSudo, "ask-become-pass", "K", false, "ask on the terminal for the password that sudo wants, where the inventory has no become_password")
	root.AddCommand(
		validateCommand(a),
		factsCommand(a),
		preflightCommand(a),
		capacityCommand(a),
		checkCommand(a),
		planCommand(a),
		applyCommand(a),
		upgradeCommand(a),
		statusCommand(a),
		supportCommand(a),
		certsCommand(a),
		resetCommand(a),
		kubeconfigCommand(a),
		historyCommand(a),
		backupCommand(a),
		group("artifacts", "Pin what hosts install, and bring it to a registry, a file or the hosts",
			artifactsLockCommand(a), artifactsCopyCommand(a), artifactsBundleCommand(a), artifactsStageCommand(a)),
		group("etcd", "Take a snapshot of etcd, give it room again, or recover it", etcdSnapshotCommand(a), etcdDefragCommand(a), etcdRecoverCommand(a)),
		group("bigip", "Show the Services that the BIG-IPs serve, or test a BIG-IP", bigIPServicesCommand(a), bigIPSelftestCommand(a)),
		group("bgp", "Show the BGP sessions and what to enter on a BIG-IP; change passwords", bgpPasswordCommand(a), bgpRenderCommand(a), bgpStatusCommand(a)),
		group("inventory", "Create, import, show or format an inventory", inventoryInitCommand(a), inventoryShowCommand(a), inventoryFmtCommand(a),
			group("import", "Import hosts from another system", inventoryImportCommand(a))),
		group("node", "Add, drain, remove and replace nodes and masters",
			nodeAddCommand(a), nodeRemoveCommand(a), nodeReplaceCommand(a), nodeDrainCommand(a), nodeCordonCommand(a), nodeUncordonCommand(a)),
		group("lock", "Show which run holds the fleet's lock, or break the lock of a dead run", lockShowCommand(a), lockBreakCommand(a)),
		controllerCommand(a),
		snapshotJobCommand(a), balanceCommand(a),
		versionCommand(a),
		manCommand(a),
		askThroughCommand(a),
		helpExitCodes(),
		helpLogs(),
	)
	help := helpCommand(a)
	root.SetHelpCommand(help)
	root.AddCommand(help)
	arrange(root)
	a.complete(root)
	return root
}

// group returns a command that only has subcommands. It rejects an unknown subcommand, for which
// cobra would print help and exit with 0.
func group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short}
	c.AddCommand(verbs...)
	var names []string
	for _, v := range verbs {
		names = append(names, v.Name())
	}
	slices.Sort(names)
	c.RunE = func(*cobra.Command, []string) error { return nil } // Args refuses every call
	c.Args = func(c *cobra.Command, given []string) error {
		what := "needs a command"
		if len(given) > 0 {
			what = fmt.Sprintf("has no command %q", given[0])
		}
		return usageError("%s %s: use one of these: %s", c.CommandPath(), what, strings.Join(names, ", "))
	}
	return c
}

// args wraps a cobra argument check so that its errors refer to --help.
func args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, given []string) error {
		if err := check(c, given); err != nil {
			return fmt.Errorf("%w: see `%s --help`", err, c.CommandPath())
		}
		return nil
	}
}

// outputFlag adds -o to a command.
func outputFlag(c *cobra.Command, format *view.Format) {
	*format = view.Text
	c.Flags().VarP(format, "output", "o", "text or json")
}

// paths returns the files and directories of the inventory.
func (a *app) paths() []string {
	if len(a.inventory) > 0 {
		return a.inventory
	}
	if list := filepath.SplitList(os.Getenv("DROVER_INVENTORY")); len(list) > 0 {
		return list
	}
	return []string{"."}
}

// inventoryFlags returns the flags that select the inventory, for use in suggested commands. It
// omits the values of variables, which may be passwords.
func (a *app) inventoryFlags() string {
	var flags []string
	for _, path := range a.inventory {
		flags = append(flags, "-i "+host.Quote(path))
	}
	for _, file := range a.options.VarFiles {
		flags = append(flags, "--var-file "+host.Quote(file))
	}
	for _, set := range a.options.Vars {
		name, _, _ := strings.Cut(set, "=")
		flags = append(flags, "--var "+name+"=…")
	}
	return strings.Join(flags, " ")
}

// read loads the inventory and shows its warnings. Its error is a diag.Problems.
func (a *app) read() (*inventory.Cluster, error) {
	c, problems := a.options.Load(a.paths()...)
	if c == nil {
		return nil, problems
	}
	a.hideSecrets(c)
	a.stretchLimits(c)
	a.view.Problems(problems)
	return c, nil
}

// readSilently loads the inventory without showing warnings.
func (a *app) readSilently() (*inventory.Cluster, error) {
	c, problems := a.options.Load(a.paths()...)
	if c == nil {
		return nil, problems
	}
	a.hideSecrets(c)
	a.stretchLimits(c)
	return c, nil
}

// hideSecrets registers the inventory's secrets, so that they are redacted from messages.
func (a *app) hideSecrets(c *inventory.Cluster) {
	for _, secret := range c.Secrets() {
		a.secrets.Hide(secret)
	}
}

// load is the first step of most commands that contact hosts. It opens the run log, loads the inventory and checks
// that it is complete enough to provision a cluster. With --ask-become-pass it prompts for the sudo password.
func (a *app) load() (*inventory.Cluster, error) {
	a.keepLog()
	c, err := a.read()
	if err != nil {
		return nil, err
	}
	if err := c.ReadyToProvision().Err(); err != nil {
		return nil, err
	}
	if a.askSudo {
		if err := a.askForSudo(a.command.Context()); err != nil {
			return nil, err
		}
	}
	return c, nil
}
