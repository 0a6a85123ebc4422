package fleettest

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// ask simulates the requests with which a host tries its downloads. Only the first one can fail.
func (h *Host) ask(_ *hosttest.State, c hosttest.Call) host.Result {
	if h.NoMirror.Load() {
		return host.Result{Stdout: fmt.Appendf(nil, "%s 000 curl: (7) Failed to connect\n", c.Header().Vars["number"])}
	}
	return host.Result{}
}

// pinImage simulates the script that brings an image into containerd and pins it, or unpins it.
func pinImage(s *hosttest.State, c hosttest.Call) host.Result {
	v := c.Header().Vars
	if _, sent := s.Files[v["archive"]]; v["archive"] != "" && !sent {
		return host.Result{Exit: 1, Stderr: []byte("ctr: open " + v["archive"] + ": no such file or directory")}
	}
	delete(s.Files, v["archive"])
	record := s.Files[v["record"]].Content + v["image"] + "\n"
	if v["release"] != "" {
		record = strings.ReplaceAll(record, v["image"]+"\n", "")
	}
	if err := s.Put(v["record"], record, 0o644, "root:root"); err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	return host.Result{}
}
