package readiness

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/catalog"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/preflight"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/plan"
)

// This file finds conflicts with Puppet: things that drover would change on a host and that Puppet manages too, so
// that each would undo the other's changes.

// puppetManaged reports the Puppet-managed resources that a plan would change.
func (k *planChecker) puppetManaged(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	touched, programs := k.touched(p), map[string]string{}
	for name := range touched {
		programs[name] = puppet.Program(k.State.Probes[name])
	}
	in := preflight.Inputs{Cluster: k.Cluster, Facts: map[string]Facts{}, Now: k.hosts.Now()}
	in.Puppet = k.hosts.managed(ctx, programs, k.writes(p))
	for name := range in.Puppet {
		in.Facts[name] = Facts{Host: name}
	}
	return unwaived(preflight.CheckPuppet(in)), context.Cause(ctx)
}

// managed compares each host's Puppet catalog with drover's claims: the files, units, packages and sysctls
// that drover would change there. programs has the path of each host's Puppet agent. Hosts without one are
// skipped.
func (s surveyor) managed(ctx context.Context, programs map[string]string, claims map[string]catalog.Claims) map[string]preflight.Puppet {
	out := map[string]preflight.Puppet{}
	var mu sync.Mutex
	hosts := slices.DeleteFunc(s.Fleet.Names(), func(name string) bool { return programs[name] == "" })
	s.Fleet.Each(hosts, func(_ int, name string) error {
		l, err := puppet.Query(ctx, s.Fleet.Reader(name), puppet.Agent{Program: programs[name]}, true)
		if err == nil {
			s.Fleet.KnowAgent(name, l.Agent)
		}
		mu.Lock()
		defer mu.Unlock()
		out[name] = preflight.Puppet{
			Conflicts: catalog.Conflicts(l.Managed.Managed, claims[name]), From: l.Managed.From, Why: l.Managed.Why, Err: err,
		}
		return nil
	})
	return out
}

// writes returns the files, units, packages and sysctls that a plan would change, by host.
func (k *planChecker) writes(p plan.Plan) map[string]catalog.Claims {
	out, pending := map[string]catalog.Claims{}, p.Pending()
	if len(pending) == 0 {
		return out
	}
	byID := k.wanted.ByID()
	for _, c := range pending {
		name := c.ID.Host()
		out[name] = claim(out[name], byID[c.ID], c)
	}
	return out
}

// claim returns the given claims extended by what change c of resource r modifies.
func claim(to catalog.Claims, r resource.Resource, c plan.Change) catalog.Claims {
	switch r := r.(type) {
	case resource.File:
		to.Files = append(to.Files, r.Path)
	case resource.Shared:
		to.Files = append(to.Files, r.File.Path)
	case resource.Certificate:
		to.Files = append(to.Files, r.Cert.Cert.Path, r.Cert.Key.Path)
	case resource.Fact:
		to.Files = append(to.Files, resource.FactPath)
	case resource.Dir:
		to.Files = append(to.Files, r.Path)
	case resource.Artifact:
		to.Files = append(to.Files, resource.OptDir+"/"+r.Component)
	case resource.NoFile:
		to.Gone = append(to.Gone, r.Path)
	case resource.Unit:
		to.Units = append(to.Units, r.Name)
	case resource.Packages:
		for _, k := range r.Packages {
			if c.Before[k.Name] == "installed" {
				continue
			}
			to.Packages = append(to.Packages, k.Name)
			if k.Service != "" {
				to.Stopped = append(to.Stopped, strings.TrimSuffix(k.Service, ".service")+".service")
			}
		}
	case resource.Sysctls:
		if to.Sysctls == nil {
			to.Sysctls = map[string]string{}
		}
		for key, want := range r.Values {
			if c.Before[key] != want {
				to.Sysctls[key] = want
			}
		}
	}
	return to
}

// managedOnNewHosts finds conflicts with everything that drover would write on hosts that are not in a cluster yet.
// Members are checked with each plan instead.
func (s surveyor) managedOnNewHosts(ctx context.Context, seen map[string]Facts) (map[string]preflight.Puppet, error) {
	programs := map[string]string{}
	for name, f := range seen {
		if f.Puppet != "" && !f.Drover.Member {
			programs[name] = f.Puppet
		}
	}
	if len(programs) == 0 {
		return nil, nil
	}
	bundle, err := trust.Generate(s.Now()) // only the certificates' paths matter
	if err != nil {
		return nil, err
	}
	all, err := desired.Installed(desired.Inputs{
		Cluster: s.Cluster, Bundle: bundle, Now: s.Now, Unreachable: func(name string) bool { return programs[name] == "" },
	})
	if err != nil {
		return nil, err
	}
	claims := map[string]catalog.Claims{}
	for _, r := range all {
		item := r.Item()
		claims[item.ID.Host()] = claim(claims[item.ID.Host()], r, plan.Change{Item: item})
	}
	// Remove duplicates: Installed renders each host twice, with and without a local API load balancer.
	for name, c := range claims {
		slices.Sort(c.Files)
		c.Files = slices.Compact(c.Files)
		slices.Sort(c.Units)
		c.Units = slices.Compact(c.Units)
		claims[name] = c
	}
	return s.managed(ctx, programs, claims), context.Cause(ctx)
}
