package readiness

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// markKnownPeers marks the unanswered attempts to reach BGP on a host whose BIRD has the source as a peer already, as
// after a reset or for a replacement machine. With a password on the mesh, such a host drops unsigned connections.
func (s surveyor) markKnownPeers(ctx context.Context, attempts []preflight.Attempt) {
	unanswered := map[string][]*preflight.Attempt{} // by destination
	for i, a := range attempts {
		running := a.Listener == preflight.Listening || a.Listener == preflight.Unknown // Unknown: a member that was not surveyed
		if a.At.Port() == bgp.Port && running && a.Outcome == preflight.TimedOut {
			unanswered[a.To] = append(unanswered[a.To], &attempts[i])
		}
	}
	// If BIRD cannot be asked, the attempts count as failed.
	s.Fleet.Each(slices.Collect(maps.Keys(unanswered)), func(_ int, name string) error {
		text, err := probe.BIRD(ctx, s.Fleet.Reader(name))
		if err != nil {
			return err
		}
		sessions, err := bgp.ParseBIRD(text)
		for _, a := range unanswered[name] {
			from, _ := s.Cluster.Host(a.From)
			if slices.ContainsFunc(sessions, func(s bgp.Session) bool { return s.Peer == from.Address }) {
				a.Listener = preflight.KnowsSource
			}
		}
		return err
	})
}
