package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/wait"
)

// checkRouting tests that a new node can announce Service addresses over BGP. The node then receives client
// connections and forwards them to pods on any node, so this waits until it has routes to the pods of all
// other nodes, and is seen to forward requests. Routes that the masters also lack are reported but not waited for.
func checkRouting(ctx context.Context, w resource.Env, h inventory.Host, forwarding forwardingTest) error {
	name := h.Name
	var nobodys []string // pod networks to which no master has a route either
	err := wait.For(ctx, wait.Condition{
		What: name + " to have routes to the pods on the other nodes", Limit: answerLimit, Advanced: w.Pulling(name), Every: time.Second, Obstacle: w.NoWrites,
		Check: func(ctx context.Context) (err error) {
			nobodys, err = missingRoutes(ctx, w, forwarding.cluster, name)
			return err
		},
	}, w.Waiting)
	if err != nil {
		return err
	}
	if len(nobodys) > 0 {
		w.AddNote(fmt.Sprintf("not verified: neither %s nor a master has a route to %s", name, strings.Join(nobodys, ", ")))
	}
	if err := forwarding.throughGateway(ctx, w, h); err != nil {
		return err
	}
	return forwarding.run(ctx, w, h)
}

// missingRoutes returns an error if a node lacks a route to a pod network that a master has. Networks to
// which no master has a route either are returned in nobodys.
func missingRoutes(ctx context.Context, w resource.Env, c *inventory.Cluster, name string) (nobodys []string, err error) {
	states, err := w.Cluster.NodeStates(ctx)
	if err != nil {
		return nil, err
	}
	blocks, err := w.Cluster.Blocks(ctx)
	if err != nil {
		return nil, err
	}
	has, err := podRoutes(ctx, w, c, name)
	if err != nil {
		return nil, err
	}
	var masters map[netip.Prefix]bool // only read if a route is missing
	for _, n := range states {
		for _, block := range blocks.Announced(n.Name) {
			// Trouble is set if the other node is not Ready; no route to it is expected then.
			if n.Name == name || n.Trouble != "" || has[block] {
				continue
			}
			if masters == nil {
				if masters, err = masterRoutes(ctx, w, c); err != nil {
					return nil, err
				}
			}
			if masters[block] {
				return nil, fmt.Errorf("it has no route to %s on %s", block, n.Name)
			}
			nobodys = append(nobodys, fmt.Sprintf("%s on %s", block, n.Name))
		}
	}
	return nobodys, nil
}

// masterRoutes returns the routes of all connected masters.
func masterRoutes(ctx context.Context, w resource.Env, c *inventory.Cluster) (map[netip.Prefix]bool, error) {
	all := map[netip.Prefix]bool{}
	var errs []error
	for _, m := range w.Cluster.Masters {
		routes, err := podRoutes(ctx, w, c, m.Name)
		errs = append(errs, err)
		for p := range routes {
			all[p] = true
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, errors.Join(slices.Concat(errs, []error{errors.New("no master has a route to any pod")})...)
}

// podRoutes returns the destinations of the routes that BIRD, Calico's BGP daemon, has installed on a host. They
// include the host's own pod networks.
func podRoutes(ctx context.Context, w resource.Env, c *inventory.Cluster, name string) (map[netip.Prefix]bool, error) {
	shell, err := w.Host(name)
	if err != nil {
		return nil, err
	}
	which := []string{"proto", "bird"}
	if c.Calico.VXLAN() { // Felix installs them then, under several protocols
		which = []string{"root", c.PodCIDR.String()}
	}
	out, err := shell.Probe(ctx, host.Cmd{Argv: append([]string{"ip", "-4", "route", "show"}, which...)})
	if err == nil && out.Exit != 0 {
		err = fmt.Errorf("%s: ip route: exit %d: %s", name, out.Exit, strings.TrimSpace(string(out.Stderr)))
	}
	if err != nil {
		return nil, err
	}
	to := map[netip.Prefix]bool{}
	for line := range strings.Lines(string(out.Stdout)) {
		prefix, _, _ := strings.Cut(strings.TrimPrefix(line, "blackhole "), " ")
		if p, err := netip.ParsePrefix(prefix); err == nil {
			to[p] = true
		}
	}
	return to, nil
}
