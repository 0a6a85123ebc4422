package cluster

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// Machine is a machine as the cluster knows it, whether or not the inventory lists it. It is a member of the
// cluster if it has a Node object or is a member of etcd.
type Machine struct {
	Name    string
	Address netip.Addr // invalid if it is unknown, as before its kubelet has reported it
	Master  bool
	Node    kube.NodeState // its Node; the zero value if it has none
	Etcd    *etcd.Member   // its etcd member; nil if it has none
}

// IsMember reports whether the machine has a Node or an etcd member.
func (m Machine) IsMember() bool { return m.Node.Exists() || m.Etcd != nil }

// Owns reports whether a Node is this machine's, and not that of another machine with the same name.
func (m Machine) Owns(node kube.NodeState) bool { return node.Exists() && node.UID == m.Node.UID }

// IsElsewhere reports whether the machine's Node or etcd member has another address than at. If a new machine at
// that address takes over its name, it may then still be running.
func (m Machine) IsElsewhere(at netip.Addr) bool {
	return m.Etcd != nil && m.Etcd.Address() != at || m.Node.IsElsewhere(at)
}

// Nodes returns the members that have a Node object.
func (a *Client) Nodes(ctx context.Context) ([]Machine, error) {
	nodes, err := a.allNodes(ctx)
	return ofNodes(nodes.States()), err
}

// EtcdStatus returns the status of etcd and its members.
func (a *Client) EtcdStatus(ctx context.Context) (etcd.Status, error) {
	client, err := a.Etcd()
	if err != nil {
		return etcd.Status{}, err
	}
	defer client.Close()
	return client.Status(ctx)
}

// CompareEtcd compares the data of the members that answer in s: see etcd.Client.Compare.
func (a *Client) CompareEtcd(ctx context.Context, s etcd.Status) etcd.Agreement {
	client, err := a.Etcd()
	if err != nil {
		return etcd.Agreement{Err: err}
	}
	defer client.Close()
	return client.Compare(ctx, s)
}

// EtcdMembers returns etcd's members as listed by the first member that answers. That needs no quorum, so the list
// may be stale. A member that never started has no name and is left out.
func (a *Client) EtcdMembers(ctx context.Context) ([]Machine, error) {
	client, err := a.Etcd()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	members, err := client.Members(ctx)
	return ofEtcd(members), err
}

// EtcdQuorumMembers returns etcd's members as confirmed by the quorum.
func (a *Client) EtcdQuorumMembers(ctx context.Context) ([]etcd.Member, error) {
	return cached(a, "etcd members", func() ([]etcd.Member, error) {
		client, err := a.Etcd()
		if err != nil {
			return nil, err
		}
		defer client.Close()
		return client.Agreed(ctx)
	})
}

func ofNodes(nodes []kube.NodeState) []Machine {
	var out []Machine
	for _, n := range nodes {
		out = append(out, Machine{Name: n.Name, Address: n.Address, Master: n.Master, Node: n})
	}
	return out
}

// Excluded describes how drover has taken the machine out of service to remove it: cordoned, excluded from
// announcing Service addresses, or both. It is empty otherwise, even if another client cordoned its Node.
func (m Machine) Excluded() string {
	switch n := m.Node; {
	case !n.ExcludedToRemove && n.CordonedFor == kube.Removal:
		return "cordoned"
	case !n.ExcludedToRemove:
		return ""
	case n.Cordoned:
		return "cordoned and excluded from service addresses"
	}
	return "excluded from service addresses"
}

func ofEtcd(members []etcd.Member) []Machine {
	var out []Machine
	for _, m := range members {
		if m.Name == "" {
			continue
		}
		out = append(out, Machine{Name: m.Name, Address: m.Address(), Master: true, Etcd: &m})
	}
	return out
}

// Merge combines lists of members by name. If a member's addresses differ, the first valid one is used.
func Merge(lists ...[]Machine) []Machine {
	byName := map[string]Machine{}
	for _, m := range slices.Concat(lists...) {
		have := byName[m.Name]
		if !have.Address.IsValid() {
			have.Address = m.Address
		}
		byName[m.Name] = Machine{m.Name, have.Address, have.Master || m.Master, cmp.Or(have.Node, m.Node), cmp.Or(have.Etcd, m.Etcd)}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b Machine) int { return cmp.Compare(a.Name, b.Name) })
}
