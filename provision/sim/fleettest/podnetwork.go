package fleettest

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// This file simulates the pod network as drover sees it when it verifies a new node: either all pod
// addresses accept connections, or none does.

// podNet is the pod CIDR.
var podNet = netip.MustParsePrefix("10.128.0.0/9")

var errNoAnswer = errors.New("connect: no route to host")

// Mute makes all pods unreachable. The callback asked runs on each connection attempt. Mute(nil) makes the
// pods reachable again.
func (f *Fleet) Mute(asked func()) { f.muted.Store(&asked) }

// podUnreachable reports whether address belongs to a pod and Mute is in effect.
func (f *Fleet) podUnreachable(address string) bool {
	asked := f.muted.Load()
	if at, err := netip.ParseAddr(address); err != nil || !podNet.Contains(at) || asked == nil || *asked == nil {
		return false
	}
	(*asked)()
	return true
}

// AddNetworkPolicy creates a Calico GlobalNetworkPolicy that selects all pods.
func (f *Fleet) AddNetworkPolicy(name string) {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	for _, k := range f.api.kinds() {
		if k.kind == "GlobalNetworkPolicy" {
			f.api.put(k, "/"+name, object{"kind": k.kind, "apiVersion": k.groupVersion(), "metadata": object{"name": name}})
		}
	}
}

// Annotations returns the annotations of a Node.
func (f *Fleet) Annotations(name string) map[string]any {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	notes, _ := metadata(f.api.objects[nodes]["/"+name])["annotations"].(object)
	return notes
}

// DelayRoutes makes the named host show no routes to the pods on other hosts, for the given number of `ip route`
// calls.
func (f *Fleet) DelayRoutes(name string, queries int) { f.Host(name).late.Store(int32(queries)) }

// PutBehindGateway makes `ip route` on the host show a gateway between it and all others.
func (h *Host) PutBehindGateway() { h.far.Store(true) }

// routes simulates `ip route`. While DelayRoutes withholds the routes, the Node must be excluded from load
// balancing, or it would receive service traffic that it cannot forward. Otherwise the test fails.
func (h *Host) routes(_ *hosttest.State, c hosttest.Call) host.Result {
	if h.far.Load() && slices.Contains(c.Argv, "main") {
		return host.Result{Stdout: []byte("default via 10.64.0.254 dev eth0 \n")}
	}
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

// PlaceDNS puts a CoreDNS pod on the host. Until it is called for any host, the only one runs on the first master.
func (h *Host) PlaceDNS() { h.runsDNS.Store(true) }

// dnsHosts returns the hosts with a CoreDNS pod.
func dnsHosts(all []*Host) []*Host {
	if placed := slices.DeleteFunc(slices.Clone(all), func(h *Host) bool { return !h.runsDNS.Load() }); len(placed) > 0 {
		return placed
	}
	return all[:1]
}

// dnsEndpoints returns the EndpointSlices of the Service kube-dns.
func (a *api) dnsEndpoints() object {
	var endpoints []any
	for _, h := range dnsHosts(a.fleet.Hosts) {
		endpoints = append(endpoints, object{"nodeName": h.Name})
	}
	return object{"kind": "EndpointSliceList", "apiVersion": "discovery.k8s.io/v1", "items": []any{object{"endpoints": endpoints}}}
}

// askThrough simulates `drover ask-through` on a master. A node that drops what it should forward still reaches a
// CoreDNS pod of its own.
func (h *Host) askThrough(s *hosttest.State, c hosttest.Call) host.Result {
	if _, installed := s.Files[path.Dir(manifests.ControllerProgram)]; !installed {
		return host.Result{Exit: 127}
	}
	i := slices.IndexFunc(h.fleet.Hosts, func(o *Host) bool { return len(c.Argv) == 4 && o.Address == c.Argv[2] })
	if i < 0 || c.Argv[1] != "ask-through" {
		return notSimulated(c)
	}
	const sent = 24
	node, pods, accepted := h.fleet.Hosts[i], dnsHosts(h.fleet.Hosts), sent
	if node.Firewall.DropsUnseen.Add(-1) >= 0 || node.Firewall.Drops.Load() {
		if accepted = 0; slices.Contains(pods, node) {
			accepted = sent / len(pods)
		}
	}
	return host.Result{Stdout: fmt.Appendf(nil, "%d of %d\n", accepted, sent)}
}
