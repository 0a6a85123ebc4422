package observed

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// epochScope returns what epochOf reads.
func epochScope() probe.Scope { return probe.Scope{Trees: []string{lock.EpochDir}} }

// epochOf returns the highest epoch of the fleet lock that has changed a host, or 0.
func epochOf(snap probe.Snapshot) (top uint64) {
	for file := range snap.Files {
		if name, below := strings.CutPrefix(file, lock.EpochDir+"/"); below {
			if n, err := strconv.ParseUint(name, 10, 63); err == nil { // a shell compares no larger number
				top = max(top, n)
			}
		}
	}
	return top
}

// HostEpoch returns the highest epoch of the fleet lock on the machines that were probed. It is 0 with Request.Health.
func (s *State) HostEpoch() (top uint64) {
	for _, snap := range s.Probes {
		top = max(top, epochOf(snap))
	}
	for _, m := range s.Machines {
		top = max(top, m.epoch)
	}
	for name := range s.Unreachable {
		if c := s.Copy(name); c != nil {
			top = max(top, c.epoch)
		}
	}
	return top
}

// ReadHostEpoch is HostEpoch for a command that probes nothing else: it reads the connected hosts that answer.
func (s Source) ReadHostEpoch(ctx context.Context) uint64 {
	names := s.Fleet.Names()
	epochs := make([]uint64, len(names))
	s.Fleet.Each(names, func(i int, name string) error {
		snap, err := s.Probe(ctx, name, epochScope())
		epochs[i] = epochOf(snap)
		return err
	})
	return slices.Max(append(epochs, 0))
}
