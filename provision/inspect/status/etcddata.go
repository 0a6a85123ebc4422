package status

import (
	"context"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// membersDiffer is the health of an etcd that has no other trouble. EtcdStatus.data has the problem.
const membersDiffer = "its members hold different data"

// compareEtcd compares the members' data, unless the observation has done so for a member that cannot start.
func (o *Observation) compareEtcd(ctx context.Context, s etcd.Status) etcd.Agreement {
	if len(o.State.Etcd.Broken) > 0 {
		return o.State.Etcd.Agreement
	}
	access, done := o.connectAnyAPIServer()
	defer done()
	return access.CompareEtcd(ctx, s)
}

// etcdDataProblems returns the problems of members that differ, cannot start, or could not be compared.
func (o *Observation) etcdDataProblems(a etcd.Agreement) (ps problems) {
	for _, f := range o.EtcdFaults(a) {
		rank := harmMember
		if f.Recovers {
			rank = harmQuorum
		}
		ps.add(rank, f.Fix, "%s", f.Text)
	}
	if a.Err != nil && !a.Differs() {
		ps.add(harmLater, "run `drover status` again; if it stays so, `journalctl -u etcd` there says why; see `drover help etcd`", "%s", a)
	}
	return ps
}

// failingFix returns the fix of a unit that `drover apply` would start in vain, or "".
func (s Status) failingFix(host, unit string) string {
	return s.Inventory.failing[resource.UnitID(host, unit)]
}
