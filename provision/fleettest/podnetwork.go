package fleettest

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/host/hosttest"
)

// This file simulates the pod network as drover sees it when it verifies a new node: either all pod
// addresses accept connections, or none does.

// podNet is the pod CIDR.
var podNet = netip.MustParsePrefix("10.128.0.0/9")

var errNoAnswer = errors.New("connect: no route to host")

// Mute makes all pods unreachable. The callback asked runs on each connection attempt. Mute(nil) makes the
// pods reachable again.
func (ms *machines) Mute(asked func()) { ms.muted.Store(&asked) }

// podUnreachable reports whether address belongs to a pod and Mute is in effect.
func (ms *machines) podUnreachable(address string) bool {
	asked := ms.muted.Load()
	if at, err := netip.ParseAddr(address); err != nil || !podNet.Contains(at) || asked == nil || *asked == nil {
		return false
	}
	(*asked)()
	return true
}

// AddNetworkPolicy creates a Calico GlobalNetworkPolicy that selects all pods.
func (cp *controlPlane) AddNetworkPolicy(name string) {
	cp.api.mu.Lock()
	defer cp.api.mu.Unlock()
	for _, k := range cp.api.kinds() {
		if k.kind == "GlobalNetworkPolicy" {
			cp.api.put(k, "/"+name, object{"kind": k.kind, "apiVersion": k.groupVersion(), "metadata": object{"name": name}})
		}
	}
}

// Annotations returns the annotations of a Node.
func (cp *controlPlane) Annotations(name string) map[string]any {
	cp.api.mu.Lock()
	defer cp.api.mu.Unlock()
	notes, _ := metadata(cp.api.objects[nodes]["/"+name])["annotations"].(object)
	return notes
}

// DelayRoutes makes the named host show no routes to the pods on other hosts, for the given number of `ip route`
// calls.
func (ms *machines) DelayRoutes(name string, queries int) { ms.Host(name).late.Store(int32(queries)) }

// routes simulates `ip route`. While DelayRoutes withholds the routes, the Node must be excluded from load
// balancing, or it would receive service traffic that it cannot forward. Otherwise the test fails.
func (h *Host) routes(*hosttest.State, hosttest.Call) host.Result {
	if h.late.Add(-1) >= 0 {
		if at := h.fleet.Nodes()[h.Name]; !strings.Contains(at, "excluded") {
			h.fleet.tb.Errorf("%s is in service (%q) and has no routes to pods on other nodes", h.Name, at)
		}
		return host.Result{}
	}
	text := ""
	for i, other := range h.fleet.Hosts {
		switch {
		case other == h:
			text += fmt.Sprintf("blackhole %s \n", blockOf(i))
		case other.joined.Load():
			text += fmt.Sprintf("%s via %s dev eth0 \n", blockOf(i), other.Address)
		}
	}
	return host.Result{Stdout: []byte(text)}
}
