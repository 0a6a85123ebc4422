package remove

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/listing"
)

// disruption is why nodes must not be taken out of service as it was asked, as far as
// that can be told before: each problem names the flag that permits it. room tells whether
// what runs there finds a place elsewhere, by which of the nodes live.
func (r *removing) disruption(room func(alive []string) diag.Problems) diag.Problems {
	out, alive := r.unreachable()
	return slices.Concat(out, room(alive), r.Drain.Check(r.in.Observed.API.Load, alive...))
}

// unreachable are the problems of nodes whose hosts cannot be reached, and tells which nodes
// live: on those that do not nothing can be asked to go.
func (r *removing) unreachable() (out diag.Problems, alive []string) {
	load := r.in.Observed.API.Load
	for _, n := range r.p.Leaving {
		why := r.p.Away[n.On()]
		if why != nil {
			out = append(out, diag.Problem{
				Summary:  fmt.Sprintf("%s cannot be reached, so what drover made there would stay: %v", n.On(), why),
				Override: "--unreachable", Err: why,
			})
		}
		switch speaks := !n.Reached && load.KubeletAlive(n.Name); {
		case speaks && n.Former != nil:
			out = append(out, diag.Problem{Summary: spoken(n)})
			continue
		case speaks && why == nil: // else that it cannot be reached is told already
			out = append(out, diag.Problem{Summary: livesUnreached(n.Name, r.gone[n.Name])})
		}
		if n.Reached || load.KubeletAlive(n.Name) {
			alive = append(alive, n.Name)
		}
	}
	return out, alive
}

// livesUnreached is why a node is not removed whose host drover cannot reach, but which
// the cluster hears of: it would run on with all it has.
func livesUnreached(name string, why error) string {
	text := fmt.Sprintf("%s is not dead: the cluster hears of it, and its kubelet, its keys and what Calico made would stay in use there", name)
	if why != nil {
		text += fmt.Sprintf(" (%v)", why)
	}
	return text + ". Make it reachable, so that it is reset; or power it off, and wait until its Node is not heard of"
}

// noRoom is the problem that what runs on nodes would find no place.
func (r *removing) noRoom(names []string) diag.Problems {
	if r.WithoutRoom {
		return nil
	}
	load := r.in.Observed.API.Load
	var out diag.Problems
	if missing := load.WithoutRoom(names...); len(missing) > 0 {
		text := "by what they ask for, these pods would find no room: " + listing.Short(missing, 10)
		out = append(out, diag.Problem{Summary: text, Override: "--without-room"})
	}
	announces := func(n removal.Node) bool { return !n.Master && !n.Ended }
	if slices.ContainsFunc(r.p.Leaving, announces) && !load.Serves(names...) {
		out = append(out, diag.Problem{Summary: "no other kube-node is Ready and takes pods, so nothing would announce the services", Override: "--without-room"})
	}
	return out
}
