package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/upgrade"
	"github.com/droverctl/drover/provision/plan"
)

// upgradeCommand returns `drover upgrade`.
func upgradeCommand(a *app) *cobra.Command {
	run := runFlags{done: "upgraded"} // the verb for messages such as "not upgraded"
	o := upgrade.Operation{MaxUnavailable: intstr.FromString("10%")}
	var drain drainFlags
	var withoutRoom bool
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Install the versions that the inventory sets, while the cluster serves",
		Long: `upgrade brings all hosts to the inventory's versions while the cluster serves. One run
changes one minor version, of etcd, containerd, Calico or Kubernetes, and any patch
releases; --all goes on with the next. Other commands keep each host's versions and
report the pending upgrade.

Before anything stops, it installs the new releases beside those in use, and takes a
snapshot of etcd. For a minor version of Kubernetes or etcd, it asks the new programs
which of the inventory's flags, gates, plugins and settings they take, and looks for
objects in API versions that go. Then it switches etcd, the API servers, and the
controller managers and schedulers, one master at a time. The nodes follow: one alone,
then in waves. For a minor version of Kubernetes or containerd each is drained as by
"drover node drain"; otherwise its pods run on.

A component that fails with its new release is rolled back, and no further wave is
started. If the upgrade is interrupted, run it again. --back returns to the versions
from before it, and restores nothing. Other differences from the inventory are applied
too.

Like apply, it shows its plan and asks. With --all, the answer covers the later plans too.
It refuses while a master is unreachable or etcd cannot spare a member. Unreachable nodes
are skipped, and the next run upgrades them.`,
		Example: `  drover upgrade --trial
  drover upgrade --max-unavailable 5
  drover upgrade --back`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			run.yes = run.yes || a.nonInteractive || o.OnlyTrial // safe to approve: it removes no host
			o.Drain = drain.options()
			o.Drain.Settle = !withoutRoom // without room, the evicted pods are only ready again after the node is
			o.All = o.All || len(o.Via) > 0
			if err := checkTimeout(o.Drain); err != nil {
				return err
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			run.shows = a.fullPlan(" --upgrade") // the command that is suggested for seeing every change
			if given := givenFlags(c, "back", "trial", "no-drain", "via", "max-unavailable"); given != "" {
				run.shows = "drover upgrade --dry-run" + given
			}
			return upgradeInStages(a, c, cluster, o, run)
		},
	}
	flags := c.Flags()
	flags.BoolVar(&o.Back, "back", false, "return to the versions from before the last upgrade, or to earlier ones in the inventory")
	flags.BoolVar(&o.All, "all", false, "make all minor upgrades that wait, one after the other")
	flags.Var((*viaFlag)(&o.Via), "via", "`releases` of Kubernetes for the minor versions on the way; implies --all")
	flags.Var(limitFlag{&o.MaxUnavailable}, "max-unavailable", "how many `nodes` may be out of service at once: a number or a percentage; nodes that are not Ready count, Ready ones that you have cordoned do not")
	flags.BoolVar(&o.OnlyTrial, "trial", false, "only find out what does not survive the next minor version")
	flags.BoolVar(&o.SkipTrial, "skip-trial", false, "do not ask the new programs which settings they take")
	flags.BoolVar(&o.NoDrain, "no-drain", false, "leave pods on their nodes, also for a minor version")
	flags.BoolVar(&withoutRoom, "without-room", false, "drain nodes even if their pods would not fit elsewhere")
	flags.BoolVar(&run.readOnly, "dry-run", false, "only show the plan")
	c.MarkFlagsMutuallyExclusive("trial", "skip-trial")
	c.MarkFlagsMutuallyExclusive("back", "via")
	drain.add(c)
	run.add(c)
	return c
}

// upgradeInStages plans and applies one upgrade after the other, as long as they say that another follows.
func upgradeInStages(a *app, c *cobra.Command, cluster *inventory.Cluster, o upgrade.Operation, run runFlags) error {
	var before plan.Plan
	var stuck error
	err := a.operateInStages(c, cluster, func() operation.Operation { return o }, run, func(p *provision.Plan) bool {
		if o.OnlyTrial {
			a.view.Note("the programs that were tried take all settings")
		}
		if drift, err := plan.Drift(before, p.Plan); p.Continues() && (len(p.Pending()) == 0 || err == nil && len(drift) == 0) {
			stuck = errors.New("the upgrade makes no progress: `drover status` shows the versions of the hosts")
		}
		before = p.Plan
		return p.Continues() && stuck == nil
	})
	return cmp.Or(stuck, err)
}

// givenFlags returns those of the named flags that were given, as they are typed.
func givenFlags(c *cobra.Command, names ...string) (text string) {
	for _, name := range names {
		if f := c.Flags().Lookup(name); f.Changed {
			text += strings.TrimSuffix(" --"+name+"="+f.Value.String(), "=true")
		}
	}
	return text
}

// limitFlag is the value of --max-unavailable.
type limitFlag struct{ *intstr.IntOrString }

func (f limitFlag) Type() string { return "nodes" }
func (f limitFlag) Set(s string) error {
	limit := intstr.Parse(s)
	if n, err := intstr.GetScaledValueFromIntOrPercent(&limit, 100, false); err != nil || n < 1 || limit.Type == intstr.String && n > 100 {
		return errors.New("want a number of at least 1, or a percentage such as 10%")
	}
	*f.IntOrString = limit
	return nil
}

// viaFlag is the value of --via: releases of Kubernetes, separated by commas.
type viaFlag []string

func (f *viaFlag) String() string { return strings.Join(*f, ",") }
func (f *viaFlag) Type() string   { return "releases" }
func (f *viaFlag) Set(s string) error {
	for release := range strings.SplitSeq(s, ",") {
		if semver.Canonical("v"+release) != "v"+release {
			return fmt.Errorf("%q is no release: write it as 1.36.7", release)
		}
		*f = append(*f, release)
	}
	return nil
}
