package selfcheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/selfcheck"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Result is that of one step, and Report that of all.
type (
	Result = selfcheck.Result
	Report = selfcheck.Report
)

// Unproven returns what drover relies on although no source shows it, each with the name of the step that tests it.
func Unproven() [][2]string { return selfcheck.Unproven() }

// Operation tests one BIG-IP of the inventory.
type Operation struct {
	BigIP string
	// Save allows a save and a sync. BGP allows a peer-group for the time of the test.
	Save, BGP bool
	// Step gets each result as it comes, and Done all at the end.
	Step func(Result)
	Done func(Report)
}

// Select returns the masters, and the BIG-IP if drover manages it by SSH.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	others := func(h inventory.Host) bool { return h.Role != inventory.RoleMaster && h.Name != o.BigIP }
	return observed.Selection{Hosts: slices.DeleteFunc(observed.AllHosts(c), others), SkipUnreachable: true}
}

// Assess takes the cluster in any state.
func (Operation) Assess(r assess.Request) (assess.Result, error) { return assess.AsItIs(r) }

// Observe reads nothing.
func (o Operation) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns one step, which every run takes.
func (o Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	f5, _ := in.Cluster.BigIP(o.BigIP)
	if f5.Services == nil && f5.Manage != inventory.ManageSSH {
		return nil, diag.FixInline.Wrap(fmt.Errorf("drover does not talk to %s, so there is nothing to test", o.BigIP), `give it a services block, or manage = "ssh"`)
	}
	p := &operation.Proposal{Checks: operation.NoChecks()}
	p.Add(resource.Once(plan.NewID(plan.ClusterHost, "selftest", o.BigIP), nil, plan.State{"test": "taken"}, nil, func(ctx context.Context, w resource.Env) error {
		t := selfcheck.Test{Cluster: in.Cluster.Name, Peering: bgp.New(in.Cluster, f5), Save: o.Save, BGP: o.BGP}
		for _, d := range lbservices.Devices(in.Cluster) {
			if d.Name == o.BigIP {
				t.Device, t.Units = d, lbservices.Units(ctx, w.Cluster.Masters, d)
			}
		}
		if f5.Manage == inventory.ManageSSH {
			t.Shell = func() (host.Writer, error) {
				if err := in.Unreachable[o.BigIP]; err != nil {
					return nil, err
				}
				return w.Host(o.BigIP)
			}
		}
		t.Done = func(r Result) {
			if r.Err != nil && icontrol.Unusable(r.Err) {
				r.Text = diag.FixInline.Join(r.Text, lbservices.FixOf(r.Err, t.Device))
			}
			o.Step(r)
		}
		report, err := t.Run(ctx)
		o.Done(report)
		return err
	}))
	return p, nil
}
