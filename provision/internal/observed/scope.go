package observed

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/internal/versions"
)

// Scope describes which hosts a command affects, and how.
type Scope struct {
	// Hosts are the hosts and BIG-IPs to connect to and probe, that is, to read the state of.
	Hosts []inventory.Host
	// Targets are the hosts to reconcile with the inventory. They may be new to the cluster.
	Targets map[string]bool
	// Leaving are the machines that leave the cluster, whether the inventory lists them or not.
	Leaving []string
	// Replaced are the hosts for which a new machine takes over the name of an old one.
	Replaced []string
	// Reset are the hosts from which everything that drover installed is removed, regardless of their state and the
	// cluster's. WithBackups also deletes their etcd snapshots and audit logs.
	Reset       []string
	WithBackups bool
	// Dead allows the removal of permanently unreachable machines. The connection is attempted twice.
	Dead bool
	// WithoutRoom allows a removal even if the evicted pods do not fit on other nodes.
	WithoutRoom bool
	// Upgrade is set if hosts get other versions. Without it each host keeps its own.
	Upgrade *versions.Request
	// Defragments means that the command gives etcd room again, so the status of its members is read.
	Defragments bool
	// Rotates says which keys the command rotates, if any.
	Rotates trust.Kind
	// Workloads means that the command evicts pods, so all pods and disruption budgets are read as well.
	Workloads bool
	// AnyState means that the command works whatever state the hosts and the cluster are in. What is wrong with
	// them is a warning, and neither capacity nor the preflight is checked.
	AnyState bool
	// SkipUnreachable means that the command ignores unreachable hosts: they do not make it refuse to run, and its
	// report does not list them as work for the next run.
	SkipUnreachable bool
	// Recover is set if the command recovers etcd. It then needs neither a quorum nor the API.
	Recover *Recover
}

// Changes reports whether the command configures or removes hosts. Other commands only use the API, or
// reset hosts.
func (s Scope) Changes() bool { return len(s.Targets)+len(s.Leaving) > 0 }

// ResetsAll reports whether all hosts of an inventory are reset, which destroys the cluster.
func (s Scope) ResetsAll(c *inventory.Cluster) bool {
	return !slices.ContainsFunc(c.Hosts(), func(h inventory.Host) bool { return !slices.Contains(s.Reset, h.Name) })
}

// Partial reports whether some hosts of the inventory are neither targets nor being removed. The command
// then leaves cluster-wide resources alone.
func (s Scope) Partial(c *inventory.Cluster) bool {
	outside := func(h inventory.Host) bool { return !s.Targets[h.Name] && !slices.Contains(s.Leaving, h.Name) }
	return slices.ContainsFunc(c.KubeMasters, outside) || slices.ContainsFunc(c.KubeNodes, outside)
}

// Names are the names of the hosts and BIG-IPs that are probed.
func (s Scope) Names() map[string]bool {
	names := make(map[string]bool, len(s.Hosts))
	for _, h := range s.Hosts {
		names[h.Name] = true
	}
	return names
}

// Covers reports whether all hosts of another scope are among those of this one.
func (s Scope) Covers(o Scope) bool {
	names := s.Names()
	return !slices.ContainsFunc(o.Hosts, func(h inventory.Host) bool { return !names[h.Name] })
}

// Whole returns the scope of a command that reconciles all hosts with the inventory.
func Whole(c *inventory.Cluster) Scope {
	s := Scope{Hosts: AllHosts(c), Targets: map[string]bool{}}
	for _, h := range c.Hosts() {
		s.Targets[h.Name] = true
	}
	return s
}

// Some returns the scope of a command that reconciles the named hosts. It also probes the masters, which
// provide access to the cluster, and the BIG-IPs, which get new BGP neighbors.
func Some(c *inventory.Cluster, names ...string) Scope {
	s := Scope{Targets: map[string]bool{}}
	for _, h := range AllHosts(c) {
		_, bigIP := c.BigIP(h.Name)
		named := slices.Contains(names, h.Name)
		if named {
			s.Targets[h.Name] = true
		}
		if named || bigIP || h.Role == inventory.RoleMaster {
			s.Hosts = append(s.Hosts, h)
		}
	}
	return s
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
func (s Scope) Leaves(name string) bool { return slices.Contains(s.Leaving, name) }

// Replaces reports whether another machine replaces a host.
func (s Scope) Replaces(name string) bool { return slices.Contains(s.Replaced, name) }

// Remaining returns the inventory without the machines that leave.
func (s Scope) Remaining(c *inventory.Cluster) *inventory.Cluster {
	if len(s.Leaving) == 0 {
		return c
	}
	return c.Without(func(h inventory.Host) bool { return s.Leaves(h.Name) })
}
