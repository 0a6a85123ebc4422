package inventory

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// This file decodes the inventory's blocks for components and downloads. Calls such as b.version("version", &dst)
// evaluate one attribute, store its value, and report a problem if it is invalid; b.flag reads a boolean. Where
// keeps the block's position for later error messages.

// decodeComponent decodes the blocks of the programs that hosts run.
func decodeComponent(b *block, c *Cluster) {
	switch b.spec.kind {
	case etcdSpec.kind:
		c.Etcd.Where = b.where
		b.version("version", &c.Etcd.Version)
		b.args("extra_args", &c.Etcd.ExtraArgs)
		decodeSnapshots(b, &c.Etcd)
		decodeRecipients(b, &c.Etcd)
	case containerdSpec.kind:
		c.Containerd.Where = b.where
		b.version("version", &c.Containerd.Version)
		b.flag("systemd_cgroup", &c.Containerd.SystemdCgroup)
		b.flag("restrict_oom_score_adj", &c.Containerd.RestrictOOMScoreAdj)
		b.url("proxy", &c.Containerd.Proxy)
	case corednsSpec.kind:
		decodeCoreDNS(b, &c.CoreDNS)
	case kubeletSpec.kind:
		decodeKubelet(b, &c.Kubelet)
	case kubeProxySpec.kind:
		c.KubeProxy.Where = b.where
		b.settings("config", &c.KubeProxy.Config)
		b.args("extra_args", &c.KubeProxy.ExtraArgs)
	case "runc":
		decodeVersionOnly(b, &c.Runc)
	case "cni":
		decodeVersionOnly(b, &c.CNI)
	case "pause":
		decodeVersionOnly(b, &c.Pause)
	case "apiserver":
		decodeProgram(b, &c.APIServer)
	case "controller_manager":
		decodeProgram(b, &c.ControllerManager)
	case "scheduler":
		decodeProgram(b, &c.Scheduler)
	}
}

func decodeSnapshots(b *block, e *Etcd) {
	b.duration("snapshot_every", &e.SnapshotEvery, span{0, 24 * 60 * 60})
	if b.text("snapshot_directory", &e.SnapshotDirectory) && !strings.HasPrefix(e.SnapshotDirectory, "/") {
		b.d.report(diag.Problem{
			Code: CodePath, At: b.where.At("snapshot_directory").Ptr(),
			Summary: fmt.Sprintf("snapshot_directory %q is not an absolute path", e.SnapshotDirectory),
			Fix:     "write its whole path on the masters, such as " + b.spec.mustAttr("snapshot_directory").example,
		})
	}
	if list, ok := b.texts("snapshot_command"); ok {
		if e.SnapshotCommand = list; len(list) > 0 && !strings.HasPrefix(list[0], "/") {
			b.d.report(diag.Problem{
				Code: CodePath, At: b.where.AtElement("snapshot_command", 0).Ptr(),
				Summary: "the program of snapshot_command has no absolute path, and it runs as root",
				Fix:     "write its whole path on the masters, such as " + b.spec.mustAttr("snapshot_command").example,
			})
		}
	}
}

func decodeVersionOnly(b *block, c *Component) {
	c.Where = b.where
	b.version("version", &c.Version)
}

func decodeProgram(b *block, p *Program) {
	p.Where = b.where
	b.args("extra_args", &p.ExtraArgs)
}

func decodeKubelet(b *block, k *Kubelet) {
	k.Where = b.where
	number(b, "max_pods", &k.MaxPods, podCounts)
	b.settings("config", &k.Config)
	b.args("extra_args", &k.ExtraArgs)
	// The pod limit may only be set with max_pods; modelled reports the other ways to set it.
	if _, twice := k.Config["maxPods"]; twice {
		b.modelled("config", "maxPods", "max_pods")
	}
	if _, twice := k.ExtraArgs["max-pods"]; twice {
		b.modelled("extra_args", "max-pods", "max_pods")
	}
}

func decodeArtifacts(b *block, a *Artifacts) {
	a.Where = b.where
	b.url("mirror", &a.Mirror)
	mirror := decodeAccess(b, "mirror_")
	a.MirrorUser, a.MirrorPassword, a.MirrorToken, a.MirrorCA = mirror.User, mirror.Password, mirror.Token, mirror.CA
	b.registry("registry", &a.Registry)
	b.path("bundle", &a.Bundle)
	b.flag("registry_http", &a.RegistryHTTP)
	b.path("lock", &a.Lock)
	choice(b, "pull", &a.Pull, PullHosts, PullPush)
	b.flag("fan_out", &a.FanOut)
	number(b, "fan_out_port", &a.FanOutPort, userPorts)
}

func decodeCalico(b *block, c *Calico) {
	c.Where = b.where
	b.version("version", &c.Version)
	number(b, "as_number", &c.ASNumber, asNumbers)
	number(b, "block_size", &c.BlockSize, blockSizes)
	number(b, "max_blocks_per_host", &c.MaxBlocksPerHost, atLeastOne)
	choice(b, "topology", &c.Topology, TopologyMesh, TopologyRouteReflectors)
	choice(b, "encapsulation", &c.Encapsulation, EncapsulationNone, EncapsulationVXLAN)
	b.cidrs("keep_source", &c.KeepSource)
	if list, ok := b.texts("route_reflectors"); ok {
		c.RouteReflectors = list
	}
}
