package labtest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// BenchmarkKubeadmUpgrade upgrades a small cluster by one minor version, with drover and by hand with kubeadm, and tells
// the ratio. Neither drains. The setting favours kubeadm: it has all programs and images before the clock starts, and
// leaves etcd, CoreDNS and the certificates alone. drover's node fetches its two programs while the clock runs.
func BenchmarkKubeadmUpgrade(b *testing.B) {
	suite.Need(b)
	k, compiled := proven("kubernetes"), compiledSets(b, "minor-kubernetes")
	c := &cluster{lab: kubeadmLab}
	b.Cleanup(func() { c.Run(b, "down") })
	images := filepath.Join(b.TempDir(), "images.tar")
	kubeadmImages(b, images, "minor-kubernetes")
	fresh := func() {
		c.shape = shape{Masters: 1, Nodes: 1, Routers: 1}
		c.Must(b, "down")
		c.up(b)
	}
	var drover, kubeadm time.Duration
	for b.Loop() {
		fresh()
		c.serveNewer(b, &c.shape, compiled)
		c.declare(b, func(s *shape) { s.Kubernetes = k.From })
		c.bootstrap(b)
		c.declare(b, func(s *shape) { s.Kubernetes = k.To })
		c.upgrade(b, "--trial") // it brings the programs to the master
		start := time.Now()
		c.upgrade(b, "--no-drain")
		drover += time.Since(start)

		fresh()
		c.prepare(b, images)
		for _, host := range c.hosts() {
			c.ssh(b, host, "mv /usr/bin/kubelet /usr/bin/kubelet.next")
			if err := c.send(b.Context(), host, oneLab.Components(b, "minor-kubernetes").Artifact(b, "kubelet").File, "sudo install /dev/stdin /usr/bin/kubelet"); err != nil {
				b.Fatal(err)
			}
		}
		c.byHand(b, k.From)
		l := c.upgradeByHand(b, k.To)
		fmt.Printf("\n1 master, 1 node from %s to %s by hand with kubeadm:\n%s", k.From, k.To, l.table())
		kubeadm += l.took()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(drover.Seconds()/float64(b.N), "drover-s")
	b.ReportMetric(kubeadm.Seconds()/float64(b.N), "kubeadm-s")
	b.ReportMetric(drover.Seconds()/kubeadm.Seconds(), "ratio")
}

// upgradeByHand upgrades a cluster of kubeadm's the way its instructions say, without the drains.
func (c *cluster) upgradeByHand(t testing.TB, version string) *laps {
	t.Helper()
	persist := func(args ...string) { // a master's new kubelet restarts its API server
		labkit.Await(t, 5*time.Minute, "kubectl "+args[0], func() error {
			if r := c.tryKubectl(t, "", args...); r.Code != 0 {
				pause(t.Context()) // kubectl is costly
				return fmt.Errorf("%s", r)
			}
			return nil
		})
	}
	// Without a node that takes pods, kubeadm leaves out its test Job. That needs an option which the lab's pause lacks.
	c.kubectl(t, append([]string{"cordon"}, c.hosts()...)...)
	l := &laps{began: time.Now()}
	for i, host := range c.hosts() {
		command := "kubeadm upgrade node"
		if i == 0 {
			command = "kubeadm upgrade apply --yes --etcd-upgrade=false --certificate-renewal=false --skip-phases=addon/coredns v" + version +
				" --ignore-preflight-errors=CoreDNSUnsupportedPlugins,CoreDNSMigration" // it does not know the lab's CoreDNS
		}
		c.ssh(t, host, command+unverified)
		l.done("kubeadm upgrade on " + host)
		t.Logf("kubeadm upgrade on %s ended after %s", host, l.took().Round(time.Second))
		c.ssh(t, host, "mv /usr/bin/kubelet.next /usr/bin/kubelet && systemctl restart kubelet")
		persist("wait", "--for=jsonpath={.status.nodeInfo.kubeletVersion}=v"+version, "node/"+host)
		l.done("the kubelet of " + host)
	}
	persist(append([]string{"uncordon"}, c.hosts()...)...)
	c.waitReady(t)
	l.done("waiting")
	return l
}
