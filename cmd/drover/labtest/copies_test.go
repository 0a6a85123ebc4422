package labtest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A copy of a member is no member, and a member that has moved still is one.
func TestCopiesAndMoves(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	without := shape{Masters: 1, Nodes: 1, Routers: 1}
	with := without
	with.Nodes++
	c := begin(t, accidentLab, without)
	spare := c.spares(t, 0, 1)[0]
	c.bootstrap(t)
	c.deploy(t, 2, 2)
	members := func(t *testing.T) string {
		return c.kubectl(t, "get", "nodes", master, node, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].status.addresses}")
	}
	before, served := members(t), c.clients(t)

	t.Run("a copy of a master", func(t *testing.T) {
		c.cloneTo(t, master, spare)
		c.startsNothing(t, spare, "etcd")
		c.set(t, with)
		defer c.set(t, without)
		c.tells(t, "reset --confirm="+c.Name+" "+spare, 0, "is a copy of "+master)
		if left := c.ssh(t, spare, "find /etc/kubernetes /etc/drover /var/lib/etcd /var/lib/drover/lock /etc/systemd/system/etcd.service -type f 2>/dev/null || :"); left != "" {
			t.Errorf("the reset has left:\n%s", left)
		}
	})
	t.Run("a copy of a node in no inventory", func(t *testing.T) {
		c.cloneTo(t, node, spare)
		c.startsNothing(t, spare, "containerd")
		c.tells(t, "status", 0)
	})
	t.Run("the node's name at the copy's address", func(t *testing.T) {
		c.listAt(t, node, c.address(spare))
		defer c.set(t, without)
		c.tells(t, "status", 2, "is a copy of "+node, "set its address back to "+c.address(node))
		c.tells(t, "apply --auto-approve", 69, "is a copy of "+node, "nothing to do")
	})
	served(t)
	t.Run("the copy under a name of its own", func(t *testing.T) {
		c.set(t, with)
		c.ssh(t, master, "systemctl stop kube-proxy")
		c.tells(t, "apply --auto-approve", 69, "done: ", "left out: "+spare, "is a copy of "+node)
		c.follow(t, operator{})
		now(c.nodesReady)(t)
	})
	if after := members(t); after != before {
		t.Errorf("the originals' Nodes were %s, and are %s", before, after)
	}
	t.Run("a node boots at another address", func(t *testing.T) {
		to := c.Net + ".42"
		c.bootWithoutAddress(t, node)
		c.moveTo(t, node, to)
		c.startsNothing(t, node, "containerd")
		c.listAt(t, node, to)
		if problems := c.problems(t); len(problems) == 0 || !slices.Equal(operator{}.commands(t, problems[0]), []string{"drover apply"}) {
			t.Errorf("status does not advise apply:\n%s", strings.Join(problems, "\n"))
		}
		t.Log(c.apply(t))
		now(c.routesHeld)(t)
		labkit.Await(t, time.Minute, "kubectl logs to work, and all to be well", func() error {
			if r := c.tryKubectl(t, "", "logs", "-n", "kube-system", "--tail=1", "-c", "calico-node", "-l", "k8s-app=calico-node"); r.Code != 0 {
				return errors.New(r.Stderr)
			}
			if problems := c.problems(t); len(problems) > 0 {
				return errors.New(strings.Join(problems, "\n"))
			}
			return nil
		})
		c.tells(t, "check", 0)
		soon(c.clientsReachPods)(t)
	})
}

// startsNothing waits until a unit says that it waits for its address. None of drover's programs may run then.
func (c *cluster) startsNothing(t *testing.T, machine, unit string) {
	t.Helper()
	labkit.Await(t, time.Minute, unit+" on "+machine+" to wait for its address", func() error {
		_, err := c.try(t.Context(), machine, "journalctl -b -u "+unit+" | grep 'waiting until this machine has the address'")
		return err
	})
	if runs := c.ssh(t, machine, "pgrep -l '^(etcd|kube|containerd|drover)' || :"); runs != "" {
		t.Errorf("on %s runs:\n%s", machine, runs)
	}
}
