package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/apply"
	"github.com/droverctl/drover/provision/operation/drain"
	"github.com/droverctl/drover/provision/operation/remove"
	"github.com/droverctl/drover/provision/operation/upgrade"
)

// This file has the commands `drover node add`, `remove`, `drain`, `cordon` and `uncordon`. It also has the flags
// for draining and removing nodes, which plan, apply and `node replace` share.

func nodeAddCommand(a *app) *cobra.Command {
	var run runFlags
	c := &cobra.Command{
		Use:   "add NAME…",
		Short: "Make nodes of hosts that are new in the inventory",
		Long: `add does what "drover apply" would do for the named new kube-nodes, and contacts only
them, the masters and the BIG-IPs. It succeeds when each node is Ready, a pod on it
got an address, and the readable BIG-IPs have its BGP session and the route to its
address block.`,
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, names []string) error {
			run.yes = run.yes || a.nonInteractive // safe to approve: it removes no host
			cluster, err := a.load()
			if err == nil {
				err = checkAdded(cluster, unique(names))
			}
			if err != nil {
				return err
			}
			return a.operate(c, cluster, apply.Add{Nodes: unique(names)}, run)
		},
	}
	run.add(c)
	return c
}

func nodeRemoveCommand(a *app) *cobra.Command {
	run := runFlags{done: "removed"}
	var flags removeFlags
	c := &cobra.Command{
		Use:   "remove NAME…",
		Short: "Take nodes and masters out of the cluster, and what drover made off their hosts",
		Long: `remove takes machines out of the cluster, whether or not the inventory still lists
them. It cordons them, withdraws their service routes and verifies that on the
readable BIG-IPs, drains them one at a time, removes them from the BIG-IPs, resets
their hosts, deletes their Nodes, and waits until their address blocks are released.
If it is interrupted, run it again.

For a master it first takes a verified etcd snapshot on one that stays. After the
drain it removes the master from all hosts' load balancers without restarting
kubelets, stops its API server, moves the etcd leadership, removes its etcd member,
and resets the host. Masters are removed one at a time. No flag removes the last
master, or one that the quorum needs.

It refuses, and names the flag that overrides the refusal, if pods would not fit
elsewhere, a PodDisruptionBudget allows no disruption, pods have no controller or use
emptyDir volumes, or a host is unreachable. --unreachable removes a dead host. That
machine cannot rejoin by itself: only drover creates Nodes, and etcd rejects a removed
member. But if another machine gets its name, both could run as that node, so drover
warns when such a name is reused.

"drover plan --prune NAME" previews the removal, and "drover apply --prune NAME"
combines it with an apply. If the inventory still lists the machine, the next apply
adds it again.`,
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, names []string) error {
			cluster, err := a.load()
			o := flags.options(names)
			if err == nil {
				err = checkRemoval(a, c, cluster, o)
			}
			if err != nil {
				return err
			}
			run.shows = a.fullPlan(named("prune", o.Names))
			return a.operate(c, cluster, remove.Operation{Options: o}, run)
		},
	}
	run.add(c)
	flags.add(c)
	return c
}

func nodeDrainCommand(a *app) *cobra.Command {
	run := runFlags{done: "drained"}
	var flags drainFlags
	c := &cobra.Command{
		Use:   "drain NAME…",
		Short: "Cordon nodes and move their pods elsewhere",
		Long: `drain cordons the nodes and evicts their pods, one node at a time. It respects
disruption budgets and grace periods, and leaves the pods of DaemonSets. After the
timeout it reports what blocks each remaining pod. If BIG-IPs serve Services, the node's
pool members there are drained first: see "drover help services".

drain waits until the evicted pods are ready elsewhere, but does not check beforehand that
there is room for them. A Service whose pods find none is down until you uncordon the node.`,
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, names []string) error {
			cluster, err := a.load()
			if err == nil {
				err = checkTimeout(flags.options())
			}
			if err != nil {
				return err
			}
			return a.operate(c, cluster, drain.Drain{Nodes: unique(names), Options: flags.options()}, run)
		},
	}
	run.add(c)
	flags.add(c)
	return c
}

func nodeCordonCommand(a *app) *cobra.Command {
	return schedulingCommand(a, &cobra.Command{
		Use: "cordon NAME…", Short: "Keep new pods off nodes",
		Long: "cordon keeps new pods off the nodes. Running pods stay.",
	}, func(nodes []string) operation.Operation { return drain.Cordon{Nodes: nodes} })
}

func nodeUncordonCommand(a *app) *cobra.Command {
	return schedulingCommand(a, &cobra.Command{
		Use: "uncordon NAME…", Short: "Let pods on nodes again",
		Long: `uncordon makes the nodes schedulable again. It also restores service routes that an
unfinished removal has withdrawn, and the nodes' pool members on the BIG-IPs.`,
	}, func(nodes []string) operation.Operation { return drain.Uncordon{Nodes: nodes} })
}

// schedulingCommand adds the arguments, flags and run function to c, the cordon or uncordon command. Both are
// easy to undo, so they do not ask for confirmation.
func schedulingCommand(a *app, c *cobra.Command, of func(nodes []string) operation.Operation) *cobra.Command {
	run := runFlags{yes: true}
	c.Args = args(cobra.MinimumNArgs(1))
	c.RunE = func(c *cobra.Command, names []string) error {
		cluster, err := a.load()
		if err != nil {
			return err
		}
		return a.operate(c, cluster, of(unique(names)), run)
	}
	run.lock.add(c)
	return c
}

// unique returns the names sorted and without duplicates.
func unique(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// checkRemoval validates a removal before any host is contacted. At least one master of the inventory must stay.
func checkRemoval(a *app, cmd *cobra.Command, c *inventory.Cluster, o remove.Options) error {
	if takesLock(cmd) { // false for `drover plan`, which may preview a removal without an operator
		if err := a.requireOperator("removes no host", "drover node remove NAME --auto-approve"); err != nil {
			return err
		}
	}
	if err := checkTimeout(o.Drain); err != nil {
		return err
	}
	for _, h := range c.KubeMasters {
		if !slices.Contains(o.Names, h.Name) {
			return nil
		}
	}
	return usageError("%s cannot be removed: the inventory names no master that would stay. If the cluster has others, name them in it; the last one is never removed: `drover reset` ends a cluster", strings.Join(o.Names, ", "))
}

// checkAdded refuses hosts that cannot be added as nodes.
func checkAdded(c *inventory.Cluster, names []string) error {
	for _, name := range names {
		h, known := c.Host(name)
		switch {
		case h.Role == inventory.RoleMaster:
			return usageError("%s is a master, and node add is for kube-nodes only", name)
		case !known:
			return usageError("the inventory has no kube_node %q: it has %s",
				name, strings.Join(inventory.Names(c.KubeNodes), ", "))
		}
	}
	return nil
}

// drainFlags configure a drain. Except for --if-stuck and --skip-bigip-wait, they are named after the flags of `kubectl drain`.
type drainFlags struct {
	force, emptyDir, noEviction bool  // --force, --delete-emptydir-data, --disable-eviction
	skipBigIP                   bool  // --skip-bigip-wait
	grace                       int64 // in seconds; negative: each pod's own grace period
	timeout                     time.Duration
	stuck                       stuckFlag
}

func (f *drainFlags) add(c *cobra.Command) {
	flags := c.Flags()
	flags.BoolVar(&f.force, "force", false, "also evict pods without a controller: they are lost")
	flags.BoolVar(&f.emptyDir, "delete-emptydir-data", false, "also evict pods with emptyDir volumes: that data is lost")
	flags.BoolVar(&f.noEviction, "disable-eviction", false, "delete pods instead of evicting them: disruption budgets are ignored")
	flags.BoolVar(&f.skipBigIP, "skip-bigip-wait", false, "evict pods before the BIG-IPs have drained them: requests may fail")
	flags.Int64Var(&f.grace, "grace-period", -1, "`seconds` for pods to terminate (-1: each pod's own setting)")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Minute, "how long draining one node may take")
	f.stuck = stuckFlag(operation.LeftCordoned)
	flags.Var(&f.stuck, "if-stuck", "how to leave a node whose drain times out: cordoned or schedulable")
}

// checkTimeout rejects an unlimited drain.
func checkTimeout(o operation.DrainOptions) error {
	if o.Limit <= 0 {
		return usageError("--timeout must be greater than 0; got %s", o.Limit)
	}
	return nil
}

func (f *drainFlags) options() operation.DrainOptions {
	var o operation.DrainOptions
	o.Force, o.DeleteEmptyDir, o.DisableEviction, o.SkipBigIPWait = f.force, f.emptyDir, f.noEviction, f.skipBigIP
	if f.grace >= 0 {
		o.GraceSeconds = &f.grace
	}
	// Settle waits until the evicted pods are ready elsewhere before the next node is drained.
	o.Limit, o.IfStuck, o.Settle = f.timeout, operation.IfStuck(f.stuck), true
	return o
}

// stuckFlag is the value of --if-stuck: whether a node whose drain times out stays cordoned or becomes schedulable.
type stuckFlag string

func (f *stuckFlag) String() string { return string(*f) }
func (f *stuckFlag) Type() string   { return "word" }
func (f *stuckFlag) Words() []string {
	return []string{string(operation.LeftCordoned), string(operation.LeftSchedulable)}
}
func (f *stuckFlag) Set(s string) error {
	switch operation.IfStuck(s) {
	case operation.LeftCordoned, operation.LeftSchedulable:
		*f = stuckFlag(s)
		return nil
	}
	return fmt.Errorf("want %s or %s", operation.LeftCordoned, operation.LeftSchedulable)
}

// removeFlags configure a removal.
type removeFlags struct {
	drainFlags
	// unreachable permits removing machines that drover cannot connect to. withoutRoom permits removing nodes whose
	// pods do not fit on the other nodes.
	unreachable, withoutRoom bool
}

func (f *removeFlags) add(c *cobra.Command) {
	f.drainFlags.add(c)
	c.Flags().BoolVar(&f.unreachable, "unreachable", false, "also remove unreachable machines, without resetting them")
	c.Flags().BoolVar(&f.withoutRoom, "without-room", false, "remove nodes even if their pods would not fit elsewhere")
}

func (f *removeFlags) options(names []string) remove.Options {
	o := remove.Options{Names: unique(names), Drain: f.drainFlags.options(), Unreachable: f.unreachable, WithoutRoom: f.withoutRoom}
	o.Drain.Settle = !f.withoutRoom // without room, the evicted replicas may never be ready again
	return o
}

// pruneFlags select the operation of plan and apply: --prune, and for plan also --replace and --upgrade.
type pruneFlags struct {
	names, replaced   []string // the hosts given with --prune, and with --replace
	upgrade, webhooks bool
	removeFlags
}

func (f *pruneFlags) add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.names, "prune", nil, "remove the node or master of this `name` as well (repeatable; see `drover node remove --help`)")
	webhooksFlag(c, &f.webhooks)
	f.removeFlags.add(c)
}

// addPlanOnly adds the flags that only plan has.
func (f *pruneFlags) addPlanOnly(c *cobra.Command) {
	c.Flags().BoolVar(&f.upgrade, "upgrade", false, "show what \"drover upgrade\" would do instead")
	c.Flags().StringArrayVar(&f.replaced, "replace", nil, "`name` of a node or master: show what \"drover node replace\" would do with it instead (repeatable)")
	c.MarkFlagsMutuallyExclusive("upgrade", "prune")
	c.MarkFlagsMutuallyExclusive("upgrade", "replace")
}

// command returns the command that runs the selected operation.
func (f *pruneFlags) command() string {
	switch {
	case f.upgrade:
		return "upgrade"
	case len(f.replaced) > 0:
		return "node replace"
	}
	return "apply"
}

// check rejects conflicting flags, and removal flags that would have no effect.
func (f *pruneFlags) check(c *cobra.Command) error {
	how := removalFlag(c)
	switch {
	case f.webhooks && (len(f.names) > 0 || f.command() != "apply"):
		return usageError("--set-webhooks-aside is for a plain apply: run that first")
	case len(f.names) > 0 && len(f.replaced) > 0:
		return usageError("--prune and --replace cannot be combined: give one of them")
	case len(f.names) > 0, len(f.replaced) > 0, how == "":
		return nil
	}
	needs := "--prune NAME"
	if c.Flags().Lookup("replace") != nil {
		needs += " or --replace NAME"
	}
	return usageError("--%s says how nodes are removed: it needs %s", how, needs)
}

// operation returns the selected operation. The default is apply.
func (f *pruneFlags) operation(a *app, cmd *cobra.Command, c *inventory.Cluster) (operation.Operation, error) {
	switch {
	case len(f.names) > 0:
		o := f.options(f.names)
		return remove.Prune{Options: o}, checkRemoval(a, cmd, c, o)
	case len(f.replaced) > 0:
		// Only plan has --replace. InWaves accepts nodes that would have to be replaced in several groups.
		return replacement(a, cmd, c, remove.Replace{Options: f.options(f.replaced), InWaves: true})
	case f.upgrade:
		return upgrade.Operation{Drain: f.drainFlags.options()}, nil
	}
	return apply.Operation{SetWebhooksAside: f.webhooks}, nil
}

// named formats the --prune and --replace flags for a suggested `drover plan` command.
func (f *pruneFlags) named() string {
	return named("prune", unique(f.names)) + named("replace", unique(f.replaced))
}

// named returns " --FLAG NAME" for each name.
func named(flag string, names []string) (text string) {
	for _, name := range names {
		text += " --" + flag + " " + name
	}
	return text
}

// removalFlag returns the name of a removal flag that was set, or "".
func removalFlag(c *cobra.Command) (name string) {
	own := &cobra.Command{} // only used to list the removal flags
	(&removeFlags{}).add(own)
	own.Flags().VisitAll(func(flag *pflag.Flag) {
		if c.Flags().Changed(flag.Name) {
			name = flag.Name
		}
	})
	return name
}
