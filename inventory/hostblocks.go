package inventory

import (
	"cmp"

	"github.com/droverctl/drover/inventory/diag"
)

// This file has the blocks containerd and kube_proxy of a single host. They let hosts that are containers share a
// cluster with others.

var hostContainerdSpec = blockSpec{
	kind: containerdSpec.kind, attrs: []attrSpec{containerdSpec.mustAttr("systemd_cgroup"), containerdSpec.mustAttr("restrict_oom_score_adj")},
	help: "What is different for this host's containerd. The rest comes from the `containerd` block of the inventory.",
}

var hostKubeProxySpec = blockSpec{
	kind:  kubeProxySpec.kind,
	attrs: []attrSpec{configAttr(`{ conntrack = { maxPerCore = 0 } }`, "Fields of the KubeProxyConfiguration, except `mode`.", "kube-proxy")},
	help:  "What is different for this host's kube-proxy. The rest comes from the `kube_proxy` block of the inventory.",
}

// HostContainerd overrides fields of Containerd for one host. A nil field keeps the cluster's value.
type HostContainerd struct {
	SystemdCgroup       *bool `json:"systemd_cgroup,omitempty"`
	RestrictOOMScoreAdj *bool `json:"restrict_oom_score_adj,omitempty"`
}

// ContainerdOf returns the cluster's settings for containerd, overridden by the host's.
func (c *Cluster) ContainerdOf(h Host) Containerd {
	all := c.Containerd
	if own := h.Containerd; own != nil {
		all.SystemdCgroup = *cmp.Or(own.SystemdCgroup, &c.Containerd.SystemdCgroup)
		all.RestrictOOMScoreAdj = *cmp.Or(own.RestrictOOMScoreAdj, &c.Containerd.RestrictOOMScoreAdj)
	}
	return all
}

// KubeProxyOf returns the cluster's settings for kube-proxy, overridden by the host's.
func (c *Cluster) KubeProxyOf(h Host) KubeProxy {
	all := c.KubeProxy
	if own := h.KubeProxy; own != nil {
		all.Where, all.Config = own.Where.inherit(all.Where), own.Config.inherit(all.Config)
	}
	return all
}

func decodeHostContainerd(b *block) *HostContainerd {
	flag := func(name string) *bool {
		var value bool
		if b.flag(name, &value); !b.where.Written(name) {
			return nil
		}
		return &value
	}
	return &HostContainerd{flag("systemd_cgroup"), flag("restrict_oom_score_adj")}
}

func decodeHostKubeProxy(b *block) *KubeProxy {
	p := &KubeProxy{Where: b.where}
	b.settings("config", &p.Config)
	if _, set := p.Config["mode"]; set {
		b.d.report(diag.Problem{
			Code: CodeRelied, At: b.where.AtKey("config", "mode").Ptr(),
			Summary: "kube-proxy has the same mode on all hosts", Fix: "move mode into the kube_proxy block of the inventory",
		})
	}
	return p
}
