package provision

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/capacity"
	"github.com/droverctl/drover/provision/internal/ospackage"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/preflight"
	"github.com/droverctl/drover/provision/internal/reach"
	"github.com/droverctl/drover/provision/internal/survey"
	"github.com/droverctl/drover/provision/plan"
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

// TakeSurvey asks every host of the inventory what it is. It only looks, and needs
// neither a cluster nor anything to install one from.
func TakeSurvey(ctx context.Context, c *inventory.Cluster, o Options) Survey {
	s := begin(c, o)
	defer s.Close()
	return s.surveyAll(ctx)
}

// TakePreflight is TakeSurvey with what stands in the way on the hosts that were
// asked. Hosts that are in no cluster yet listen on the ports they will need while
// it looks who reaches them.
func TakePreflight(ctx context.Context, c *inventory.Cluster, o Options) (Survey, diag.Problems, error) {
	s := begin(c, o)
	defer s.Close()
	v := s.surveyAll(ctx)
	in := preflight.Inputs{Cluster: c, Facts: map[string]Facts{}, Authorities: map[string][]pki.Description{}, Now: v.At}
	for _, f := range v.Facts {
		in.Facts[f.Host], in.Authorities[f.Host] = f, f.Authorities
	}
	v.Capacity = capacityOfNew(v)
	s.kept.Passwords = maybeSigned(c, v.Facts)
	var err error
	if in.Reach, err = s.reachable(ctx, in.Facts); err == nil {
		in.Puppet, err = s.managedAhead(ctx, in.Facts)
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

// maybeSigned are the BIG-IPs whose sessions may have a password that the inventory does not
// give, as far as that can be told without asking the cluster: where there is one.
func maybeSigned(c *inventory.Cluster, seen []Facts) []string {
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

func (s *Session) surveyAll(ctx context.Context) Survey {
	hosts := s.Cluster.Hosts()
	s.reach(ctx, hosts, nil, nil)
	seen, away := s.survey(ctx, inventory.Names(hosts))
	maps.Copy(s.Away, away)
	out := Survey{Cluster: s.Cluster, Facts: []Facts{}, Away: s.Away, At: s.options.Now()}
	for _, h := range s.Cluster.Hosts() {
		if f, ok := seen[h.Name]; ok {
			out.Facts = append(out.Facts, f)
		}
	}
	return out
}

// reachable tries the ports that hosts which are to join will need.
func (s *Session) reachable(ctx context.Context, facts map[string]Facts) (preflight.Reach, error) {
	hosts := map[string]reach.Host{}
	for _, name := range s.fleet.Names() {
		if s.Away[name] == nil {
			hosts[name] = s.fleet.Reader(name)
		}
	}
	links := preflight.Links(s.Cluster, facts, func(name string) bool { return hosts[name] != nil })
	for i, l := range links {
		if l.Listener == preflight.Peer && slices.Contains(s.kept.Passwords, l.To) {
			links[i].Listener = preflight.Signed
		}
	}
	return reach.Look(ctx, hosts, s.fleet.Listen, links)
}

// preflight is what stands in the way on the hosts that a plan would touch, and of
// the cluster as a whole. A plan that touches no host asks none.
func (s *Session) preflight(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	seen, err := s.surveyTouched(ctx, p)
	if err != nil {
		return nil, err
	}
	if len(seen) > 0 && s.state.CAHolder != "" { // it will have to tell the keys
		if _, err := s.fleet.SecretsReader(ctx, s.state.CAHolder); err != nil {
			return nil, err
		}
	}
	in := preflight.Inputs{
		Cluster: s.Cluster, Facts: seen, Others: s.others(seen), Authorities: s.held(), Now: s.options.Now(),
	}
	if in.Reach, err = s.reachable(ctx, seen); err != nil {
		return nil, err
	}
	programs := map[string]string{}
	for name, f := range seen {
		programs[name] = f.Puppet
	}
	in.Puppet = s.managed(ctx, programs, s.writes(p))
	return unwaived(preflight.Check(in)), nil
}

// unwaived are the problems of hosts that are told beside a plan: `drover preflight` tells
// the others as well.
func unwaived(ps diag.Problems) diag.Problems {
	return slices.DeleteFunc(ps, func(p diag.Problem) bool { return p.Waived != "" })
}

// surveyTouched asks the hosts that a plan would touch what they are, once for all who
// judge them.
func (s *Session) surveyTouched(ctx context.Context, p plan.Plan) (map[string]Facts, error) {
	touched := s.touched(p)
	if s.surveyed != nil && maps.Equal(touched, s.surveyedOf) {
		return s.surveyed, nil
	}
	seen, away := s.survey(ctx, slices.Sorted(maps.Keys(touched)))
	if len(away) > 0 { // they were there a moment ago
		return nil, errors.Join(slices.Collect(maps.Values(away))...)
	}
	s.surveyed, s.surveyedOf = seen, touched
	return seen, nil
}

// others are the hosts that are not judged: as they were seen, and who was not looked at
// as the cluster knows it.
func (s *Session) others(judged map[string]Facts) map[string]preflight.Identity {
	all := map[string]preflight.Identity{}
	for _, h := range s.Cluster.Hosts() {
		if _, asked := judged[h.Name]; asked {
			continue
		}
		all[h.Name] = preflight.Identity{MachineID: s.state.MachineID(h.Name)}
		if snap, seen := s.state.Probes[h.Name]; seen {
			all[h.Name] = preflight.Identity{Hostname: snap.Hostname, MachineID: snap.MachineID}
		}
	}
	return all
}

// held are the authorities that the run signs with, once there are any.
func (s *Session) held() map[string][]pki.Description {
	held := map[string][]pki.Description{}
	if s.state.CAHolder == "" {
		return held
	}
	for _, ca := range pki.CAs() {
		held[s.state.CAHolder] = append(held[s.state.CAHolder], s.access.Bundle.Authority(ca.Name).Describe())
	}
	return held
}

// touched are the hosts that a plan does something on: waiting is nothing, and
// nothing needs to be well on a host that is to go.
func (s *Session) touched(p plan.Plan) map[string]bool {
	touched := map[string]bool{}
	for _, c := range p.Pending() {
		if !c.Condition {
			touched[c.ID.Host()] = true
		}
	}
	maps.DeleteFunc(touched, func(name string, _ bool) bool {
		_, known := s.Cluster.Host(name) // else it is a BIG-IP, or the cluster
		return !known || s.leaves(name)
	})
	return touched
}

// survey asks hosts that were reached what they are, all at once.
func (s *Session) survey(ctx context.Context, names []string) (seen map[string]Facts, away map[string]error) {
	commands := append(ospackage.Commands(ospackage.Of(s.Cluster)), "systemctl", "apt-get", "dnf")
	scope := survey.Scope{Commands: commands, Units: preflight.Units(), Names: preflight.Names(s.Cluster), Files: preflight.Files(s.Cluster)}
	seen, away = map[string]Facts{}, map[string]error{}
	var mu sync.Mutex
	names = slices.DeleteFunc(names, func(name string) bool { return !s.fleet.Connected(name) })
	s.fleet.Each(names, func(_ int, name string) error {
		f, err := survey.Probe(ctx, s.fleet.Reader(name), scope, s.options.Now)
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
