package readiness

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/checks/capacity"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
)

// This file gathers facts from all hosts of an inventory (a survey) and runs the preflight checks on them.

// Facts describes one host: system, network, disks and more.
type Facts = hostfacts.Facts

// Survey has the facts of an inventory's hosts.
type Survey struct {
	Cluster *inventory.Cluster
	Facts   []Facts // in the inventory's order
	// Unreachable has the error of each unreachable host.
	Unreachable map[string]error
	At          time.Time // when the facts were gathered
	// Capacity has the capacity checks that hosts which have yet to join do not pass. Only Preflight sets it.
	Capacity []CapacityCheck
}

// surveyor gathers facts and measurements from hosts.
type surveyor struct{ observed.Source }

// GatherFacts surveys all hosts of an inventory. It changes nothing, and needs neither a cluster nor releases.
func GatherFacts(ctx context.Context, c *inventory.Cluster, o fleet.Options) Survey {
	s := surveyor{observed.ReadOnly(c, o)}
	defer s.Fleet.Close()
	return s.surveyAll(ctx)
}

// Preflight surveys all hosts and checks them. Hosts that are not in a cluster yet briefly listen on the ports they
// will need, to test connectivity.
func Preflight(ctx context.Context, c *inventory.Cluster, o fleet.Options) (Survey, diag.Problems, error) {
	s := surveyor{observed.ReadOnly(c, o)}
	defer s.Fleet.Close()
	v := s.surveyAll(ctx)
	in := preflight.Inputs{Cluster: c, Facts: map[string]Facts{}, Authorities: map[string][]pki.Description{}, Now: v.At}
	for _, f := range v.Facts {
		in.Facts[f.Host], in.Authorities[f.Host] = f, f.Authorities
	}
	if len(v.Unreachable) == 0 && !slices.ContainsFunc(v.Facts, func(f Facts) bool { return f.Drover.Member }) {
		for _, f5 := range c.BigIPs {
			in.NewBigIPs = append(in.NewBigIPs, f5.Name)
		}
	}
	v.Capacity = capacityOfNew(v)
	in.ServicesLogins, in.ServicesWarnings = s.servicesLogins(ctx)
	in.Downloads = s.askDownloads(ctx, downloadsOfNew(c, v.Facts), in.Facts, "")
	in.Issuers = s.askIssuers(ctx, func(string) bool { return true })
	var err error
	if in.Reach, err = s.reachable(ctx, in.Facts, v.Unreachable, mayHavePassword(c, v.Facts)); err == nil {
		in.Puppet, err = s.managedOnNewHosts(ctx, in.Facts)
	}
	return v, preflight.Check(in), err
}

// capacityOfNew runs the capacity checks that use host facts (tier 1). It returns those that do not pass for
// hosts that have yet to join, and the cluster-wide ones if all hosts are new. `drover apply` reports the same
// checks before it asks for confirmation.
func capacityOfNew(v Survey) []CapacityCheck {
	in := capacity.Inputs{Cluster: v.Cluster, Hosts: map[string]capacity.HostFacts{}}
	members := map[string]bool{}
	for _, f := range v.Facts {
		h, _ := v.Cluster.Host(f.Host)
		in.Hosts[f.Host] = hostFacts(h, f)
		if f.Drover.Member {
			members[f.Host] = true
		}
	}
	checks, _ := capacity.Waive(capacity.Tier1(in), v.Cluster, v.At, func(string) bool { return false })
	return slices.DeleteFunc(checks, func(c CapacityCheck) bool {
		_, ofHost := v.Cluster.Host(c.Subject)
		return c.Status == CapacityPass || members[c.Subject] || !ofHost && len(members) > 0
	})
}

// mayHavePassword returns the BIG-IPs whose BGP sessions may use a password that is stored in an existing
// cluster but not in the inventory.
func mayHavePassword(c *inventory.Cluster, seen []Facts) []string {
	if !slices.ContainsFunc(seen, func(f Facts) bool { return f.Drover.Member }) {
		return nil
	}
	var names []string
	for _, b := range c.BigIPs {
		if !b.NoPassword {
			names = append(names, b.Name)
		}
	}
	return names
}

// surveyAll connects to all hosts of the inventory and gathers their facts.
func (s surveyor) surveyAll(ctx context.Context) Survey {
	hosts := s.Cluster.Hosts()
	unreachable := s.Fleet.ConnectAll(ctx, hosts, nil)
	seen, failed := SurveyHosts(ctx, s.Source, inventory.Names(hosts))
	maps.Copy(unreachable, failed)
	out := Survey{Cluster: s.Cluster, Facts: []Facts{}, Unreachable: unreachable, At: s.Now()}
	for _, h := range s.Cluster.Hosts() {
		if f, ok := seen[h.Name]; ok {
			out.Facts = append(out.Facts, f)
		}
	}
	return out
}

// reachable tests the ports that joining hosts will need. withPassword names the BIG-IPs whose BGP sessions may
// have a password. Such a BIG-IP silently drops unsigned packets, so it is marked as Signed: a timeout there does
// not prove that a firewall blocks the port.
func (s surveyor) reachable(ctx context.Context, facts map[string]Facts, unreachable map[string]error, withPassword []string) (preflight.Reach, error) {
	hosts := map[string]connectivity.Host{}
	for _, name := range s.Fleet.Names() {
		if unreachable[name] == nil {
			hosts[name] = s.Fleet.Reader(name)
		}
	}
	links := preflight.Links(s.Cluster, facts, func(name string) bool { return hosts[name] != nil })
	for i, l := range links {
		if l.Listener == preflight.Peer && slices.Contains(withPassword, l.To) {
			links[i].Listener = preflight.Signed
		}
	}
	found, err := connectivity.Test(ctx, hosts, s.Fleet.Listen, links)
	s.markKnownPeers(ctx, found.Attempts)
	return found, err
}

// SurveyHosts gathers facts in parallel from those of the named hosts that are connected.
func SurveyHosts(ctx context.Context, s observed.Source, names []string) (seen map[string]Facts, failed map[string]error) {
	return surveyor{s}.survey(ctx, names, nil)
}

// survey is SurveyHosts. With the same command it queries the Puppet agents that check knows of. check may be nil.
func (s surveyor) survey(ctx context.Context, names []string, check *puppetCheck) (seen map[string]Facts, failed map[string]error) {
	scope := hostfacts.Scope{Commands: commands(s.Cluster), Units: preflight.Units(), Names: preflight.Names(s.Cluster), Files: preflight.Files(s.Cluster),
		PodNetwork: s.Cluster.PodCIDR}
	seen, failed = map[string]Facts{}, map[string]error{}
	var mu sync.Mutex
	names = slices.DeleteFunc(names, func(name string) bool { return !s.Fleet.Connected(name) })
	s.Fleet.Each(names, func(_ int, name string) error {
		query := check.script(name)
		f, answer, err := hostfacts.ProbeWith(ctx, s.Fleet.Reader(name), scope, s.Now, query)
		if err == nil && query.Text != "" {
			check.read(name, answer)
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failed[name] = err
		} else {
			seen[name] = f
		}
		return nil
	})
	return seen, failed
}

// commands returns the programs by which the survey knows packages, systemd and the package manager.
func commands(c *inventory.Cluster) []string {
	return append(ospackage.Commands(ospackage.Of(c)), "systemctl", "apt-get", "dnf")
}

// Programs returns all programs that the preflight looks for on a host of the cluster.
func Programs(c *inventory.Cluster) []string { return append(ospackage.Base(), commands(c)...) }
