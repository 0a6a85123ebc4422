package lbservices

import (
	"context"
	"errors"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// Logins returns the steps that put the login of each BIG-IP into a file on each of the masters. Their states have no
// digest, from which a password could be guessed. A login is tried once before it is written, because the controller
// takes it up at once, and wrong ones lock the user out.
func Logins(c *inventory.Cluster, uid func() string, masters []inventory.Host, needs []plan.ID) (steps []resource.Step) {
	for _, d := range Devices(c) {
		var once sync.Once
		var failure error
		try := func(ctx context.Context, w resource.Env, change plan.Change) error {
			once.Do(func() {
				if failure = checkChanges(ctx, w, Devices(c), uid()); failure == nil { // it may be a login for other settings
					_, failure = Read(ctx, w.Cluster.Masters, d, uid())
				}
			})
			if change.Action == plan.Create && errors.Is(failure, icontrol.ErrUnavailable) {
				return nil // a new master does not wait for a BIG-IP
			}
			return failure
		}
		for _, m := range masters {
			file := resource.File{Host: m.Name, Path: lbconfig.LoginPath(d.Name), Content: d.Login().Text(), Mode: 0o600}
			steps = append(steps, loginStep(plan.NewID(m.Name, "login", d.Name), file, needs, try))
		}
	}
	return steps
}

func loginStep(id plan.ID, file resource.File, needs []plan.ID, try func(context.Context, resource.Env, plan.Change) error) resource.Step {
	const wanted = "that of the inventory"
	want := file.Item().Want
	digest := want["content"]
	want["content"] = wanted
	return resource.Step{
		ID: id, Needs: needs, Want: want, Reads: file.Scope(),
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			have, err := file.Observe(ctx, seen)
			if have["content"] == digest {
				have["content"] = wanted
			} else if have != nil {
				have["content"] = "another"
			}
			return have, err
		},
		Perform: func(ctx context.Context, w resource.Env, change plan.Change) error {
			if err := try(ctx, w, change); err != nil {
				return err
			}
			return file.Apply(ctx, w, change)
		},
	}
}
