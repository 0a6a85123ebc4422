package labtest

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// status names a full disk, or a unit that hangs, before all that follows from it, and its advice leads home.
func TestFullDisks(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 1, Routers: 1})
	c.ownDisks(t, master, node)
	c.bootstrap(t)
	c.shows(t, "status", 0, "all is well")
	begins := func(t *testing.T, first string, others ...string) {
		t.Helper()
		start := time.Now()
		all := strings.Join(c.problems(t), "\n")
		t.Logf("status took %s", time.Since(start).Round(time.Second))
		if !strings.HasPrefix(all, first) || slices.ContainsFunc(others, func(words string) bool { return !strings.Contains(all, words) }) {
			t.Errorf("want %q first, and %q:\n%s", first, others, all)
		}
	}
	makesRoom := func(host string) operator {
		return operator{supplies: func(t *testing.T, problem string) bool {
			full := strings.HasPrefix(problem, host+": a disk is full")
			if full {
				c.freeDisk(t, host)
			}
			return full
		}}
	}

	t.Run("a master", func(t *testing.T) {
		c.fillDisk(t, master)
		begins(t, master+": a disk is full")
		c.ssh(t, master, "systemctl restart --no-block etcd") // it may run on in the room that it has reserved
		c.ssh(t, node, "systemctl stop kube-proxy")
		t.Log(c.drover(t, "apply", "--auto-approve"))
		if _, err := c.try(t.Context(), node, "systemctl is-active kube-proxy"); err != nil {
			t.Error("apply has not repaired the other host:", err)
		}
		begins(t, master+": a disk is full")
		c.follow(t, makesRoom(master))
	})

	t.Run("a node", func(t *testing.T) {
		c.fillDisk(t, node)
		c.kubectl(t, "wait", "--for=condition=DiskPressure", "--timeout=60s", "--request-timeout=70s", "node/"+node)
		c.kubectl(t, "delete", "pod", "on-"+node, "--force") // it is being evicted, and no controller replaces it
		begins(t, node+": a disk is full", node+": the node has DiskPressure")
		c.follow(t, makesRoom(node))
	})

	const hangs = ".service is active, but does not answer on "
	t.Run("units that hang", func(t *testing.T) {
		const ofMaster, ofNode = "kube-apiserver kube-controller-manager kube-scheduler drover-controller", "containerd kubelet kube-proxy drover-haproxy"
		var all []string
		for host, units := range map[string]string{master: ofMaster, node: ofNode} {
			c.ssh(t, host, "systemctl kill -s STOP "+units)
			defer c.ssh(t, host, "systemctl kill -s CONT "+units)
			for unit := range strings.FieldsSeq(units) {
				all = append(all, host+": "+unit+hangs)
			}
		}
		begins(t, master+": kube-apiserver"+hangs, all...)
	})

	t.Run("an etcd that hangs", func(t *testing.T) {
		c.ssh(t, master, "systemctl kill -s STOP etcd")
		begins(t, master+": etcd"+hangs)
		c.follow(t, operator{})
	})
}
