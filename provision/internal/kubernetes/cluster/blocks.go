package cluster

import (
	"context"
	"fmt"
	"net/netip"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// Block is a range of pod addresses that Calico's IPAM has assigned to a node.
type Block struct {
	netip.Prefix
	Confirmed bool // false while Calico is still assigning or already releasing the block
}

// Blocks holds the address blocks by node, including nodes that no longer exist.
type Blocks map[string][]Block

// Announced returns the blocks that a node advertises over BGP, which are the confirmed ones.
func (b Blocks) Announced(node string) (all []netip.Prefix) {
	for _, one := range b[node] {
		if one.Confirmed {
			all = append(all, one.Prefix)
		}
	}
	return all
}

// Blocks returns the address blocks of all nodes.
func (a *Client) Blocks(ctx context.Context) (Blocks, error) {
	return Query(ctx, a, "blocks", func(ctx context.Context, api *kube.Client) (Blocks, error) {
		list, err := api.List(ctx, schema.GroupKind{Group: calico.Group, Kind: "BlockAffinity"})
		if err != nil {
			return nil, err
		}
		blocks := Blocks{}
		for _, affinity := range list {
			spec := func(field string) string {
				s, _, _ := unstructured.NestedString(affinity.Object, "spec", field)
				return s
			}
			prefix, err := netip.ParsePrefix(spec("cidr"))
			if err != nil {
				return nil, fmt.Errorf("block affinity %s: %w", affinity.GetName(), err)
			}
			blocks[spec("node")] = append(blocks[spec("node")], Block{prefix, spec("state") == "confirmed"})
		}
		return blocks, nil
	})
}
