package labtest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// The accidents that other tests rely on do happen. It needs no Kubernetes.
func TestAccidentsAreReal(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	c := begin(t, accidentLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	spare := c.spares(t, 0, 1)[0]
	c.ownDisks(t, master)
	prints := func(t *testing.T, machine, script, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(c.ssh(t, machine, script)), " "); got != want {
			t.Errorf("%s: %s: %q, want %q", machine, script, got, want)
		}
	}
	t.Run("full disk", func(t *testing.T) {
		const dirs = "/ /opt /var/lib/etcd /var/lib/kubelet /var/lib/containerd"
		const write = "for d in " + dirs + "; do head -c 8192 /dev/zero 2>&1 >$d/written; done 2>&1 | grep -c 'No space left'; true"
		c.ssh(t, master, "fallocate -l 50M /opt/old")
		c.fillDisk(t, master)
		c.ssh(t, master, "rm /opt/old; sync -f /opt")
		prints(t, master, "df --output=avail "+dirs, "Avail 0 0 0 0 0")
		prints(t, master, write, "5")
		c.freeDisk(t, master)
		prints(t, master, write, "0")
		if r := c.drover(t, "preflight"); r.Code != 0 {
			t.Error(r)
		}
		if r := c.Run(t, "disk", "fill", node); r.Code == 0 || !strings.Contains(r.Stderr, "disk own "+node) {
			t.Errorf("a shared disk is not refused: %s", r)
		}
	})
	t.Run("revert", func(t *testing.T) {
		for _, m := range c.hosts() {
			c.ssh(t, m, "echo old | tee /opt/f /var/lib/etcd/f; rm /etc/issue")
		}
		c.snapshotDisks(t, c.hosts()...)
		for _, m := range c.hosts() {
			c.ssh(t, m, "echo new | tee /opt/f /var/lib/etcd/f /var/lib/etcd/g /etc/issue")
		}
		c.revertDisks(t, c.hosts()...)
		c.switchOn(t, c.hosts()...)
		for _, m := range c.hosts() {
			prints(t, m, "cat /opt/f /var/lib/etcd/f /var/lib/etcd/g /etc/issue; true", "old old")
		}
	})
	t.Run("clone", func(t *testing.T) {
		const same = "cat /etc/machine-id /etc/ssh/*.pub /var/lib/kubelet/f | cksum"
		c.ssh(t, master, "date > /var/lib/kubelet/f")
		c.cloneTo(t, master, spare)
		prints(t, spare, "hostname; hostname -I; "+same, spare+" "+c.at(spare)+" "+c.ssh(t, master, same))
	})
	t.Run("addresses", func(t *testing.T) {
		boots := func() int { return strings.Count(c.Run(t, "logs", node, "-u", "ssh").Stdout, "listening on 0.0.0.0") }
		before := boots()
		c.bootWithoutAddress(t, node)
		labkit.Await(t, time.Minute, "the boot", func() error {
			if boots() <= before {
				return errors.New("sshd has not started")
			}
			return nil
		})
		prints(t, master, "ping -c1 -W1 "+c.at(node)+" >/dev/null; echo $?", "1")
		c.giveAddress(t, node)
		c.moveTo(t, node, c.Net+".42")
		prints(t, node, "hostname -I", c.Net+".42")
	})
	t.Run("gateway", func(t *testing.T) {
		far := c.behindGateway(t, spare)
		c.listAt(t, spare, far)
		c.Must(t, "power", "kill", spare)
		c.switchOn(t, spare)
		for _, to := range []string{c.at(master), c.at("f5-a"), c.Net + ".252"} {
			prints(t, spare, "ping -c1 -W5 "+to+" | grep -o 'ttl=[0-9]*'", "ttl=63")
		}
		const ping = "ping -c1 -W1 10.100.7.1 >/dev/null; echo $?"
		c.ssh(t, spare, "ip address add 10.100.7.1/32 dev lo")
		prints(t, master, ping, "1")
		c.kubectlPath = filepath.Join(t.TempDir(), "kubectl")
		if err := os.WriteFile(c.kubectlPath, []byte("#!/bin/sh\necho confirmed,10.100.7.0/26,"+spare), 0o755); err != nil {
			t.Fatal(err)
		}
		c.gatewayRoutesPods(t)
		prints(t, master, ping, "0")
	})
	t.Run("login shells", func(t *testing.T) {
		for _, shell := range []string{"tcsh", "fish", "zsh", "dash", "bash"} {
			c.loginShell(t, node, shell)
			if got := c.SSH(t, node, "echo $SHELL"); filepath.Base(got) != shell {
				t.Errorf("the login shell is %s, want %s", got, shell)
			}
		}
	})
}
