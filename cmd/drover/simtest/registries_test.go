package simtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

// scriptsRun counts the scripts with one of these names that hosts have run since the last call.
func scriptsRun(f *fleettest.Fleet, names ...string) (n int) {
	for _, h := range f.Hosts {
		for _, op := range h.Machine.Ops() {
			if slices.Contains(names, op.Header().Name) {
				n++
			}
		}
	}
	f.Forget()
	return n
}

func output(t *testing.T, f *fleettest.Fleet, command string, exit int) string {
	t.Helper()
	return must(t, measured(t, f.Command(drover, strings.Fields(command)...), ""), exit).Out
}

// What is staged is not asked for again, and stays pinned until its version goes.
func TestStagedHostsNeedNoMirror(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 2})
	node := f.Host("kube-node-2")
	node.NoMirror.Store(true)
	says(t, output(t, f, "apply --auto-approve", 1), "download-fails  kube-node-2", "Failed to connect", "nothing was touched")
	node.NoMirror.Store(false)
	saysNot(t, output(t, f, "artifacts stage --auto-approve", 0), "drover kubeconfig")
	saysNot(t, node.Dump(), "kubelet.service")
	node.NoMirror.Store(true)
	f.Forget()
	apply(t, f)
	if n := scriptsRun(f, "ask", "images"); n > 0 {
		t.Errorf("%d scripts have asked for downloads", n)
	}

	node.NoMirror.Store(false)
	f.Settings = "pause { version = \"3.10.2\" }\nrunc { version = \"1.5.5\" }\n"
	f.Add(0)
	output(t, f, "artifacts lock", 0)
	output(t, f, "artifacts stage --auto-approve", 0)
	if n := scriptsRun(f, "start", "switch"); n > 0 {
		t.Errorf("staging has restarted or switched %d times", n)
	}
	says(t, node.Dump(), "pause:3.10.1@", "pause:3.10.2@", "/opt/drover/runc/1.5.5/runc")
	output(t, f, "upgrade --auto-approve", 0)
	if n := scriptsRun(f, "ask", "artifact"); n > 0 {
		t.Errorf("the upgrade has asked or downloaded %d times", n)
	}
	saysNot(t, node.Machine.State().Files["/var/lib/containerd/images.drover"].Content, "pause:3.10.1")
	output(t, f, "check", 0)
}

// A login changes without a restart and without a trace in plans. It stays until the inventory says that it goes.
func TestLoginOfARegistry(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	const file = "/etc/containerd/certs.d/localhost:1/hosts.toml"
	set := func(block string) {
		f.Settings = block + "\n"
		f.Add(0)
		f.Forget()
	}
	has := func() string { return f.Host("kube-node-1").Machine.State().Files[file].Content }
	set(`registry "localhost:1" { token = "first-token" }`)
	apply(t, f)
	var plans []string
	for _, token := range []string{"second-token", "third-token"} {
		set(`registry "localhost:1" { token = "` + token + `" }`)
		plans = append(plans, output(t, f, "plan --full", 2))
		apply(t, f)
		if n := scriptsRun(f, "start"); n > 0 || !strings.Contains(has(), token) || f.Host("kube-node-1").Machine.State().Files[file].Mode != 0o600 {
			t.Errorf("%d restarts, and the file is:\n%s", n, has())
		}
	}
	if plans[0] != plans[1] {
		t.Errorf("the plan depends on the login:\n%s\n%s", plans[0], plans[1])
	}
	set("")
	says(t, output(t, f, "apply --auto-approve", 0), `take them away with registry "localhost:1" {}`)
	says(t, has(), "third-token")
	set(`registry "localhost:1" {}`)
	apply(t, f)
	set("")
	saysNot(t, output(t, f, "plan", 0)+has(), "localhost:1")
}
