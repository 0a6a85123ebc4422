package desired

import (
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/ospackage"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/puppet"
)

// This file lists what the resources of a host read there. Hosts are probed before anything is rendered, so the lists
// depend on the inventory alone, and hold for every state of the cluster. A resource that they miss costs each of its
// hosts a second probe. TestReads finds it.

// Reads returns what a probe must read on a host with a role, so that all its resources can be observed. verify is
// Inputs.Verify.
func Reads(c *inventory.Cluster, role inventory.Role, verify bool) (probe.Scope, error) {
	system, err := systemReads(c)
	all := probe.Union(system, BalancerReads(c), nodeReads(c))
	if role == inventory.RoleMaster {
		all = all.And(masterReads(c))
	}
	if verify {
		all.Digested = all.Trees
	}
	return all, err
}

// BalancerReads returns what a probe must read for the resources of Balancers.
func BalancerReads(c *inventory.Cluster) probe.Scope {
	if c.API.Endpoint != "" {
		return probe.Scope{}
	}
	paths := []string{manifests.HAProxyConfigPath, pki.CANamed(pki.ClusterCA).Cert.Path, resource.FactPath}
	return unitReads(manifests.HAProxyUnit).And(probe.Scope{Paths: paths})
}

// systemReads is for the packages, the kernel, the system's services, Puppet, and drover's own records.
func systemReads(c *inventory.Cluster) (probe.Scope, error) {
	s := probe.Scope{Paths: append(manifests.HostServicePaths(), membership.Path, identity.RecoveryPath, resource.FactPath)}
	if c.Packages.Install {
		s.Commands = ospackage.Commands(ospackage.Of(c))
	}
	files, err := manifests.HostFiles()
	for _, f := range files {
		if s.Paths = append(s.Paths, f.Path); f.Path == manifests.SysctlPath {
			values, _ := manifests.ParseSysctls(string(f.Content))
			s.Sysctls = slices.Collect(maps.Keys(values))
		}
	}
	return s.And(puppet.Scope()), err
}

// nodeReads is for the programs that all hosts run.
func nodeReads(c *inventory.Cluster) probe.Scope {
	s := probe.Scope{
		Trees: releaseDirs(artifact.NodeReleases(c)),
		Paths: []string{
			manifests.ContainerdConfigPath, manifests.KubeProxyConfigPath, manifests.KubeProxyKubeconfig,
			manifests.KubeletConfigPath, manifests.KubeletKubeconfig, kubeletClientCert, kubeletServerCert, KubeletIssuerPath,
			pki.CANamed(pki.ClusterCA).Cert.Path, resource.ImagesPath,
			resource.OptDir + "/runc/previous", resource.OptDir + "/cni-plugins/previous", // for containerd, in an upgrade
		},
		BIRD: slices.ContainsFunc(c.BigIPs, func(f5 inventory.BigIP) bool { return f5.Manage == inventory.ManageManual }),
	}
	for _, r := range c.AllRegistries() {
		if s.Paths = append(s.Paths, manifests.RegistryPath(r.Name)); r.CA != "" {
			s.Paths = append(s.Paths, manifests.RegistryCAPath(r.Name))
		}
		if r.HasLogin() {
			s.Paths = append(s.Paths, manifests.KubeletLoginsPath)
		}
	}
	return s.And(unitReads(manifests.ContainerdUnit, manifests.KubeletUnit, manifests.KubeProxyUnit))
}

// masterReads is for the control plane and drover's controller.
func masterReads(c *inventory.Cluster) probe.Scope {
	s := probe.Scope{
		Trees: append(releaseDirs(artifact.MasterReleases(c)), resource.OptDir+"/"+manifests.ControllerName),
		Paths: []string{
			manifests.EtcdDataDir, etcdMemberDir, manifests.EtcdJoinPath,
			manifests.AuditPolicyPath, manifests.AuthenticationPath, manifests.AdmissionPath,
			manifests.ControllerManagerKubeconfig, manifests.SchedulerKubeconfig, manifests.ControllerKubeconfig,
			trust.Seal().Path, versions.Path,
		},
	}
	for _, f5 := range c.ServingBigIPs() {
		s.Paths = append(s.Paths, lbconfig.LoginPath(f5.Name))
	}
	for _, f := range trust.Files() {
		s.Paths = append(s.Paths, f.Path)
	}
	for _, leaf := range pki.MasterCertificates(pki.Cluster{}, pki.Host{}) {
		s.Paths = append(s.Paths, leaf.Cert.Path, leaf.Key.Path)
	}
	return s.And(unitReads(manifests.EtcdUnit, manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit))
}

// unitReads is for systemd units and their unit files.
func unitReads(names ...string) (s probe.Scope) {
	for _, name := range names {
		s = probe.Union(s, resource.Unit{Name: name}.Scope(), probe.Scope{Paths: []string{manifests.UnitDir + "/" + name}})
	}
	return s
}

func releaseDirs(releases []artifact.Release) (dirs []string) {
	for _, r := range releases {
		dirs = append(dirs, resource.OptDir+"/"+r.Component)
	}
	return dirs
}
