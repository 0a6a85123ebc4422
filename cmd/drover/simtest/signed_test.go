package simtest

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A BIG-IP that drops what is not signed is not taken for one that cannot be reached, be it
// that only the cluster knows that its sessions have a password: whoever looks judges alike.
func TestABigIPWhosePasswordOnlyTheClusterKnows(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1, Host: func(_ string, c *hosttest.Config) {
		others := c.Tunnel
		c.Tunnel = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == "10.90.9.5:179" {
				return nil, errors.New("connect: connection timed out")
			}
			return others(ctx, addr)
		}
	}})
	f.Peer("f5-a", true)
	f.Settings = "bigip \"f5-a\" {\n  peer_address = \"10.90.9.5\"\n}\n"
	f.Settings += noSwap
	f.Add(1)
	f.Host("kube-node-2").Swap.Store(1 << 20) // which ends each run before it touches anything
	for _, verb := range [][]string{{"preflight"}, {"node", "add", "kube-node-2", "--auto-approve"}, {"apply", "--auto-approve"}} {
		says(t, said(t, f, 1, verb...), "swap-on", "cannot test whether it reaches f5-a for BGP, at 10.90.9.5:179")
	}
}
