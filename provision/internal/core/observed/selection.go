package observed

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// Selection names the hosts of a run, and what becomes of them. It holds only what the core has to respect whichever
// command runs. What one command alone needs, it reads through a Reader and keeps to itself.
type Selection struct {
	// Hosts are the hosts and BIG-IPs to connect to and probe, that is, to read the state of.
	Hosts []inventory.Host
	// ReadOnAll and ReadOnMasters are added to the probes. They cost no further round trip.
	ReadOnAll, ReadOnMasters probe.Scope
	// SkipUnreachable means that unreachable hosts do not decide the exit code, and are no work for the next run.
	SkipUnreachable bool

	// Targets are the hosts to reconcile with the inventory. They may be new to the cluster.
	Targets map[string]bool
	// Leaving are the machines that leave the cluster, whether the inventory lists them or not.
	Leaving []string
	// Replaced are the hosts for which a new machine takes over the name of an old one.
	Replaced []string
	// Dead means that machines which leave or are replaced may be gone for good. The connection is attempted twice.
	Dead bool
	// Wiped are the hosts that lose all that drover installed, whatever the cluster has under their names.
	Wiped []string
	// Lost are masters that are gone for good. They are left out, like those that a recovery has recorded.
	Lost []string

	// Versions says which way the hosts go to other versions. Without it each host keeps its own.
	Versions *versions.Request
	// GivenKeys are the CAs and keys that the cluster has from this run on. Without them it keeps those of its masters.
	GivenKeys *trust.Bundle
}

// Changes reports whether the command configures or removes hosts. Other commands only use the API, or
// have steps of their own.
func (s Selection) Changes() bool { return len(s.Targets)+len(s.Leaving) > 0 }

// WipesAll reports whether all hosts of an inventory are wiped, which destroys the cluster.
func (s Selection) WipesAll(c *inventory.Cluster) bool {
	return !slices.ContainsFunc(c.Hosts(), func(h inventory.Host) bool { return !s.Wipes(h.Name) })
}

// Partial reports whether some hosts of the inventory are neither targets nor being removed. The command
// then leaves cluster-wide resources alone.
func (s Selection) Partial(c *inventory.Cluster) bool {
	outside := func(h inventory.Host) bool { return !s.Targets[h.Name] && !slices.Contains(s.Leaving, h.Name) }
	return slices.ContainsFunc(c.KubeMasters, outside) || slices.ContainsFunc(c.KubeNodes, outside)
}

// Names are the names of the hosts and BIG-IPs that are probed.
func (s Selection) Names() map[string]bool {
	names := make(map[string]bool, len(s.Hosts))
	for _, h := range s.Hosts {
		names[h.Name] = true
	}
	return names
}

// Covers reports whether all hosts of another selection are among those of this one.
func (s Selection) Covers(o Selection) bool {
	names := s.Names()
	return !slices.ContainsFunc(o.Hosts, func(h inventory.Host) bool { return !names[h.Name] })
}

// Whole returns the selection of a command that reconciles all hosts with the inventory.
func Whole(c *inventory.Cluster) Selection {
	s := Selection{Hosts: AllHosts(c), Targets: map[string]bool{}}
	for _, h := range c.Hosts() {
		s.Targets[h.Name] = true
	}
	return s
}

// Some returns the selection of a command that reconciles the named hosts. It probes those that Visit does.
func Some(c *inventory.Cluster, names ...string) Selection {
	s := Visit(c, names...)
	s.Targets = map[string]bool{}
	for _, h := range s.Hosts {
		if slices.Contains(names, h.Name) {
			s.Targets[h.Name] = true
		}
	}
	return s
}

// Visit returns the selection of a command that has only steps of its own for the named hosts. It also probes the
// masters, which provide access to the cluster, and the BIG-IPs, whose BGP neighbors the hosts are.
func Visit(c *inventory.Cluster, names ...string) Selection {
	return Selection{Hosts: slices.DeleteFunc(AllHosts(c), func(h inventory.Host) bool {
		_, bigIP := c.BigIP(h.Name)
		return !slices.Contains(names, h.Name) && !bigIP && h.Role != inventory.RoleMaster
	})}
}

// AllHosts returns the hosts of an inventory, and those of its BIG-IPs that drover manages over SSH.
func AllHosts(c *inventory.Cluster) []inventory.Host {
	hosts := c.Hosts()
	for _, b := range c.BigIPs {
		if b.Manage == inventory.ManageSSH {
			hosts = append(hosts, inventory.Host{Name: b.Name, Address: b.PeerAddress, SSH: b.SSH})
		}
	}
	return hosts
}

// Leaves reports whether a machine leaves the cluster.
func (s Selection) Leaves(name string) bool { return slices.Contains(s.Leaving, name) }

// Replaces reports whether another machine replaces a host.
func (s Selection) Replaces(name string) bool { return slices.Contains(s.Replaced, name) }

// Wipes reports whether a host is wiped.
func (s Selection) Wipes(name string) bool { return slices.Contains(s.Wiped, name) }

// Remaining returns the inventory without the machines that leave.
func (s Selection) Remaining(c *inventory.Cluster) *inventory.Cluster {
	if len(s.Leaving) == 0 {
		return c
	}
	return c.Without(func(h inventory.Host) bool { return s.Leaves(h.Name) })
}
