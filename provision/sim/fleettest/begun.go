package fleettest

import (
	"fmt"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// startUnit simulates the script that starts a unit. Unless the unit is checked later, it records a digest of the
// unit's inputs, the files and binaries that it uses, so that drover knows when a restart is needed.
func (h *Host) startUnit(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	if v["unit"] == manifests.KubeProxyUnit {
		h.Firewall.NoProxyRules.Store(false)
	}
	if v["begun"] != "" {
		return h.startBegun(s, v)
	}
	res := h.start(s, v["unit"], true)
	if res.Exit != 0 || v["checked_later"] != "" {
		return res
	}
	if err := s.Put(v["record"], v["inputs"]+"\n", 0o644, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	return host.Result{Stdout: []byte("noted\n")}
}

// startBegun simulates a start that records the unit's InvocationID with the digest. With the variable keep, a unit
// whose record has the running invocation is not restarted.
func (h *Host) startBegun(s *hosttest.State, v map[string]string) host.Result {
	unit, file, keep := v["unit"], v["record"], v["keep"] != ""
	begun := func() string { // the file's content for the unit's current invocation
		return fmt.Sprintf("%sInvocationID=%d %s\n", v["begun"], s.Units[unit].Starts, v["inputs"])
	}
	if keep && s.Units[unit].Active && s.Files[file].Content == begun() {
		if unit == manifests.KubeletUnit {
			h.heartbeats.Add(1) // a running kubelet sends a heartbeat every few seconds
		}
		return host.Result{Stdout: []byte("kept\n")}
	}
	res := h.start(s, unit, true)
	if res.Exit != 0 {
		return res
	}
	if err := s.Put(file, begun(), 0o644, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	return res
}
