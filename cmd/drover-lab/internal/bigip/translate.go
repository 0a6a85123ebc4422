package bigip

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/traffic"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// trafficOf translates a configuration for the data plane. A virtual server with an iRule is disabled, and named in
// the error: it would let through what the iRule may refuse.
func trafficOf(c bigiptest.Config) (traffic.Config, error) {
	var t traffic.Config
	var errs []error
	for _, v := range c.Virtuals {
		if len(v.Rules) > 0 {
			errs = append(errs, fmt.Errorf("virtual server %s: the lab runs no iRules", v.Name))
		}
		t.Virtuals = append(t.Virtuals, traffic.Virtual{
			Name: v.Name, Destination: v.Destination, Protocol: v.Protocol, Source: v.Source, Pool: v.Pool,
			Disabled: !v.Enabled || len(v.Rules) > 0, KeepSource: v.SNAT == "none", HTTP: v.HTTP,
			Persistence: v.Persistence, IdleTimeout: v.IdleTimeout,
		})
	}
	for _, p := range c.Pools {
		// With "drop" and "reselect" too, a client's next packet is answered with a reset, or goes to another member.
		pool := traffic.Pool{Name: p.Name, ResetWhenDown: p.ServiceDownAction != "none", ReselectTries: p.ReselectTries}
		for _, m := range p.Members {
			pool.Members = append(pool.Members, traffic.Member{Name: m.Name, Address: m.Addr, State: stateOf(m)})
		}
		t.Pools = append(t.Pools, pool)
	}
	return t, errors.Join(errs...)
}

func stateOf(m bigiptest.Member) traffic.State {
	switch {
	case m.Accepts():
		return traffic.Up
	case m.Available():
		return traffic.Draining
	case m.State == "down":
		return traffic.Down
	}
	return traffic.Offline
}

// watchesOf returns the members that have monitors.
func watchesOf(c bigiptest.Config) []traffic.Watch {
	var watches []traffic.Watch
	for _, p := range c.Pools {
		for _, m := range p.Members {
			if len(m.Monitors) == 0 {
				continue
			}
			w := traffic.Watch{Pool: p.Name, Member: m.Name, Address: m.Addr}
			if slices.Equal(m.Monitors, p.Monitors) {
				w.MayFail = len(p.Monitors) - p.MinMonitors
			}
			for _, name := range m.Monitors {
				w.Monitors = append(w.Monitors, monitorOf(c.Monitors[name]))
			}
			watches = append(watches, w)
		}
	}
	return watches
}

func monitorOf(m bigiptest.Monitor) traffic.Monitor {
	return traffic.Monitor{
		Kind: strings.TrimSuffix(strings.TrimPrefix(m.Type, "gateway-"), "-half-open"),
		Port: m.Port, Send: m.Send, Receive: m.Receive,
		Interval: max(m.Interval, time.Second), Timeout: max(m.Timeout, time.Second),
	}
}

// Status is what a BIG-IP carries.
type Status struct {
	Name     string          `json:"name"`
	URL      string          `json:"url"`            // of the management API
	State    string          `json:"state"`          // "active", "standby" or "off"
	Peer     string          `json:"peer,omitempty"` // the other unit of its pair
	Requests int             `json:"requests"`       // to the API, since the lab came up
	Writes   int             `json:"writes"`         // those that took effect
	Virtuals []VirtualStatus `json:"virtuals"`       // by name
	Problems []string        `json:"problems,omitempty"`
}

// VirtualStatus is a virtual server with the members of its pool.
type VirtualStatus struct {
	Name        string         `json:"name"`
	Destination string         `json:"destination"` // ADDRESS:PORT
	Protocol    string         `json:"protocol"`
	Source      string         `json:"source"`
	SNAT        string         `json:"snat"`
	Enabled     bool           `json:"enabled"`
	Connections int64          `json:"connections"` // open now
	Total       int64          `json:"total"`       // since it was made, or its unit became active
	Members     []MemberStatus `json:"members"`     // by name
}

// MemberStatus is a member of a pool.
type MemberStatus struct {
	Address     string `json:"address"` // ADDRESS:PORT
	State       string `json:"state"`   // "up", "draining", "down", or "offline" if forced so or not yet probed
	Connections int64  `json:"connections"`
	Total       int64  `json:"total"`
}

func (u *unit) status() Status {
	c := u.device.Config()
	s := Status{
		Name: u.name, URL: "https://" + u.address.String(), State: "standby",
		Requests: u.device.Requests(), Writes: len(u.device.Writes()), Virtuals: []VirtualStatus{},
	}
	for _, g := range u.group {
		if g != u {
			s.Peer = g.name
		}
	}
	if u.boot == nil {
		s.State = "off"
		return s
	}
	if c.Active {
		s.State = "active"
	}
	if u.problems != nil {
		s.Problems = strings.Split(u.problems.Error(), "\n")
	}
	for _, v := range c.Virtuals {
		n := u.plane.VirtualCounters(v.Name)
		vs := VirtualStatus{
			Name: v.Name, Destination: v.Destination.String(), Protocol: v.Protocol, Source: v.Source.String(),
			SNAT: v.SNAT, Enabled: v.Enabled, Connections: n.Current, Total: n.Total, Members: []MemberStatus{},
		}
		for _, m := range c.Pools[v.Pool].Members {
			n := u.plane.MemberCounters(v.Pool, m.Name)
			vs.Members = append(vs.Members, MemberStatus{m.Addr.String(), string(stateOf(m)), n.Current, n.Total})
		}
		s.Virtuals = append(s.Virtuals, vs)
	}
	slices.SortFunc(s.Virtuals, func(a, b VirtualStatus) int { return cmp.Compare(a.Name, b.Name) })
	return s
}
