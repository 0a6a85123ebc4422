package cluster

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kube"
)

// Member is a host that has a Node object or is an etcd member, whether or not the inventory lists it.
type Member struct {
	Name    string
	Address netip.Addr // invalid until its kubelet has reported it
	Master  bool
	Etcd    bool   // it is a member of etcd
	Machine string // machine-id, as reported by its kubelet; empty if there is none
	// Excluded describes how drover has taken the node out of service to remove it: cordoned, excluded from
	// announcing Service addresses, or both. It is empty otherwise, even if another client cordoned the node.
	Excluded string
}

// Nodes returns the members that have a Node object.
func (a *Client) Nodes(ctx context.Context) ([]Member, error) {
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

// EtcdMembers returns etcd's members as listed by the first member that answers. That needs no quorum, so the list
// may be stale. A member that never started has no name and is left out.
func (a *Client) EtcdMembers(ctx context.Context) ([]Member, error) {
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

func ofNodes(nodes []kube.NodeState) []Member {
	var out []Member
	for _, n := range nodes {
		out = append(out, Member{Name: n.Name, Address: n.Address, Master: n.Master, Machine: n.Machine, Excluded: excluded(n)})
	}
	return out
}

// excluded returns the text for Member.Excluded. The fields that end in ToRemove are only set if drover cordoned or
// excluded the node in order to remove it; Cordoned is set for any cordon.
func excluded(n kube.NodeState) string {
	switch {
	case !n.ExcludedToRemove && n.CordonedToRemove:
		return "cordoned"
	case !n.ExcludedToRemove:
		return ""
	case n.Cordoned:
		return "cordoned and excluded from service addresses"
	}
	return "excluded from service addresses"
}

func ofEtcd(members []etcd.Member) []Member {
	var out []Member
	for _, m := range members {
		if m.Name == "" {
			continue
		}
		out = append(out, Member{Name: m.Name, Address: m.Address(), Master: true, Etcd: true})
	}
	return out
}

// Merge combines lists of members by name. If a member's addresses differ, the first valid one is used.
func Merge(lists ...[]Member) []Member {
	byName := map[string]Member{}
	for _, m := range slices.Concat(lists...) {
		have := byName[m.Name]
		if !have.Address.IsValid() {
			have.Address = m.Address
		}
		byName[m.Name] = Member{m.Name, have.Address, have.Master || m.Master, have.Etcd || m.Etcd, cmp.Or(have.Machine, m.Machine), cmp.Or(have.Excluded, m.Excluded)}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}
