package recovery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the recovery of an etcd whose members hold different data. It may have its quorum.

// dropsSide reports whether members differ, and the recovery has not begun.
func (r *recovering) dropsSide() bool { return !r.goesOn && r.etcd.Agreement.Differs() }

// checkSide refuses unless the operator has chosen a member whose data were compared.
func checkSide(a etcd.Agreement, survivor string) error {
	var compared []string
	for _, side := range a.Sides {
		compared = append(compared, side.Members...)
	}
	if slices.Contains(compared, survivor) {
		return nil
	}
	return diag.WithFix(fmt.Errorf("%s", a), "name the master whose data stay with --survivor: one of "+strings.Join(compared, ", "))
}

// dropped returns the masters that have data, and are not known to have the survivor's.
func (r *recovering) dropped() []string {
	if !r.dropsSide() {
		return nil
	}
	e := r.etcd
	return slices.DeleteFunc(r.withData(), func(name string) bool {
		return slices.Contains(e.Agreement.SideOf(r.survivor.Name), name) || e.Broken[name].DataLost()
	})
}

// saveDropped adds the steps that save the dropped data where a reset leaves them, and returns their IDs.
func (r *recovering) saveDropped() (ids []plan.ID) {
	for _, name := range r.dropped() {
		serves := slices.ContainsFunc(r.etcd.Agreement.Sides, func(s etcd.Side) bool {
			return s.Serves && slices.Contains(s.Members, name)
		})
		step := resource.Once(plan.NewID(name, "snapshot", "of the data that are dropped"), nil, plan.State{"taken": "now"}, nil, func(ctx context.Context, w resource.Env) error {
			master, err := w.Host(name)
			if err != nil {
				return err
			}
			file, err := snapshot.KeepDropped(ctx, master, r.in.Desired.Now(), serves)
			if err == nil {
				w.AddNote(fmt.Sprintf("%s keeps the data that are dropped in %s", name, file))
			}
			return err
		})
		r.p.Add(step)
		ids = append(ids, step.ID)
	}
	return ids
}
