package labtest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// ailment is a way in which a host is half dead.
type ailment struct {
	name       string
	named      string // what the first problem of status has besides the host, as a regular expression
	begin, end func(t *testing.T)
}

const (
	ailingMaster = "kube-master-1" // drover and kubectl ask it first
	soundMaster  = "kube-master-2"
	ailingNode   = "kube-node-2"
	ailmentLasts = 90 * time.Second
)

func TestHalfDeadMaster(t *testing.T) {
	c := beginAiling(t, ailingMaster)
	links := func(verb string) func(*testing.T) {
		return func(t *testing.T) {
			for _, other := range c.masters()[1:] {
				c.Must(t, verb, ailingMaster, other)
			}
		}
	}
	all := c.ailments(ailingMaster, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "drover-controller")
	for _, a := range append([]ailment{{"cut off", "kube-master-2.*kube-master-3", links("cut"), links("heal")}}, all...) {
		t.Run(a.name, func(t *testing.T) {
			c.relyOn(t, ailingMaster)
			c.staysItsOwn(t, ailingMaster, a)
		})
	}
}

func TestHalfDeadNode(t *testing.T) {
	c := beginAiling(t, ailingNode)
	for _, a := range c.ailments(ailingNode) {
		t.Run(a.name, func(t *testing.T) { c.staysItsOwn(t, ailingNode, a) })
	}
}

// beginAiling makes a cluster of 3+2 with a Service whose pods are on the stayer.
func beginAiling(t *testing.T, host string) *cluster {
	// By default DiskPressure outlasts a full disk by five minutes.
	c := begin(t, accidentLab, shape{Masters: 3, Nodes: 2, Routers: 1, KubeletConfig: `evictionPressureTransitionPeriod = "30s"`})
	c.ownDisks(t, host)
	c.bootstrap(t)
	c.stable(t)
	c.kubectl(t, "expose", "pod", "stable-0", "--name=web", "--port=80", "--target-port=8080")
	c.recovers(t)
	return c
}

// ailments are the units of every host and some more, each stopped and frozen, and the full disk.
func (c *cluster) ailments(host string, units ...string) (all []ailment) {
	systemctl := func(words string) func(*testing.T) {
		return func(t *testing.T) { c.ssh(t, host, "systemctl "+words) }
	}
	for _, u := range append(units, "drover-haproxy", "kubelet", "kube-proxy", "containerd") {
		signal := "kill " + u + " --signal="
		if u == "containerd" { // the pods' shims are in its control group
			signal = "--kill-whom=main " + signal
		}
		start := systemctl("start " + u)
		if u == "etcd" {
			start = func(t *testing.T) { c.follow(t, operator{}) }
		}
		all = append(all,
			ailment{u + " stopped", u, systemctl("stop " + u), start},
			ailment{u + " frozen", u, systemctl(signal + "STOP"), systemctl(signal + "CONT")})
	}
	return append(all, ailment{"full", "disk|free", func(t *testing.T) { c.fillDisk(t, host) }, func(t *testing.T) { c.freeDisk(t, host) }})
}

// staysItsOwn has a host ail under requests and writes. No other host may suffer, also not while it recovers.
func (c *cluster) staysItsOwn(t *testing.T, host string, a ailment) {
	others := slices.DeleteFunc(c.hosts(), func(h string) bool { return h == host })
	endClients, endNodes, book := c.clients(t), c.watchNodes(t, others), c.keepLedger(t)
	a.begin(t)
	began, first := time.Now(), book.tried.Load()+1
	for _, after := range []time.Duration{10 * time.Second, time.Minute} { // before and after its own Node counts as lost
		time.Sleep(time.Until(began.Add(after)))
		asked := time.Now()
		problems := append(c.problems(t), "")
		said, _, _ := strings.Cut(problems[0], "fix: ")
		t.Logf("status after %s, in %s: %s", after, time.Since(asked).Round(time.Second), problems[0])
		if regexp.MustCompile(`kube-(master|node)-\d`).FindString(said) != host || !regexp.MustCompile(a.named).MatchString(said) {
			t.Errorf("want %s first, with %q:\n%s", host, a.named, strings.Join(problems, "\n"))
		}
	}
	time.Sleep(time.Until(began.Add(ailmentLasts)))
	book.watchedSince(t, first, began)
	a.end(t)
	c.recovers(t)
	endClients(t)
	endNodes(t)
	book.close(t)
}

// recovers waits until all is well, with no command.
func (c *cluster) recovers(t *testing.T) {
	t.Helper()
	labkit.Await(t, 3*time.Minute, "all to be well", func() error {
		if problems := c.problems(t); len(problems) > 0 {
			time.Sleep(2 * time.Second) // status would take the processors from what it waits for
			return errors.New(strings.Join(problems, "\n"))
		}
		return nil
	})
}

// relyOn has a master lead etcd, hold the Leases, and serve the stayer's kubelet.
func (c *cluster) relyOn(t *testing.T, master string) {
	others := slices.DeleteFunc(c.masters(), func(m string) bool { return m == master })
	c.ssh(t, master, fmt.Sprintf(`set -e; cd /etc/kubernetes/pki/etcd
ctl="/opt/drover/etcd/current/etcdctl --cacert ca.crt --cert healthcheck-client.crt --key healthcheck-client.key"
$ctl --endpoints "$($ctl member list | cut -d' ' -f5 | tr -d , | paste -sd,)" move-leader "$($ctl member list | grep %s, | cut -d, -f1)"`, master))

	notHeld := func() []string {
		holders := c.kubectl(t, "-n", "kube-system", "get", "leases", "-o", `jsonpath={range .items[*]}{.metadata.name}={.spec.holderIdentity} {end}`)
		return slices.DeleteFunc([]string{"kube-controller-manager", "kube-scheduler", "drover-controller"}, func(lease string) bool {
			return strings.Contains(holders, lease+"="+master)
		})
	}
	if units := notHeld(); len(units) > 0 {
		for _, m := range others {
			c.ssh(t, m, "systemctl stop "+strings.Join(units, " "))
		}
		c.kubectl(t, append([]string{"-n", "kube-system", "delete", "--wait=false", "lease"}, units...)...)
		labkit.Await(t, 2*time.Minute, master+" to hold the Leases", func() error {
			if left := notHeld(); len(left) > 0 {
				return fmt.Errorf("not yet %v", left)
			}
			return nil
		})
		for _, m := range others {
			c.ssh(t, m, "systemctl start "+strings.Join(units, " "))
		}
	}

	tell := func(command string) {
		for _, m := range others {
			c.ssh(t, stayer, "echo "+quote(strings.ReplaceAll(command, "OTHER", "masters/"+m))+" | socat - /run/drover-haproxy/admin.sock")
		}
	}
	tell("set server OTHER state drain; shutdown sessions server OTHER")
	labkit.Await(t, time.Minute, "the kubelet to be connected to "+master, func() error {
		_, err := c.try(t.Context(), stayer, `set -e; from=$(ss -Hntp state established dst `+endpoint+` | awk '/"kubelet"/ { print $3 }')
[ "$from" ]; for a in $from; do echo show sess | socat - /run/drover-haproxy/admin.sock | grep "src=$a .* srv=`+master+` "; done`)
		return err
	})
	tell("set server OTHER state ready")
}
