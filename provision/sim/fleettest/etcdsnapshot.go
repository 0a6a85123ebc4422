package fleettest

import (
	"fmt"
	"strconv"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// snapshotDir is where masters store etcd snapshots.
const snapshotDir = "/var/lib/drover/etcd-snapshots"

// snapshot simulates the script that saves a snapshot of a master's etcd. c.Argv[1] is the directory and c.Argv[2]
// the file name. It writes a placeholder file and prints its status, size and digest, in the sections that drover
// parses.
func (h *Host) snapshot(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 9 || c.Argv[1] != snapshotDir {
		return notSimulated(c)
	}
	if !s.Units[manifests.EtcdUnit].Active {
		return host.Result{Exit: 1, Stderr: []byte("a read through etcd's quorum failed: connection refused\n")}
	}
	content := "a snapshot by " + h.Name
	if err := s.MakeDirs(snapshotDir); err != nil {
		return host.Result{Exit: 74, Stderr: []byte(err.Error())}
	}
	if err := s.Put(snapshotDir+"/"+c.Argv[2], content, 0o600, "root:root"); err != nil {
		return host.Result{Exit: 74, Stderr: []byte(err.Error())}
	}
	return host.Result{Stdout: fmt.Appendf(nil, "@@drover-snapshot@@ status {\"hash\":7,\"revision\":42,\"totalKey\":3}\n@@drover-snapshot@@ file %d %s\n@@drover-snapshot@@ end\n",
		len(content), digest(content))}
}

// readSnapshot simulates the script that prints the snapshot file c.Argv[1], starting at byte c.Argv[2]. As with
// `tail -c +N`, the first byte is 1.
func readSnapshot(s *hosttest.State, c hosttest.Call) host.Result {
	at, err := strconv.Atoi(c.Argv[2])
	f, there := s.Files[c.Argv[1]]
	if err != nil || !there || at < 1 || at > len(f.Content)+1 {
		return host.Result{Exit: 1, Stderr: []byte("tail: cannot open it\n")}
	}
	return host.Result{Stdout: []byte(f.Content[at-1:])}
}
