package labtest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// Nodes that have no BGP session with each other learn each other's pods from the route reflector: in a new
// cluster, and in one that had a mesh before.
func TestRouteReflectors(t *testing.T) {
	reflected := shape{Masters: 1, Nodes: 2, Routers: 1, Reflector: "kube-master-1"}
	c := begin(t, oddLab, reflected)
	c.bootstrap(t)
	c.works(t)
	t.Run("a new cluster", soon(c.podsReachEachOther))
	mesh := reflected
	mesh.Reflector = ""
	for _, step := range []struct {
		name string
		to   shape
	}{{"from a reflector to a mesh", mesh}, {"from a mesh to a reflector", reflected}} {
		c.set(t, step.to)
		c.apply(t)
		t.Run(step.name, soon(func(t *testing.T) error {
			return errors.Join(c.sessionsFitTopology(t), c.podsReachEachOther(t), c.routesHeld(t))
		}))
		c.inSync(t)
	}
}

// sessionsFitTopology checks that the two nodes have a BGP session with each other in a mesh, and only there.
func (c *cluster) sessionsFitTopology(t *testing.T) error {
	sessions := c.ssh(t, "kube-node-1", "ss -Htn state established '( sport = :179 or dport = :179 )'")
	if strings.Contains(sessions, c.at("kube-node-2")+":") != (c.Reflector == "") {
		return fmt.Errorf("with the reflector %q, kube-node-1 has the sessions\n%s", c.Reflector, sessions)
	}
	return nil
}

// podsReachEachOther checks that each node has a route to the other node's pods by that node, and that it works.
// Without such a route, a default gateway could hide the fault.
func (c *cluster) podsReachEachOther(t *testing.T) error {
	var errs []error
	for from, to := range map[string]string{"kube-node-1": "kube-node-2", "kube-node-2": "kube-node-1"} {
		pod := c.ways(t, to)[0]
		address, _, _ := strings.Cut(pod, ":")
		if route, err := c.try(t.Context(), from, "ip route get "+address); err != nil || !strings.Contains(route, " via "+c.at(to)+" ") {
			errs = append(errs, fmt.Errorf("%s has no route to %s by %s: %s (%v)", from, address, to, route, err))
		} else if r := c.tryKubectl(t, "", "exec", "on-"+from, "--", "/agnhost", "connect", "--timeout=5s", pod); r.Code != 0 {
			errs = append(errs, fmt.Errorf("from a pod on %s: %s", from, r))
		}
	}
	return errors.Join(errs...)
}
