package resource

import (
	"context"
	_ "embed"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// rulesGone is the Flaw of a kube-proxy whose rules were flushed. It would write them again at the next change of a
// Service, or after an hour.
const rulesGone = "its rules are gone from the kernel"

// Flaw returns what is wrong with an active unit that a restart mends, such as "it runs /usr/bin/kubelet", or "".
// A restart does not help while a drop-in replaces the unit's command.
func (u Unit) Flaw(snap probe.Snapshot) string {
	switch r := snap.Running; {
	case r.Foreign.Overrides(u.Name):
	case r.Programs[u.Name] != "":
		return "it runs " + r.Programs[u.Name]
	case u.Name == manifests.KubeProxyUnit && r.Proxy == probe.RulesMissing:
		return rulesGone
	}
	return ""
}

// awaitProxyRules waits for the rules of a kube-proxy that was restarted because they were gone. Observe cannot
// verify that, as it expects no rules of a process that has just started.
func (u Unit) awaitProxyRules(ctx context.Context, w Env, c plan.Change) error {
	if !strings.HasSuffix(c.Before["active"], rulesGone) {
		return nil
	}
	h, err := w.Host(u.Host)
	if err != nil {
		return err
	}
	return awaitRules(ctx, w, h, "kube-proxy", u.limit(), func(r probe.Running) probe.Rules { return r.Proxy })
}

// awaitRules waits until the probe sees the rules of a program.
func awaitRules(ctx context.Context, w Env, h host.Reader, program string, limit time.Duration, of func(probe.Running) probe.Rules) error {
	return wait.For(ctx, wait.Condition{
		What: "the rules of " + program + " on " + h.Name(), Limit: limit, Every: queryInterval,
		Check: func(ctx context.Context) error {
			snap, err := probe.Probe(ctx, h, rulesScope())
			if err == nil && of(snap.Running).Tool() == "" {
				err = errors.New("they are not in the kernel")
			}
			return err
		},
	}, w.Waiting)
}

func rulesScope() probe.Scope { return probe.Scope{Units: []string{manifests.KubeProxyUnit}} }

// CalicoRulesID returns the ID of the step that brings Calico's rules back on a host.
func CalicoRulesID(hostname string) plan.ID { return plan.NewID(hostname, "rules", "calico") }

// WithCalicoRules returns the set with a step for each of its hosts on which Calico's rules are missing, or in legacy
// iptables. Other hosts get none, so that the plan of a cluster that is well does not grow. pin is false if the run
// leaves Felix's backend as it is.
func (s Set) WithCalicoRules(probes map[string]probe.Snapshot, pin bool) Set {
	wrong := map[plan.ID]probe.Running{}
	for name, snap := range probes {
		if snap.Running.Calico == probe.RulesMissing || snap.Running.Legacy != "" {
			wrong[UnitID(name, manifests.KubeProxyUnit)] = snap.Running
		}
	}
	if len(wrong) == 0 {
		return s
	}
	calicoNode := kube.Key{Group: "apps", Kind: "DaemonSet", Namespace: "kube-system", Name: "calico-node"}
	var pins []plan.ID // the DaemonSet that pins Felix, if this run may change it
	for _, r := range s.Resources {
		if o, ok := r.(Object); ok && pin && !o.Leave && kube.KeyOf(o.Object) == calicoNode {
			pins = []plan.ID{ObjectID(o.Object)}
		}
	}
	var steps []Resource
	for _, item := range s.Items {
		switch found := wrong[item.ID]; {
		case found.Calico == probe.RulesMissing: // Felix needs the API, and may reach it through kube-proxy's rules
			steps = append(steps, calicoRules(item.ID.Host(), append([]plan.ID{item.ID}, item.Needs...)))
		case found.Legacy == probe.LegacyStale, found.Legacy != "" && pins != nil:
			packages := slices.DeleteFunc(slices.Clone(item.Needs), func(id plan.ID) bool { return id != PackagesID(id.Host()) })
			steps = append(steps, legacyRules(probes[item.ID.Host()], append(packages, pins...), calicoNode))
		}
	}
	return s.With(steps...)
}

// felixLimit is how long to wait for Calico's rules. Without a restart, Felix writes them again within 3 minutes.
const felixLimit = 4 * time.Minute

//go:embed felix.sh
var felixScript host.Code

func calicoRules(hostname string, needs []plan.ID) Step {
	want := plan.State{"rules": "yes"}
	return Step{
		ID: CalicoRulesID(hostname), Needs: needs, Want: want, Reads: rulesScope(),
		ReadState: func(_ context.Context, seen Observation) (plan.State, error) {
			if seen.Hosts[hostname].Running.Calico == probe.RulesMissing {
				return plan.State{"rules": "gone from the kernel"}, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w Env, _ plan.Change) error {
			h, err := w.Host(hostname)
			if err != nil {
				return err
			}
			script := host.Whole(host.Header("felix", [2]string{"root", ""}) + probe.FindFelix() + felixScript)
			if _, err := h.Run(ctx, host.Script{Text: script}.Cmd()); err != nil {
				return err
			}
			return awaitRules(ctx, w, h, "Calico", felixLimit, func(r probe.Running) probe.Rules { return r.Calico })
		},
	}
}
