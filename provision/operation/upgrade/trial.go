package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/operation/upgrade/trial"
	"github.com/droverctl/drover/provision/plan"
)

// onlyTrial proposes the trials and nothing else.
func (u *upgrading) onlyTrial() error {
	ids, err := u.trials()
	if err == nil && len(ids) == 0 {
		err = errors.New("there is nothing to try: no upgrade to another minor version of Kubernetes or etcd waits")
	}
	return err
}

// trials adds a trial for the next minor version of Kubernetes and for that of etcd, if this command leads to them, and
// returns their IDs.
func (u *upgrading) trials() (ids []plan.ID, _ error) {
	ahead := versions.Step{Moves: []versions.Move{u.minor}}
	if u.All || u.OnlyTrial {
		ahead.Moves = append(ahead.Moves, u.step.Later...)
	}
	for _, component := range []string{versions.Etcd, versions.Kubernetes} {
		if move, ok := ahead.Move(component); ok && !u.SkipTrial {
			steps, err := u.trial(move)
			if err != nil {
				return nil, err
			}
			ids = append(ids, u.add(nil, steps...)...)
		}
	}
	return ids, nil
}

// trial returns the step that asks the programs of another minor version which settings they take. Before it come those
// of their releases on its master that the proposal lacks.
func (u *upgrading) trial(move versions.Move) (steps []resource.Resource, _ error) {
	after, c := u.in.Desired, *u.in.Cluster
	if after.Cluster, after.Held = &c, nil; move.Component == versions.Etcd {
		c.Etcd.Version = move.To
	} else {
		c.Kubernetes = move.To
	}
	target, err := after.All()
	if err != nil {
		return nil, err
	}
	master, programs, proposed := c.KubeMasters[0].Name, versions.Programs(move.Component), u.p.Wanted.ByID()
	var needs []plan.ID
	for i, r := range target.Resources {
		release, ok := r.(resource.Release)
		if !ok || release.Host != master || !slices.Contains(programs, release.Component) {
			continue
		}
		if release.SHA256 == "" {
			return nil, fmt.Errorf("the lock file has no digest for %s %s: run `drover artifacts lock`, with the same --via", release.Component, move.To)
		}
		if needs = append(needs, target.Items[i].ID); proposed[target.Items[i].ID] == nil {
			release.Needs = nil // the master has its packages
			steps = append(steps, release)
		}
	}
	uses, err := usesIn(target, &c, programs)
	if err != nil {
		return nil, err
	}
	// Once programs are switched, the objects have been looked for. An upgrade itself may have stopped the API.
	objects := move.Component == versions.Kubernetes && !u.step.Begun && (u.in.Observed.API.NodesErr == nil || !u.interrupted())
	id := plan.NewID(master, "trial", move.Component+"-"+move.To)
	step := resource.Once(id, nil, plan.State{"takes all settings": "yes"}, needs, func(ctx context.Context, w resource.Env) error {
		problems, err := try(ctx, w, master, trial.Trial{Version: move.To, Dir: resource.OptDir, Uses: uses}, objects)
		if err != nil {
			return diag.WithFix(fmt.Errorf("it is not known what survives the upgrade: %w", err), "--skip-trial goes on without knowing")
		}
		var lines []string
		for _, p := range problems {
			text := strings.Replace(p.Error(), "error: ", "", 1) + "\n    " + p.Advice()
			if p.Stops() {
				lines = append(lines, text)
			} else {
				w.AddNote(text)
			}
		}
		if len(lines) > 0 {
			return fmt.Errorf("this does not survive %s, so nothing was stopped:\n  %s", move, strings.Join(lines, "\n  "))
		}
		return nil
	})
	step.OnlyWaits = true // so that its failure does not cancel the other trial
	return append(steps, step), nil
}

func try(ctx context.Context, w resource.Env, master string, t trial.Trial, objects bool) (diag.Problems, error) {
	if objects {
		api, err := w.Cluster.API(ctx)
		if err != nil {
			return nil, err
		}
		if t.Objects, err = api.Prereleases(ctx); err != nil {
			return nil, err
		}
	}
	h, err := w.Host(master)
	if err != nil {
		return nil, err
	}
	return t.Run(ctx, h)
}

// usesIn returns how the resources of each host configure some programs.
func usesIn(target resource.Set, c *inventory.Cluster, programs []string) (all []trial.Use, _ error) {
	wanted := target.ByID()
	file := func(host, path string) []byte {
		f, _ := wanted[resource.FileID(host, path)].(resource.File)
		return f.Content
	}
	configs := map[string]map[string]any{} // by their text, which most hosts share
	for _, h := range c.Hosts() {
		for _, p := range []struct {
			name, config string
			where        inventory.Where
		}{
			{"etcd", "", c.Etcd.Where}, {"kube-apiserver", "", c.APIServer.Where}, {"kube-controller-manager", "", c.ControllerManager.Where},
			{"kube-scheduler", "", c.Scheduler.Where}, {"kubelet", manifests.KubeletConfigPath, h.Kubelet.Where}, {"kube-proxy", manifests.KubeProxyConfigPath, c.KubeProxyOf(h).Where},
		} {
			unit, text := file(h.Name, manifests.UnitDir+"/"+p.name+".service"), file(h.Name, p.config)
			if unit == nil || !slices.Contains(programs, p.name) {
				continue
			}
			config, parsed := configs[string(text)]
			if !parsed {
				if err := yaml.Unmarshal(text, &config); err != nil {
					return nil, fmt.Errorf("%s: %w", p.config, err)
				}
				configs[string(text)] = config
			}
			all = append(all, trial.Use{Program: p.name, Flags: manifests.Flags(unit), Config: config, Where: p.where})
		}
	}
	return all, nil
}
