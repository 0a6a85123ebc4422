package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// One odd thing is a finding of that thing: it is told, with what to do about it, and all
// else goes on. Each step begins with a cluster that is right, and ends with one.
func TestOneOddThing(t *testing.T) {
	c := sharedOdd(t)
	for _, step := range oddThings {
		if !t.Run(step.name, func(t *testing.T) { step.do(c, t) }) {
			t.FailNow()
		}
	}
}

// sharedOdd is the cluster of the tests that disturb one thing at a time and mend it: one master, two nodes, and two
// BIG-IPs with a password. It is made anew after a test has failed.
func sharedOdd(t *testing.T) *cluster {
	t.Helper()
	suite.Need(t)
	t.Cleanup(func() {
		if c := running(truthLab); c != nil && t.Failed() {
			c.booted = 0
		}
	})
	if c := running(truthLab); c != nil && c.booted > 0 {
		return c
	}
	password := filepath.Join(labkit.WorkDir(), "odd.bgp")
	if err := os.WriteFile(password, []byte(bgpSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	c := begin(t, truthLab, shape{Masters: 1, Nodes: 2, Routers: 2, BGPPassword: password})
	// A proxy that the hosts give all services is none of the cluster's.
	for _, h := range c.hosts() {
		c.ssh(t, h, `mkdir -p /etc/systemd/system.conf.d
printf '[Manager]\nDefaultEnvironment=HTTP_PROXY=http://127.0.0.1:1 HTTPS_PROXY=http://127.0.0.1:1\n' > /etc/systemd/system.conf.d/proxy.conf
systemctl daemon-reexec`)
	}
	c.bootstrap(t)
	return c
}

var oddThings = []struct {
	name string
	do   func(*cluster, *testing.T)
}{
	{"a kubelet's setting with which it does not start", (*cluster).badKubeletSetting},
	{"a policy that takes an empty node", (*cluster).policyTakesAnEmptyNode},
	{"a file in the settings that a host lacks", (*cluster).settingsNameAFile},
	{"an sshd that allows few sessions", (*cluster).fewSessions},
	{"a node that is reset and comes back", (*cluster).resetAndBack},
	{"an sshd that forwards nothing", (*cluster).noForwarding},
	{"a BIG-IP that knows the host already, and its password", (*cluster).knownToTheBigIP},
	{"an etcd without room", (*cluster).fullEtcd},
	{"more service addresses than a BIG-IP is to take", (*cluster).manyServices},
}

// with is the cluster's inventory with other settings of all kubelets for a while.
func (c *cluster) with(t *testing.T, change func(*shape)) (back func()) {
	t.Helper()
	given := c.shape
	s := given
	change(&s)
	c.set(t, s)
	return func() {
		c.set(t, given)
		c.apply(t)
		c.inSync(t)
	}
}

// kubelets are how those of all hosts are, and the digests of their settings.
func (c *cluster) kubelets(t *testing.T) (down []string, settings map[string]string) {
	t.Helper()
	settings = map[string]string{}
	for _, h := range c.hosts() {
		out := strings.Fields(c.ssh(t, h, "systemctl show -P ActiveState kubelet; sha256sum < /var/lib/kubelet/config.yaml"))
		if settings[h] = out[1]; out[0] != "active" {
			down = append(down, h)
		}
	}
	return down, settings
}

// badKubeletSetting: one kubelet ends from it, however often it is tried, and the others
// neither start again nor have the setting on their disks.
func (c *cluster) badKubeletSetting(t *testing.T) {
	_, before := c.kubelets(t)
	// Of a wrong policy the inventory tells.
	back := c.with(t, func(s *shape) { s.KubeletConfig = `topologyManagerScope = "sometimes"` })
	for range 2 {
		r := c.drover(t, "apply", "--auto-approve")
		if r.Code != 1 || !strings.Contains(r.Stderr, "so it is not repeated on other hosts") || !strings.Contains(r.Stdout+r.Stderr, "sometimes") {
			t.Errorf("want exit 1, the others left alone, and what the kubelet says: %s", r)
		}
		down, now := c.kubelets(t)
		if len(down) != 1 {
			t.Errorf("kubelets that are down: %s", down)
		}
		for h, digest := range now {
			if len(down) == 1 && h != down[0] && digest != before[h] {
				t.Errorf("%s has the setting on its disk", h)
			}
		}
	}
	back()
	soon(c.nodesReady)(t)
}

// policyTakesAnEmptyNode: a kubelet with another CPU policy starts only without what the
// former one has noted, and that is of use as long as pods run.
func (c *cluster) policyTakesAnEmptyNode(t *testing.T) {
	const node = "kube-node-1"
	c.serve(t)
	back := c.with(t, func(s *shape) {
		s.KubeletOfFirstNode = `cpuManagerPolicy = "static", kubeReserved = { cpu = "100m" }`
	})
	r := c.drover(t, "apply", "--auto-approve")
	if r.Code != 1 || !strings.Contains(r.Stderr, "its cpuManagerPolicy changes from none to static") || !strings.Contains(r.Stderr, "drover node drain "+node) {
		t.Errorf("want exit 1 and the way: %s", r)
	}
	if down, _ := c.kubelets(t); len(down) > 0 {
		t.Errorf("kubelets that are down: %s", down)
	}
	if r := c.drover(t, "node", "drain", node, "--force", "--auto-approve"); r.Code != 0 {
		t.Fatal(r)
	}
	c.apply(t)
	if got := c.ssh(t, node, "cat /var/lib/kubelet/cpu_manager_state"); !strings.Contains(got, `"static"`) {
		t.Errorf("its CPUs are given out by %s", got)
	}
	back()
	if r := c.drover(t, "node", "uncordon", node); r.Code != 0 {
		t.Error(r)
	}
	soon(c.nodesReady)(t)
	c.inSync(t)
}

// settingsNameAFile: what a kubelet is told to read has to be on every host before any is
// touched.
func (c *cluster) settingsNameAFile(t *testing.T) {
	const file, lacks = "/etc/drover-test.conf", "kube-node-2"
	for _, h := range c.hosts() {
		if h != lacks {
			c.ssh(t, h, "cp /etc/resolv.conf "+file)
		}
	}
	_, before := c.kubelets(t)
	back := c.with(t, func(s *shape) { s.KubeletConfig = fmt.Sprintf("resolvConf = %q", file) })
	r := c.drover(t, "apply", "--auto-approve")
	if r.Code == 0 || !strings.Contains(r.Stdout+r.Stderr, lacks) || !strings.Contains(r.Stdout+r.Stderr, file) || r.Took > time.Minute {
		t.Errorf("want to be told at once that %s lacks %s: %s", lacks, file, r)
	}
	if down, now := c.kubelets(t); len(down) > 0 || fmt.Sprint(now) != fmt.Sprint(before) {
		t.Errorf("hosts were touched: %v, down %s", now, down)
	}
	c.ssh(t, lacks, "cp /etc/resolv.conf "+file)
	c.apply(t)
	back()
	for _, h := range c.hosts() {
		c.ssh(t, h, "rm "+file)
	}
}

// sshd gives a host another line of sshd_config until the function it returns is called.
func (c *cluster) sshd(t *testing.T, host, line string) (back func()) {
	t.Helper()
	const file = "/etc/ssh/sshd_config.d/00-drover-test.conf"
	c.ssh(t, host, fmt.Sprintf("echo %s > %s; systemctl restart ssh", quote(line), file))
	return func() { c.ssh(t, host, fmt.Sprintf("rm %s; systemctl restart ssh", file)) }
}

func (c *cluster) fewSessions(t *testing.T) {
	const node = "kube-node-1"
	back := c.sshd(t, node, "MaxSessions 1")
	c.ssh(t, node, "systemctl stop kube-proxy kubelet; rm -r /opt/drover/kube-proxy")
	c.apply(t)
	c.ssh(t, node, "systemctl is-active kube-proxy kubelet")
	back()
	c.inSync(t)
}

// resetAndBack: a node that was reset is proven anew before clients are sent its way, and
// they are when apply ends.
func (c *cluster) resetAndBack(t *testing.T) {
	if r := c.drover(t, "reset", "kube-node-2", "--with-workloads", "--confirm", c.Name); r.Code != 0 {
		t.Fatal(r)
	}
	c.apply(t)
	soon(c.routesHeld)(t)
	c.inSync(t)
}

// noForwarding: what the cluster holds cannot be seen, which is not that it is absent; and a
// kubelet is started all the same.
func (c *cluster) noForwarding(t *testing.T) {
	const node = "kube-node-1"
	back := c.sshd(t, "kube-master-1", "AllowTcpForwarding no")
	c.ssh(t, node, "systemctl stop kubelet")
	c.missesNothing(t)
	r := c.drover(t, "apply", "--auto-approve")
	if r.Code == 0 || !strings.Contains(r.Stderr, "AllowTcpForwarding local") || r.Took > time.Minute {
		t.Errorf("want it to fail and the setting, at once: %s", r)
	}
	c.ssh(t, node, "systemctl is-active kubelet")
	back()
	c.apply(t)
	soon(c.nodesReady)(t)
	c.inSync(t)
}

// knownToTheBigIP: a join was cut off, and is begun again. The BIG-IP drops what the host
// sends it without the password.
func (c *cluster) knownToTheBigIP(t *testing.T) {
	const node = "kube-node-2"
	if r := c.drover(t, "node", "remove", node, "--force", "--auto-approve"); r.Code != 0 {
		t.Fatal(r)
	}
	c.enter(t, "f5-a", "enable\nconfigure terminal\nrouter bgp 64512\n neighbor "+c.address(node)+" peer-group "+c.Name+"\nend\nwrite\n")
	c.apply(t)
	soon(c.routesHeld)(t)
	c.inSync(t)
}

// fullEtcd: an etcd that has no room refuses to write. What writes nothing there goes on, and
// a snapshot is wanted more than ever.
func (c *cluster) fullEtcd(t *testing.T) {
	const node = "kube-node-1"
	const fill = `head -c 1000000 /dev/zero | tr '\0' x > /tmp/fill
for i in $(seq 100); do ` + etcdctl + `put drover-test/$i < /tmp/fill >/dev/null 2>&1 || exit 0; done; exit 1`
	back := c.with(t, func(s *shape) { s.EtcdArgs = map[string]string{"quota-backend-bytes": "40000000"} })
	c.apply(t)
	c.ssh(t, "kube-master-1", fill)
	c.tells(t, "check", 2, "etcd raises NOSPACE")
	c.ssh(t, node, "systemctl stop kube-proxy; echo '# edited' >> /etc/systemd/system/kube-proxy.service")
	r := c.drover(t, "apply", "--auto-approve")
	if r.Took > time.Minute {
		t.Errorf("it waits for an etcd that writes: %s", r)
	}
	c.ssh(t, node, "systemctl is-active kube-proxy && ! grep edited /etc/systemd/system/kube-proxy.service")
	if r := c.drover(t, "etcd", "snapshot"); r.Code != 0 {
		t.Errorf("want a snapshot: %s", r)
	}
	c.ssh(t, "kube-master-1", etcdctl+"del --prefix drover-test/ && rm /tmp/fill")
	c.tells(t, "etcd defrag --auto-approve", 0)
	back()
}

// manyServices: any user may make services that each announce an address of their own. Past
// the limit that drover enters on the BIG-IPs they are still announced.
func (c *cluster) manyServices(t *testing.T) {
	const limit, services = 20, 30
	limited := regexp.MustCompile(`neighbor ` + c.Name + ` maximum-prefix \d+(.*)`)
	line := limited.FindStringSubmatch(c.Must(t, "router", "f5-a", "show", "running-config"))
	if line == nil {
		t.Fatal("f5-a has no limit")
	}
	c.enter(t, "f5-a", fmt.Sprintf("enable\nconfigure terminal\nrouter bgp 64512\n neighbor %s maximum-prefix %d%s\nend\nwrite\n", c.Name, limit, line[1]))
	c.serve(t)
	var all []any
	for n := range services {
		all = append(all, map[string]any{"apiVersion": "v1", "kind": "Service", "metadata": map[string]any{"name": fmt.Sprint("local-", n), "labels": map[string]any{"local": "yes"}},
			"spec": map[string]any{"type": "NodePort", "externalTrafficPolicy": "Local", "selector": map[string]any{"on": "kube-node-1"}, "ports": []any{map[string]any{"port": 80, "targetPort": 8080}}}})
	}
	c.kubectlIn(t, list(t, all), "apply", "-f", "-")
	labkit.Await(t, 2*time.Minute, "f5-a to have a route to each", func() error {
		routes := 0
		for to := range c.routes(t, "f5-a") {
			if strings.HasSuffix(to, "/32") {
				routes++
			}
		}
		if routes < services {
			return fmt.Errorf("%d of %d", routes, services)
		}
		return nil
	})
	c.kubectl(t, "delete", "services", "-l", "local")
	c.apply(t)
	soon(c.routesHeld)(t)
	c.inSync(t)
}
