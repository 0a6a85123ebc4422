package readiness

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/internal/puppet/catalog"
	"github.com/droverctl/drover/provision/plan"
)

// This file finds conflicts with Puppet: things that drover would change on a host and that Puppet manages too, so
// that each would undo the other's changes.

// puppetManaged reports the Puppet-managed resources that a plan would change.
func (k *planChecker) puppetManaged(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	check := k.puppetCheck(p)
	in := preflight.Inputs{Cluster: k.Cluster, Facts: map[string]Facts{}, Now: k.hosts.Now()}
	in.Puppet = check.run(ctx, check.programs)
	for name := range in.Puppet {
		in.Facts[name] = Facts{Host: name}
	}
	return unwaived(preflight.CheckPuppet(in)), context.Cause(ctx)
}

// puppetCheck returns the check of the hosts that a plan changes. The probes have found their agents.
func (k *planChecker) puppetCheck(p plan.Plan) *puppetCheck {
	programs := map[string]string{}
	for name := range k.touched(p) {
		programs[name] = puppet.Program(k.State.Probes[name])
	}
	return &puppetCheck{hosts: k.hosts, programs: programs, claims: k.writes(p)}
}

// puppetCheck compares each host's Puppet catalog with drover's claims: the files, units, packages and sysctls
// that drover would change there. It keeps only the conflicts, because catalogs are large.
type puppetCheck struct {
	hosts    surveyor
	programs map[string]string // by host, the path of its Puppet as known before the survey; "" for none
	claims   map[string]catalog.Claims

	mu    sync.Mutex
	found map[puppetOn]preflight.Puppet
}

// puppetOn is a Puppet program on a host.
type puppetOn struct{ host, program string }

// script returns the script that queries a host's agent during the survey. It is empty if the host is not known to
// have an agent, or if c is nil.
func (c *puppetCheck) script(name string) host.Script {
	if c == nil || c.programs[name] == "" {
		return host.Script{}
	}
	return puppet.ManagedScript(c.programs[name])
}

// read records the result of a host's script.
func (c *puppetCheck) read(name string, res host.Result) {
	l, err := puppet.ParseManaged(name, c.programs[name], res)
	c.record(puppetOn{name, c.programs[name]}, l, err)
}

// record compares an agent's resources with the claims. err is the error of the query.
func (c *puppetCheck) record(on puppetOn, l puppet.Status, err error) {
	if err == nil {
		c.hosts.Fleet.KnowAgent(on.host, l.Agent)
	}
	conflicts := catalog.Conflicts(l.Managed.Managed, c.claims[on.host])
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.found == nil {
		c.found = map[puppetOn]preflight.Puppet{}
	}
	c.found[on] = preflight.Puppet{Conflicts: conflicts, From: l.Managed.From, Why: l.Managed.Why, Err: err}
}

// run returns the result for each connected host with an agent. programs has the path of each host's Puppet, or "".
// It queries the agents that the survey did not, such as one that was installed after the probes.
func (c *puppetCheck) run(ctx context.Context, programs map[string]string) map[string]preflight.Puppet {
	f := c.hosts.Fleet
	names := slices.DeleteFunc(f.Names(), func(name string) bool { return programs[name] == "" })
	left := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, queried := c.found[puppetOn{name, programs[name]}]
		return queried
	})
	f.Each(left, func(_ int, name string) error {
		l, err := puppet.Query(ctx, f.Reader(name), puppet.Agent{Program: programs[name]}, true)
		c.record(puppetOn{name, programs[name]}, l, err)
		return nil
	})
	out := map[string]preflight.Puppet{}
	for _, name := range names {
		if p, queried := c.found[puppetOn{name, programs[name]}]; queried {
			out[name] = p
		}
	}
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
	case resource.Program:
		to.Files = append(to.Files, resource.OptDir+"/"+r.Name)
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
		HostServices: func(name string) hostservices.Found { return seen[name].Services },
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
	check := puppetCheck{hosts: s, claims: claims}
	return check.run(ctx, programs), context.Cause(ctx)
}
