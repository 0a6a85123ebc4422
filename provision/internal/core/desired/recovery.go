package desired

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the resources that follow from a recovery of etcd.

// RecoveryFile returns a host's record of a recovery.
func RecoveryFile(name string, r identity.Recovery, needs ...plan.ID) resource.File {
	return resource.File{Host: name, Path: identity.RecoveryPath, Content: r.Text(), Mode: 0o644, Needs: needs}
}

// recovery adds the record of the latest recovery to all hosts, and stops the lost masters that have returned.
func (b *builder) recovery(hosts []inventory.Host) {
	if b.Recovery.Number == 0 {
		return
	}
	record := b.Recovery
	for _, j := range b.Joining {
		record = record.Joined(j.Name)
	}
	for _, h := range hosts {
		b.add(RecoveryFile(h.Name, record))
	}
	for _, name := range b.Returned {
		b.add(Stopped(name))
	}
}

// Stopped returns the step that stops and disables the cluster's programs on a master that has the data of a former
// etcd. It deletes nothing: those data may have writes that the cluster has lost.
func Stopped(name string, needs ...plan.ID) resource.Step {
	units := []string{
		manifests.ControllerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.APIServerUnit,
		manifests.KubeletUnit, manifests.KubeProxyUnit, manifests.EtcdUnit,
	}
	want := plan.State{"runs or starts at boot": "nothing"}
	return resource.Step{
		ID: plan.NewID(name, "lost-master", "stopped"), Needs: needs, Want: want, Reads: probe.Scope{Units: units},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			var live []string
			for _, unit := range units {
				u, read := seen.Hosts[name].Units[unit]
				if !read {
					return nil, fmt.Errorf("the state of %s was not read", unit)
				}
				if u.Enabled == "enabled" || u.Active != "inactive" && u.Active != "failed" {
					live = append(live, strings.TrimSuffix(unit, ".service"))
				}
			}
			if len(live) == 0 {
				return want, nil
			}
			return plan.State{"runs or starts at boot": strings.Join(live, ", ")}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(name)
			if err == nil {
				_, err = h.Run(ctx, host.Shell("drover-stop-lost", stopScript, units...).Within(joinLimit))
			}
			return err
		},
	}
}

// stopScript kills units, because an API server that stops by itself serves on for some time.
//
//go:embed stoplost.sh
var stopScript host.Code

// ControlPlane returns what a master needs to serve the API as the only member of etcd: no kubelet, and no API object.
// Its etcd is not given initial settings, and so does not start, before the step with the ID data has put its data in
// place. That step must need the resources in forData. others are the remaining masters, which run no etcd.
func ControlPlane(in Inputs, h inventory.Host, others []string, data plan.ID) (set resource.Set, forData []plan.ID, err error) {
	in.NewCluster, in.Joins = true, Joins{}
	b := newBuilder(in)
	system, _, err := b.base(h)
	if err == nil {
		err = b.controlPlane(h, system)
	}
	b.etcdGate([]plan.ID{resource.UnitID(h.Name, manifests.EtcdUnit)}, others)
	for i := range b.items {
		if b.items[i].ID == etcdJoinID(h.Name) {
			b.items[i].Needs = append(b.items[i].Needs, data)
		}
	}
	forData = []plan.ID{resource.ArtifactID(h.Name, "etcd"), resource.Dir{Host: h.Name, Path: manifests.EtcdDataDir}.Item().ID}
	return resource.Set{Resources: b.out, Items: b.items}, forData, err
}
