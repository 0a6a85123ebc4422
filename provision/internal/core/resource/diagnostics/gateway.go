package diagnostics

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Gateway is a router between a node and another host of the cluster.
type Gateway struct {
	Node        inventory.Host
	Address, To string // the router as the node knows it, and the name of the first host behind it
	VXLAN       bool   // the cluster encapsulates what crosses it
}

// FindGateway reads a node's routes in one SSH round trip. It returns nil if the node reaches all hosts directly.
func FindGateway(ctx context.Context, shell host.Reader, c *inventory.Cluster, node inventory.Host) (*Gateway, error) {
	ctx, cancel := wait.WithTimeout(ctx, Limit)
	defer cancel()
	out, err := shell.Probe(ctx, host.Cmd{Argv: []string{"ip", "-4", "route", "show", "table", "main"}})
	if err == nil && out.Exit != 0 {
		err = fmt.Errorf("%s: ip route: exit %d: %s", node.Name, out.Exit, out.Stderr)
	}
	if err != nil {
		return nil, err
	}
	routes, err := hostfacts.ParseRoutes(string(out.Stdout))
	for _, h := range c.Hosts() {
		if via := hostfacts.Gateway(routes, h.Address); err == nil && via != "" && h.Name != node.Name {
			return &Gateway{node, via, h.Name, c.Calico.VXLAN()}, nil
		}
	}
	return nil, err
}

// Cause explains why the node's pods are cut off.
func (g Gateway) Cause() string {
	if g.VXLAN {
		return fmt.Sprintf("it reaches %s through the gateway %s, and most likely a firewall on the way drops VXLAN", g.To, g.Address)
	}
	return fmt.Sprintf("it reaches %s through the gateway %s, which most likely has no routes to pods", g.To, g.Address)
}

// Fix says what the gateway needs. blocks are the node's blocks of pod addresses, if they are known.
func (g Gateway) Fix(blocks []netip.Prefix) string {
	if g.VXLAN {
		return "let UDP port 4789 pass between all hosts, on them and on the gateway, then `drover apply`"
	}
	example := ""
	if len(blocks) > 0 {
		example = fmt.Sprintf(", such as %s to %s", blocks[0], g.Node.Address)
	}
	return fmt.Sprintf("have the gateway route each host's pod addresses to that host%s (`drover help nodes`), then `drover apply`; "+
		"or give up with `drover node remove %s`", example, g.Node.Name)
}
