package labtest

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// formerDrover builds the drover of a commit, and returns its path.
func formerDrover(t *testing.T, commit string) string {
	suite.Need(t)
	source, binary := filepath.Join(t.TempDir(), "source"), filepath.Join(t.TempDir(), "drover")
	checkout := filepath.Dir(filepath.Dir(os.Getenv("DROVER"))) // of which that is bin/drover
	if r := labkit.Run(t, "", "git", "-C", checkout, "worktree", "add", "--detach", source, commit); r.Code != 0 {
		t.Fatalf("this checkout has no history; run `git fetch --unshallow`: %s", r)
	}
	t.Cleanup(func() { labkit.Run(t, "", "git", "-C", checkout, "worktree", "remove", "--force", source) })
	if r := labkit.Run(t, "", "go", "-C", source, "build", "-trimpath", "-o", binary, "./cmd/drover"); r.Code != 0 {
		t.Fatal(r)
	}
	return binary
}

// madeBy has the drover of 98f26887 make the cluster, with its own defaults and lock file.
func (c *cluster) madeBy(t *testing.T, binary string) {
	s := c.shape
	s.Containerd = "2.2.9"
	named := c.inventory(t, c.Name+"-former", s) // only for the lab, which serves the versions that it names
	if err := os.WriteFile(named, []byte(read(t, named)+"runc { version = \"1.3.6\" }\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	c.Must(t, "up", named)
	s.Containerd, s.Lock = "", filepath.Join(labkit.WorkDir(), "former.lock.json")
	c.set(t, s)
	if r := labkit.Run(t, "", binary, "-i", c.path(), "artifacts", "lock"); r.Code != 0 {
		t.Fatal(r)
	}
	if r := labkit.Run(t, "", binary, "-i", c.path(), "apply", "--auto-approve"); r.Code != 0 {
		t.Fatal(r)
	}
}

// podRestarts returns the containers of all pods, each with the number of its restarts.
func (c *cluster) podRestarts(t *testing.T) string {
	return c.kubectl(t, "get", "pods", "-A", "-o", `jsonpath={range .items[*].status.containerStatuses[*]}{.name} {.containerID} {.restartCount}{"\n"}{end}`)
}

// The units of 98f26887 do not wait for their host's address. All are restarted, and no client or pod notices. The steps
// after that show what the cluster has gained.
func TestTakeOverUnderLoad(t *testing.T) {
	binary := formerDrover(t, "98f26887")
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 2, Routers: 1})
	c.madeBy(t, binary)
	c.login(t)
	c.deploy(t, 2, 1)
	end := c.clients(t)
	before := c.podRestarts(t)
	c.tells(t, "check", 2)
	t.Log(lastLine(c.apply(t).Stdout))
	c.tells(t, "check", 0)
	c.recovers(t)
	end(t)
	if d := cmp.Diff(before, c.podRestarts(t)); d != "" {
		t.Errorf("pods were restarted:\n%s", d)
	}

	t.Run("planned restarts lose no request", func(t *testing.T) {
		defer c.writes(t)(t)
		s := c.shape
		s.EtcdArgs, s.APIServerArgs = map[string]string{"max-snapshots": "6"}, map[string]string{"max-requests-inflight": "401"}
		c.set(t, s)
		c.apply(t)
	})
	t.Run("addresses that come late", func(t *testing.T) {
		late := []string{"kube-master-3", "kube-node-2"}
		c.bootWithoutAddress(t, late...)
		time.Sleep(3 * time.Minute) // the fault
		c.giveAddress(t, late...)
		c.recovers(t)
		for _, h := range late {
			c.ssh(t, h, "journalctl -b -u containerd | grep 'waiting until this machine has the address "+c.at(h)+"'")
		}
		c.serve(t)
		soon(c.clientsReachPods)(t)
	})
}

// A cluster that a former drover has made is as it should be, but for what this one changes on purpose. That restarts
// the units, and no pod.
func TestClusterOfAFormerDrover(t *testing.T) {
	binary := formerDrover(t, "98f26887")
	c := begin(t, oddLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	c.madeBy(t, binary)
	containers := func() (all []string) {
		for _, h := range c.hosts() {
			all = append(all, c.ssh(t, h, "/opt/drover/containerd/current/bin/ctr -n k8s.io tasks list | sort"))
		}
		return all
	}
	before := containers()
	want := map[string]string{}
	for _, h := range c.hosts() {
		units := []string{"containerd", "kubelet", "kube-proxy", "drover-haproxy"}
		if h == "kube-master-1" {
			units = append(units, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "drover-controller")
		}
		for _, u := range units { // each waits for the host's address
			want[h+"/unit:"+u+".service"], want[h+"/file:/etc/systemd/system/"+u+".service"] = "update", "update"
		}
		want[h+"/file:/etc/drover/haproxy.cfg"], want[h+"/fact:drover"] = "update", "update"
	}
	c.tells(t, "check", 2)
	pending := c.plan(t).pending()
	delete(pending, "kube-master-1/program:drover-controller") // it is replaced only if Go has given this build a version
	if d := cmp.Diff(want, pending); d != "" {
		t.Errorf("plan (-want +got):\n%s", d)
	}
	c.apply(t)
	c.inSync(t)
	if d := cmp.Diff(before, containers()); d != "" {
		t.Errorf("a pod was started again:\n%s", d)
	}
	c.login(t)
	c.newService(t, "after")
}
