package observed

import (
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// LeftOutError is the entry in State.Unreachable of a host that answers, but that the run must not change: its disk
// takes no writes, or it is a copy of another machine. No apply mends either.
type LeftOutError struct {
	Host, Why, Fix string
	Copy           *Copy // nil unless it is, or may be, a copy. State.Probes has no entry for a copy.
}

func (e *LeftOutError) Error() string { return diag.FixInline.Join(e.Host+": "+e.Why, e.Fix) }

// LeftOut returns why a host that answers is left out, or nil.
func (s *State) LeftOut(name string) *LeftOutError {
	e, _ := errors.AsType[*LeftOutError](s.Unreachable[name])
	return e
}

// Upgradable returns the probes that decide on the next upgrade. A node that is left out has no part in that, like one
// that is off. The masters all count: they have the record of the last upgrade.
func (s *State) Upgradable() map[string]probe.Snapshot {
	probes := maps.Clone(s.Probes)
	maps.DeleteFunc(probes, func(name string, _ probe.Snapshot) bool {
		return s.LeftOut(name) != nil && !slices.Contains(s.Masters, name)
	})
	return probes
}

// Copy returns what the machine at a host's address is a copy of, or nil.
func (s *State) Copy(name string) *Copy {
	if e := s.LeftOut(name); e != nil {
		return e.Copy
	}
	return nil
}

// IsOutsider reports whether a host is left out of a running cluster that has no member of its name. The run goes on
// as if the inventory did not have it.
func (s *State) IsOutsider(name string) bool {
	return s.LeftOut(name) != nil && s.Phase == identity.Existing && !identity.HasNote(s.Probes[name]) &&
		!s.Node(name).Exists() && !slices.Contains(s.Masters, name) && !s.KnownAt(name).IsValid()
}

// KnownAt returns the address of the member with a name, whatever the inventory says. It is invalid if none is known.
func (s *State) KnownAt(name string) netip.Addr {
	if c := s.Copy(name); c != nil && c.Of == name {
		return c.At
	}
	for _, m := range s.Members {
		if m.Name == name {
			return m.Address
		}
	}
	return s.Node(name).Address
}

// leaveOutFull leaves out the hosts of a running cluster that cannot be written to. A host that the command is about,
// by name, is left to the preflight or to its removal. So are all hosts of a cluster that is given other keys.
func (c *collector) leaveOutFull() {
	if c.Phase != identity.Existing || !c.want.Changes() || c.want.Inspect || c.want.GivenKeys != nil {
		return
	}
	partial := c.want.Partial(c.Cluster)
	for _, h := range c.want.Hosts {
		if c.want.Leaves(h.Name) || c.want.Replaces(h.Name) || partial && c.want.Targets[h.Name] {
			continue
		}
		if full := preflight.Unwritable(c.Cluster, h, c.Probes[h.Name].Running.Vitals); len(full) > 0 {
			c.Unreachable[h.Name] = &LeftOutError{Host: h.Name, Why: full[0].Summary, Fix: full[0].Fix}
		}
	}
}

// RequireMasters returns why a master of the cluster is left out, if one is.
func (s *State) RequireMasters() error {
	for _, name := range slices.Sorted(slices.Values(s.Masters)) {
		if why := s.LeftOut(name); why != nil {
			return why
		}
	}
	return nil
}
