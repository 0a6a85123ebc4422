package fleettest

import (
	"regexp"
	"slices"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// CopyDisk boots the host from a copy of another's disk, with its machine-id. Its units wait for the other's address.
func (h *Host) CopyDisk(from *Host) {
	s := from.Machine.State()
	for name, u := range s.Units {
		u.Active = false
		s.Units[name] = u
	}
	h.Machine.Restore(s)
	h.copyOf.Store(from)
}

// NewMachineID gives a copy a machine-id of its own.
func (h *Host) NewMachineID() {
	h.copyOf.Store(nil)
	h.Machine.Edit(func(*hosttest.State) { h.probe = answer{} })
}

// showAddress simulates `ip -o address show to ADDRESS`.
func (h *Host) showAddress(_ *hosttest.State, c hosttest.Call) host.Result {
	if at := c.Argv[1]; at == h.Address || at == h.SecondAddress.Load() {
		return host.Result{Stdout: []byte("2: eth0    inet " + at + "/16 scope global eth0\n")}
	}
	return host.Result{}
}

var nodeIPFlag = regexp.MustCompile(`--node-ip=[0-9a-f.:]*`)

// nodeIP returns the flag with the address in the kubelet's unit, or "".
func nodeIP(s *hosttest.State) string {
	return nodeIPFlag.FindString(s.Files[manifests.UnitDir+"/"+manifests.KubeletUnit].Content)
}

// isVacated reports whether the only machine with an address was supplanted, and is off or reset.
func (f *Fleet) isVacated(address string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.supplanted, func(h *Host) bool { return h.Address == address && !h.joined.Load() }) &&
		!slices.ContainsFunc(f.Hosts, func(h *Host) bool { return h.Address == address })
}
