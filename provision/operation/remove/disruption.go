package remove

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/listing"
)

// This file finds the reasons to refuse a node removal before anything is changed: unreachable hosts, nodes that
// still run but cannot be reset, and pods or Service routes that would have nowhere to go.

// disruption returns the foreseeable problems with taking the nodes out of service. Each problem names the
// flag that overrides it, if there is one. room checks that the pods of the live nodes fit elsewhere.
func (r *removing) disruption(room func(alive []string) diag.Problems) diag.Problems {
	out, alive := r.unreachable()
	return slices.Concat(out, room(alive), r.Drain.Check(r.pods.Load, alive...))
}

// unreachable returns the problems caused by unreachable hosts, and the names of the live nodes: those that
// drover can reach or whose kubelet sends heartbeats. Pods can only be evicted from live nodes.
func (r *removing) unreachable() (out diag.Problems, alive []string) {
	load := r.pods.Load
	for _, n := range r.p.Leaving {
		// n.On() names the connection to the machine that leaves. It is n.Name, except in a replacement, where
		// n.Name refers to the new machine. If drover cannot connect, n.Reached is false and the error is in
		// r.p.Unreachable. With --unreachable the operator has accepted that error, and it is in r.gone instead.
		why := r.p.Unreachable[n.On()]
		if why != nil {
			out = append(out, diag.Problem{
				Summary:  fmt.Sprintf("%s cannot be reached, so what drover made there would stay: %v", n.On(), why),
				Override: "--unreachable", Err: why,
			})
		}
		// A node that sends heartbeats but cannot be reset over SSH is refused, and no flag overrides that.
		switch running := !n.Reached && load.KubeletAlive(n.Name); {
		case host.Slow(r.gone[n.On()]): // its pods may run although its heartbeats have stopped
			out = append(out, diag.Problem{Summary: fmt.Sprintf("%s is slow, not gone: %v", n.On(), r.gone[n.On()]), Fix: "wait until it answers in time, or power it off"})
		case running && n.Replaced: // a new machine takes over the node's name
			out = append(out, diag.Problem{Summary: previousStillRunning(n)})
			continue
		case running && why == nil: // otherwise it was reported as unreachable above
			out = append(out, diag.Problem{Summary: stillRunning(n.Name, r.gone[n.Name])})
		}
		if n.Reached || load.KubeletAlive(n.Name) {
			alive = append(alive, n.Name)
		}
	}
	return out, alive
}

// stillRunning returns the refusal to remove an unreachable node that still sends heartbeats. why is the connection
// error, or nil.
func stillRunning(name string, why error) string {
	text := fmt.Sprintf("%s is still running: the cluster receives heartbeats from it, and its kubelet, keys and Calico routes would stay in use", name)
	if why != nil {
		text += fmt.Sprintf(" (%v)", why)
	}
	return text + ". Make it reachable so that drover can reset it, or power it off and wait until its Node is not Ready"
}

// noRoom returns a problem if the pods of the nodes do not fit elsewhere, or if no node would be left to
// announce the Service routes over BGP.
func (r *removing) noRoom(names []string) diag.Problems {
	if r.WithoutRoom {
		return nil
	}
	load := r.pods.Load
	var out diag.Problems
	if missing := load.WithoutRoom(names...); len(missing) > 0 {
		text := "by their requests, these pods would find no room: " + listing.Short(missing, 10)
		out = append(out, diag.Problem{Summary: text, Override: "--without-room"})
	}
	// Only verified workers announce Service routes. n.Ended means that an earlier run has already deleted the Node object.
	announces := func(n removal.Node) bool { return !n.Master && !n.Ended && !load.Held(n.Name) }
	if slices.ContainsFunc(r.p.Leaving, announces) && !load.Serves(names...) {
		out = append(out, diag.Problem{Summary: "no other kube-node is Ready and takes pods, so nothing would announce the services", Override: "--without-room"})
	}
	return out
}
