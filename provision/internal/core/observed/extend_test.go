package observed

import (
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A file that the first probe did not read must not seem absent.
func TestExtend(t *testing.T) {
	machine := hosttest.New(t, "n")
	machine.HandleScript("# drover probe", func(_ *hosttest.State, c hosttest.Call) host.Result {
		out := "@@drover@@ values\n@@drover@@ files\n"
		for _, path := range []string{"/etc/first", "/etc/own"} {
			if strings.Contains(string(c.Stdin), path) {
				out += "=81a4 root:root 1 1.1.1.1 " + path + "\n"
			}
		}
		return host.Result{Stdout: []byte(out + "@@drover@@ end\n")}
	})
	s := connected(t, "n", machine)
	first, err := s.Probe(t.Context(), "n", probe.Scope{Paths: []string{"/etc/first"}})
	if err != nil {
		t.Fatal(err)
	}
	for path, more := range map[string]int{"/etc/first": 0, "/etc/own": 1} {
		before := len(machine.Ops())
		probes, err := s.Extend(t.Context(), map[string]probe.Snapshot{"n": first}, resource.Set{}.With(resource.File{Host: "n", Path: path}))
		if commands := len(machine.Ops()) - before; err != nil || len(probes["n"].Files) != 1+more || commands != more {
			t.Errorf("%s: %d commands found %v: %v", path, commands, probes["n"].Files, err)
		}
	}
}

// connected returns the source of a cluster whose only master is machine.
func connected(t *testing.T, name string, machine *hosttest.Host) Source {
	t.Helper()
	server := hosttest.Serve(t, machine, hosttest.Config{})
	m := inventory.Host{Name: name, SSH: inventory.SSH{
		Address: server.Address, Port: server.Port, User: "root", IdentityFile: server.KeyFile, KnownHosts: server.KnownHosts,
	}}
	cluster := &inventory.Cluster{Name: "one", KubeMasters: []inventory.Host{m}}
	f := fleet.New(cluster, fleet.Options{SSH: ssh.Options{ConfigFiles: []string{}}})
	t.Cleanup(f.Close)
	if _, err := f.Connect(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	return Source{Cluster: cluster, Fleet: f, Now: time.Now}
}
