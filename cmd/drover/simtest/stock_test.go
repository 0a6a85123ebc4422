package simtest

import (
	"testing"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// noSwap makes swap a FAIL of the preflight.
const noSwap = "kubelet { config = { failSwapOn = true } }\n"

func TestServicesOfTheHost(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	node := f.Host("kube-node-1")
	node.Swap.Store(1 << 20)
	said(t, f, 0, "status")
	node.Machine.Edit(func(s *hosttest.State) {
		for _, name := range []string{"/usr/sbin/NetworkManager", "/run/systemd/resolve/resolv.conf"} {
			if err := s.Put(name, "", 0o644, "root:root"); err != nil {
				t.Error(err)
			}
		}
	})
	says(t, said(t, f, 2, "plan"), manifests.NetworkManagerPath, "network:NetworkManager", "resolvConf")
	apply(t, f)
	said(t, f, 0, "check")
	saysNot(t, f.Host("kube-master-1").Machine.State().Files[manifests.KubeletConfigPath].Content, "resolvConf")

	node.Firewall.Legacy.Store(true)
	says(t, said(t, f, 2, "status"), "legacy iptables drop the traffic of new pods")
	apply(t, f)
	said(t, f, 0, "check")

	node.Firewall.UnknownFelix.Store(true)
	node.Firewall.NoCalicoRules.Store(true)
	for _, command := range []string{"check", "status"} {
		out, _ := invoke(f, command)
		says(t, out, "kube-node-1: could not look whether Calico's rules")
		saysNot(t, out, "all is well")
	}
}

func TestSettingsOfOneHost(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	const node = "kube_node \"kube-node-1\" {\n"
	rewrite(t, f, node, node+"containerd { systemd_cgroup = false }\nkube_proxy { config = { conntrack = { maxPerCore = 0 } } }\n")
	apply(t, f)
	for path, setting := range map[string]string{
		manifests.ContainerdConfigPath: "SystemdCgroup = false", manifests.KubeletConfigPath: "cgroupfs", manifests.KubeProxyConfigPath: "maxPerCore: 0",
	} {
		says(t, f.Host("kube-node-1").Machine.State().Files[path].Content, setting)
		saysNot(t, f.Host("kube-master-1").Machine.State().Files[path].Content, setting)
	}
	says(t, said(t, f, 0, "inventory", "show"), "systemd_cgroup = false", "maxPerCore")
	rewrite(t, f, "conntrack = { maxPerCore = 0 }", `mode = "iptables"`)
	says(t, said(t, f, 65, "validate"), "the same mode on all hosts")
}

// firewalld lets a Service's address pass and rejects a pod's, so a bootstrap asks that too.
func TestBootstrapAsksAPod(t *testing.T) {
	t.Parallel()
	unanswered(t, fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1}), "apply", "--auto-approve")
}
