package simtest

import (
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/cmd/internal/redact/redacttest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// The archive is written in every state, says what it lacks, and has the journals of few hosts.
func TestSupport(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 13})
	for _, h := range f.Hosts {
		h.Machine.HandleScript("# drover bird", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 1} })
		h.Machine.HandleScript("# drover evidence", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 1} })
		h.Machine.HandleScript("# drover journal", func(*hosttest.State, hosttest.Call) host.Result {
			return host.Result{Stdout: []byte("password=hunter2\n")}
		})
	}
	rewrite(t, f, "ssh {\n", "etcd {\n  snapshot_command = [\"/usr/bin/upload\", \"me:hunter2\"]\n}\nssh {\n")
	var out string
	support := func(journals int, hosts ...string) map[string]string {
		t.Helper()
		out = filepath.Join(t.TempDir(), "support.tar.gz")
		says(t, said(t, f, 0, append([]string{"support", "--out", out}, hosts...)...), out)
		files, of := redacttest.Unpack(t, out), map[string]bool{}
		for name, text := range files {
			if saysNot(t, text, "hunter2"); strings.HasPrefix(name, "journals/") {
				of[path.Dir(name)] = true
			}
		}
		if len(of) != journals {
			t.Errorf("want the journals of %d hosts: %v", journals, slices.Sorted(maps.Keys(of)))
		}
		return files
	}

	files := support(4, "kube-node-2")
	for name, words := range map[string]string{
		"README.txt": "Everything was read", "status.txt": "3 of 3 members answer", "plan.txt": "resources match", "facts.txt": "kube-node-13",
		"history.txt": "drover apply", "inventory.txt": "/usr/bin/upload", "journals/kube-node-2/kubelet.log": "password=***",
	} {
		says(t, files[name], words)
	}
	says(t, said(t, f, 1, "support", "--out", out), "file exists")
	said(t, f, 64, "support", "kube-node-99")

	for n := range 12 {
		f.Host(fmt.Sprint("kube-node-", n+1)).Machine.Edit(func(s *hosttest.State) {
			u := s.Units["kube-proxy.service"]
			u.Active = false
			s.Units["kube-proxy.service"] = u
		})
	}
	f.PowerOff("kube-master-2")
	f.PowerOff("kube-master-3")
	files = support(1 + 10)
	says(t, files["README.txt"], "the state of kube-master-2: ", "journals of kube-master-3: ", "only those of 10 troubled nodes")
	says(t, files["status.txt"], "not well\n  etcd has lost its quorum", "`drover etcd recover --lost kube-master-2 kube-master-3`")

	for _, h := range f.Hosts {
		f.PowerOff(h.Name)
	}
	says(t, support(0)["README.txt"], "the status, the BGP sessions and the plan: ", "the history and the lock: no master")
	says(t, said(t, f, 69, "status"), "bring a master back first", "etcd recover --from FILE")
}
