package resource

import (
	"context"
	_ "embed"
	"errors"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

//go:embed legacy.sh
var legacyScript host.Code

// LegacyRulesID returns the ID of the step that moves Calico's rules on a host from legacy iptables to nftables.
func LegacyRulesID(hostname string) plan.ID { return plan.NewID(hostname, "rules", "calico-backend") }

// legacyRules returns that step. It deletes the old rules as soon as Felix has written the new ones, so that network
// policies hold all the time. calicoNode is the DaemonSet, which reaches one host after another.
func legacyRules(planned probe.Snapshot, needs []plan.ID, calicoNode kube.Key) Step {
	hostname, scope := planned.Host, rulesScope()
	scope.PodNetwork = planned.Scope.PodNetwork
	want := plan.State{"rules": "in nftables"}
	return Step{
		ID: LegacyRulesID(hostname), Needs: needs, Want: want, Reads: rulesScope(),
		ReadState: func(_ context.Context, seen Observation) (plan.State, error) {
			if seen.Hosts[hostname].Running.Legacy != "" {
				return plan.State{"rules": "in legacy iptables"}, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w Env, _ plan.Change) error {
			h, err := w.Host(hostname)
			if err != nil {
				return err
			}
			var snap probe.Snapshot
			err = wait.For(ctx, wait.Condition{
				What: "Calico on " + hostname + " to write its rules to nftables", Limit: 5 * time.Minute, Every: time.Second,
				Advanced: w.rising(UpdatedPods(calicoNode)),
				Check: func(ctx context.Context) (err error) {
					if snap, err = probe.Probe(ctx, h, scope); err == nil && snap.Running.Legacy == probe.LegacyInUse {
						err = errors.New("calico-node has not restarted there yet")
					}
					return err
				},
			}, w.Waiting)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(snap.Running.Foreign.Chains, interference.Chain.IsLegacy) {
				return diag.WithFix(errors.New("legacy iptables drop what they do not accept, and only Calico's old rules let pods' traffic pass"),
					"accept that traffic there, as `drover status` says, and run this again")
			}
			_, err = h.Run(ctx, host.Script{Text: host.Whole(host.Header("legacy rules") + interference.ChainsScript() + legacyScript)}.Cmd())
			return err
		},
	}
}
