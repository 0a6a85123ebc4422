package readiness

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/capacity"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/preflight"
	"github.com/droverctl/drover/provision/internal/reach"
	"github.com/droverctl/drover/provision/internal/survey"
)

// Facts is what one host is.
type Facts = survey.Facts

// Survey is what the hosts of an inventory are.
type Survey struct {
	Cluster *inventory.Cluster
	Facts   []Facts // in the inventory's order
	// Away are the hosts that could not be asked, and why.
	Away map[string]error
	At   time.Time // when they were asked
	// Capacity is what hosts that are in no cluster yet lack; only of a preflight.
	Capacity []CapacityCheck
}

// surveyor gathers facts and measurements from hosts.
type surveyor struct{ observed.Source }

// GatherFacts asks every host of the inventory what it is. It only looks, and needs
// neither a cluster nor anything to install one from.
func GatherFacts(ctx context.Context, c *inventory.Cluster, o fleet.Options) Survey {
	s := surveyor{observed.ReadOnly(c, o)}
	defer s.Fleet.Close()
	return s.surveyAll(ctx)
}

// Preflight is GatherFacts with what stands in the way on the hosts that were
// asked. Hosts that are in no cluster yet listen on the ports they will need while
// it looks who reaches them.
func Preflight(ctx context.Context, c *inventory.Cluster, o fleet.Options) (Survey, diag.Problems, error) {
	s := surveyor{observed.ReadOnly(c, o)}
	defer s.Fleet.Close()
	v := s.surveyAll(ctx)
	in := preflight.Inputs{Cluster: c, Facts: map[string]Facts{}, Authorities: map[string][]pki.Description{}, Now: v.At}
	for _, f := range v.Facts {
		in.Facts[f.Host], in.Authorities[f.Host] = f, f.Authorities
	}
	v.Capacity = capacityOfNew(v)
	var err error
	if in.Reach, err = s.reachable(ctx, in.Facts, v.Away, mayHavePassword(c, v.Facts)); err == nil {
		in.Puppet, err = s.managedOnNewHosts(ctx, in.Facts)
	}
	return v, preflight.Check(in), err
}

// capacityOfNew are the checks of tier 1 that hosts which are in no cluster yet do not pass, and
// the cluster as a whole where none is in one: what apply tells before it asks. validate makes
// those of tier 0, and what runs in a cluster is for `drover capacity`.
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
		return c.Status == CapacityPass || members[c.Subject] || !ofHost && len(members) > 0 ||
			c.ID == "node-swap" // the preflight tells of swap itself
	})
}

// mayHavePassword are the BIG-IPs whose sessions may have a password that the inventory does not
// give, as far as that can be told without asking the cluster: where there is one.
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

func (s surveyor) surveyAll(ctx context.Context) Survey {
	hosts := s.Cluster.Hosts()
	unreachable := s.Fleet.ConnectAll(ctx, hosts, nil, nil)
	seen, away := SurveyHosts(ctx, s.Source, inventory.Names(hosts))
	maps.Copy(unreachable, away)
	out := Survey{Cluster: s.Cluster, Facts: []Facts{}, Away: unreachable, At: s.Now()}
	for _, h := range s.Cluster.Hosts() {
		if f, ok := seen[h.Name]; ok {
			out.Facts = append(out.Facts, f)
		}
	}
	return out
}

// reachable tries the ports that hosts which are to join will need.
func (s surveyor) reachable(ctx context.Context, facts map[string]Facts, unreachable map[string]error, withPassword []string) (preflight.Reach, error) {
	hosts := map[string]reach.Host{}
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
	return reach.Test(ctx, hosts, s.Fleet.Listen, links)
}

// SurveyHosts asks hosts that were reached what they are, all at once.
func SurveyHosts(ctx context.Context, s observed.Source, names []string) (seen map[string]Facts, away map[string]error) {
	commands := append(ospackage.Commands(ospackage.Of(s.Cluster)), "systemctl", "apt-get", "dnf")
	scope := survey.Scope{Commands: commands, Units: preflight.Units(), Names: preflight.Names(s.Cluster), Files: preflight.Files(s.Cluster)}
	seen, away = map[string]Facts{}, map[string]error{}
	var mu sync.Mutex
	names = slices.DeleteFunc(names, func(name string) bool { return !s.Fleet.Connected(name) })
	s.Fleet.Each(names, func(_ int, name string) error {
		f, err := survey.Probe(ctx, s.Fleet.Reader(name), scope, s.Now)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			away[name] = err
		} else {
			seen[name] = f
		}
		return nil
	})
	return seen, away
}
