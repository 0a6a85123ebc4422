package labtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// finding is an entry of `drover preflight -o json`.
type finding struct{ ID, Host, Severity, Text, Fix string }

// command returns the first command that the fix prints.
func (f finding) command(t *testing.T) string {
	t.Helper()
	quoted := strings.Split(f.Fix, "`")
	if len(quoted) < 3 {
		t.Fatalf("the fix has no command: %+v", f)
	}
	return quoted[1]
}

// findings runs the preflight, and returns what it finds of a severity.
func (c *cluster) findings(t *testing.T, severity string) []finding {
	t.Helper()
	r := c.drover(t, "preflight", "-o", "json")
	var report struct{ Findings []finding }
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil || r.Code > 1 {
		t.Fatalf("%v: %s", err, r)
	}
	return slices.DeleteFunc(report.Findings, func(f finding) bool { return f.Severity != severity })
}

// followPreflight runs the command of each FAIL as it is printed, once, and fails if a FAIL is left. It returns the
// checks that failed, as "HOST CHECK".
func (c *cluster) followPreflight(t *testing.T) (failed []string) {
	t.Helper()
	var ran []string
	for _, f := range c.findings(t, "FAIL") {
		failed = append(failed, f.Host+" "+f.ID)
		command := "mv /usr/bin/tar.away /usr/bin/tar" // stands for `dnf install tar`
		if !strings.HasSuffix(f.Text, "calls: tar") {
			command = f.command(t)
		}
		if strings.Contains(f.Fix, "also in the rules that a boot loads") { // which drover cannot know
			command += " && echo " + quote(command) + " >>/etc/rules"
		}
		if line := f.Host + "# " + command; !slices.Contains(ran, line) {
			ran = append(ran, line)
			t.Logf("%s\n%s", f.Text, line)
			c.ssh(t, f.Host, command)
		}
	}
	if left := c.findings(t, "FAIL"); len(left) > 0 {
		t.Fatalf("after the advice: %+v", left)
	}
	return failed
}

func expectAmong(t *testing.T, got []string, host string, checks ...string) {
	t.Helper()
	for _, check := range checks {
		if !slices.Contains(got, host+" "+check) {
			t.Errorf("%s did not fail %s: %q", host, check, got)
		}
	}
}

// reboot reboots machines as an operator does, and waits until they have booted.
func (c *cluster) reboot(t *testing.T, machines ...string) {
	t.Helper()
	for _, m := range machines {
		c.ssh(t, m, "touch /run/former-boot; systemd-run --quiet systemctl reboot")
	}
	for _, m := range machines {
		labkit.Await(t, 10*time.Minute, m+" to boot", func() error {
			// Logins take the processors from the shutdown and the boot.
			time.Sleep(map[bool]time.Duration{false: 2 * time.Second, true: 15 * time.Second}[c.Kinds[m] == "vm"])
			_, err := c.try(t.Context(), m, "[ ! -e /run/former-boot ] && systemctl is-system-running --wait | grep -E 'running|degraded'")
			return err
		})
	}
}

// blocksOf returns the top-level blocks of the cluster's inventory whose kinds match a pattern.
func (c *cluster) blocksOf(t *testing.T, kinds string) string {
	text, err := os.ReadFile(c.path())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(regexp.MustCompile(`(?ms)^(`+kinds+`) .*?^}\n`).FindAllString(string(text), -1), "")
}

func (c *cluster) writeInventory(t *testing.T, text string) {
	if err := os.WriteFile(c.path(), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// servedThroughEach waits until the client reaches each node's pod by its address, and by its Service through each node.
func (c *cluster) servedThroughEach(t *testing.T) {
	t.Helper()
	labkit.Await(t, 5*time.Minute, "the client to reach the pods on each node, through each", func() error {
		if err := errors.Join(c.routesHeld(t), c.clientsReachPods(t)); err != nil {
			time.Sleep(2 * time.Second)
			return err
		}
		var errs []error
		for _, node := range c.nodes() {
			service := c.ways(t, node)[1]
			for _, through := range c.nodes() {
				c.ssh(t, "f5-a", "ip route replace "+service+" via "+c.at(through))
				if got, err := c.try(t.Context(), "f5-a-client", "curl -sS -m 5 http://"+service+"/hostname"); got != "on-"+node {
					errs = append(errs, fmt.Errorf("the pod on %s through %s: %q, %w", node, through, got, err))
				}
			}
			c.ssh(t, "f5-a", "ip route del "+service)
		}
		return errors.Join(errs...)
	})
}

// leftInKernel prints the rules, sets, links, routes, units, control groups and drop-ins of a cluster.
const leftInKernel = `{ nft list ruleset; iptables-legacy-save; ipset list -n; ip -br link; ip route; systemctl list-units --all --plain --no-legend | cut -d' ' -f1
find /sys/fs/cgroup -type d; find /etc/systemd /etc/NetworkManager; } 2>/dev/null | grep -iE 'cali|kube|drover|containerd|proto bird' |
grep -vxE 'var-lib-(containerd|kubelet).mount' || : # these are the lab's disks`

// Hosts as their makers ship them become a cluster by nothing but what drover prints.
func TestStockHosts(t *testing.T) {
	const master, bare, ubuntu, rhel = "kube-master-1", "kube-node-1", "kube-node-2", "kube-node-3"
	c := begin(t, stockLab, shape{Masters: 1, Nodes: 3, Routers: 1, Kinds: map[string]string{master: "rhel", bare: "bare", ubuntu: "ubuntu", rhel: "rhel"}})
	dir := filepath.Join(stateDir, c.Name)
	first := drover(t, t.TempDir(), "inventory", "init", c.at(master), c.at(bare), c.at(ubuntu), c.at(rhel), "--name", c.Name, "--out", "-",
		"--user", "ops", "--identity-file", dir+"/id_ed25519", "--known-hosts", dir+"/known_hosts")
	if first.Code != 0 {
		t.Fatal(first)
	}
	c.writeInventory(t, first.Stdout+c.blocksOf(t, "artifacts|bigip|kubelet|containerd|kube_proxy"))
	c.ssh(t, ubuntu, `printf '[Match]\nType=ether\n[Network]\nDHCP=yes\n' >/etc/systemd/network/90-all.network; networkctl reload`) // as cloud images have
	c.ssh(t, master, "echo StrictForwardPorts=yes >>/etc/firewalld/firewalld.conf")                                                 // only for its advice: version 1 ignores it
	// What an operator has limited, or written by hand, stays so. The pods in the zone trusted are a common recipe.
	const byHand = "# by hand"
	c.ssh(t, ubuntu, "ufw allow from 192.0.2.0/24 to any port 10250 proto tcp")
	c.ssh(t, rhel, `f() { firewall-cmd "$@" && firewall-cmd --permanent "$@"; }; f --zone=trusted --add-source=`+podCIDR+`
f --add-rich-rule='rule family=ipv4 source address=192.0.2.0/24 port port=10250 protocol=tcp accept'; echo '`+byHand+"' >>/etc/resolv.conf")

	failed := c.followPreflight(t)
	c.ssh(t, ubuntu, "! ufw status | grep '10250.*Anywhere'")
	c.ssh(t, rhel, "! firewall-cmd --query-port=10250/tcp")
	expectAmong(t, failed, bare, "package-missing")
	for _, h := range []string{master, ubuntu, rhel} {
		expectAmong(t, failed, h, "package-missing", "port-unreachable", "forward-policy")
	}
	c.tells(t, "plan", 2)
	c.bootstrap(t)
	c.serve(t)
	c.servedThroughEach(t)
	soon(c.namesResolve)(t)
	c.ssh(t, ubuntu, "grep -x 'resolvConf: /run/systemd/resolve/resolv.conf' /var/lib/kubelet/config.yaml && ! networkctl list 'cali*' | grep cali | grep -v unmanaged")
	c.ssh(t, rhel, "NetworkManager --print-config | grep '^unmanaged-devices=.*cali' && grep -x '"+byHand+"' /etc/resolv.conf")

	t.Run("a restart of the network's service", func(t *testing.T) {
		c.ssh(t, ubuntu, "ip route add blackhole 192.0.2.0/24 proto 80 && systemctl restart systemd-networkd systemd-resolved")
		c.ssh(t, rhel, "systemctl restart NetworkManager")
		c.servedThroughEach(t)
		c.ssh(t, ubuntu, "ip route del blackhole 192.0.2.0/24") // no program would have put it back
	})
	t.Run("a reload of the firewall", func(t *testing.T) {
		c.ssh(t, ubuntu, "ufw reload")
		c.ssh(t, rhel, "firewall-cmd --reload")
		c.servedThroughEach(t)
	})
	t.Run("a reboot", func(t *testing.T) {
		c.reboot(t, c.nodes()...)
		c.reboot(t, master)
		c.recovers(t)
		c.kubectl(t, "delete", "pods", "-l", "on") // the shutdown has ended them for good
		c.serve(t)
		c.servedThroughEach(t)
		c.tells(t, "check", 0)
		if left := c.findings(t, "FAIL"); len(left) > 0 {
			t.Errorf("%+v", left)
		}
	})
	t.Run("reset", func(t *testing.T) {
		c.tells(t, "reset --with-workloads --confirm "+c.Name+" "+strings.Join(c.nodes(), " "), 0)
		for _, h := range c.nodes() {
			if left := c.ssh(t, h, leftInKernel); left != "" {
				t.Errorf("%s still has:\n%s", h, left)
			}
		}
		c.ssh(t, ubuntu, "iptables -S ufw-user-forward | grep ACCEPT")
	})
	// A policy for others keeps the preflight from being sure.
	t.Run("the proof asks the pod's own address", func(t *testing.T) {
		c.ssh(t, rhel, `f() { firewall-cmd --permanent "$@"; }; f --delete-policy=to-pods; f --zone=trusted --add-source=192.0.2.0/24; firewall-cmd --reload`)
		r := c.drover(t, "node", "add", "--auto-approve", rhel)
		_, fix, named := strings.Cut(r.Stdout+r.Stderr, "firewalld runs there")
		if r.Code != 1 || !named {
			t.Fatal(r)
		}
		c.ssh(t, rhel, finding{Fix: fix}.command(t))
		c.tells(t, "node add --auto-approve "+rhel, 0)
	})
}
