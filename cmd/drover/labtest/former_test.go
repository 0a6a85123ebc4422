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
func formerDrover(t testing.TB, commit string) string {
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
func (c *cluster) madeBy(t testing.TB, binary string) {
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

// podRestarts returns the containers of all pods, each with the number of its restarts. calico-node is left out: it
// is restarted to pin its data plane.
func (c *cluster) podRestarts(t *testing.T) string {
	return c.kubectl(t, "get", "pods", "-A", "-l", "k8s-app!=calico-node", "-o", `jsonpath={range .items[*].status.containerStatuses[*]}{.name} {.containerID} {.restartCount}{"\n"}{end}`)
}

// installed returns the images of the cluster's own workloads, and the versions of the programs on each host.
func (c *cluster) installed(t *testing.T) string {
	all := c.kubectl(t, "get", "daemonsets,deployments", "-n", "kube-system", "-o", "jsonpath={..initContainers[*].image} {..containers[*].image}")
	for _, h := range c.hosts() {
		all += "\n" + c.ssh(t, h, "readlink -f /opt/drover/*/current | grep -v drover-controller")
	}
	return all
}

// The units of 98f26887 do not wait for their host's address. All are restarted, and no client or pod notices. The steps
// after that show what the cluster has gained.
func TestTakeOverUnderLoad(t *testing.T) {
	binary := formerDrover(t, "98f26887")
	const legacy = "kube-node-2" // without iptables, Felix takes the legacy backend
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 2, Routers: 1, Install: true}, "--without", legacy+"=iptables,ipset")
	c.madeBy(t, binary)
	const operators = "-A FORWARD -s 192.0.2.7/32 -j DROP"
	c.ssh(t, legacy, `rules() { chroot /proc/$(pgrep -xf 'calico-node -felix')/root iptables-legacy -w "$@"; }; rules -S | grep cali-FORWARD && rules `+operators)
	c.login(t)
	c.deploy(t, 2, 1)
	end := c.clients(t)
	before := c.podRestarts(t) + c.installed(t)
	c.tells(t, "check", 2)
	t.Log(c.apply(t).Stdout)
	c.tells(t, "check", 0)
	c.recovers(t)
	end(t)
	if d := cmp.Diff(before, c.podRestarts(t)+c.installed(t)); d != "" {
		t.Errorf("pods were restarted, or versions changed:\n%s", d)
	}
	if left := c.ssh(t, legacy, "iptables-legacy-save | grep -e ^-A -e cali"); left != operators {
		t.Errorf("legacy iptables has:\n%s", left)
	}
	c.serve(t) // pods that the former rules do not know
	soon(c.clientsReachPods)(t)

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
// the units and calico-node, and no other pod.
func TestClusterOfAFormerDrover(t *testing.T) {
	binary := formerDrover(t, "98f26887")
	c := begin(t, oddLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	c.madeBy(t, binary)
	c.login(t)
	before := c.podRestarts(t)
	want := map[string]string{"cluster/object:DaemonSet kube-system/calico-node": "update", "cluster/ready:workloads": "update"}
	for _, kind := range []string{"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"} {
		want["cluster/object:"+kind+" drover-removed-machines"], want["cluster/object:"+kind+" drover-calico-own-host"] = "update", "create"
	}
	want["cluster/object:ClusterRoleBinding drover:hosts"], want["cluster/addresses:hosts"] = "create", "update"
	for _, h := range c.hosts() {
		units := []string{"containerd", "kubelet", "kube-proxy", "drover-haproxy"}
		if h == "kube-master-1" {
			units = append(units, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "drover-controller")
		}
		for _, u := range units { // each waits for the host's address
			want[h+"/unit:"+u+".service"], want[h+"/file:/etc/systemd/system/"+u+".service"] = "update", "update"
		}
		want[h+"/file:/var/lib/kubelet/config.yaml"], want[h+"/file:/etc/systemd/logind.conf.d/zz-drover.conf"] = "update", "create"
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
	if d := cmp.Diff(before, c.podRestarts(t)); d != "" {
		t.Errorf("a pod was started again:\n%s\n%s", d, c.kubectl(t, "events", "-n", "kube-system", "--types=Warning"))
	}
	c.newService(t, "after")
}
