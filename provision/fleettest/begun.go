package fleettest

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/host/hosttest"
)

// startBegun simulates a script that starts a systemd unit and then writes the unit's InvocationID and the digest
// of its inputs to a file. note is the rest of the script's echo command, in the form `TEXT" >FILE`. If keep is
// true and the file already records the running invocation, the unit is not restarted. The inputs are the files and
// binaries that the unit uses; the record shows a later run whether the unit is running with the current ones.
func (h *Host) startBegun(s *hosttest.State, unit, note string, keep bool) host.Result {
	text, file, _ := strings.Cut(note, `" >`)
	begun := func() string { // the file's content for the unit's current invocation
		return strings.Replace(text, "$now", fmt.Sprintf("InvocationID=%d", s.Units[unit].Starts), 1) + "\n"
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
