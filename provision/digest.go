package provision

import (
	"encoding/json"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// digestOf returns a digest of an inventory. The cluster-wide lock and the run history record it, so that runs can
// be compared by their inventory. It leaves out secrets and local paths, so it is the same on every operator's
// machine.
func digestOf(c *inventory.Cluster) string {
	portable := *c
	portable.Artifacts.Lock, portable.Artifacts.Bundle = "", ""
	portable.TimeoutFactor = 0                                                       // it is no part of what is wanted
	portable.SSH, portable.PuppetDB = withoutLocalPaths(c.SSH), inventory.PuppetDB{} // PuppetDB settings have local paths too
	portable.BigIPs = slices.Clone(c.BigIPs)
	for i := range portable.BigIPs {
		portable.BigIPs[i].SSH = withoutLocalPaths(portable.BigIPs[i].SSH)
	}
	portable.KubeMasters, portable.KubeNodes = slices.Clone(c.KubeMasters), slices.Clone(c.KubeNodes)
	for _, hosts := range [][]inventory.Host{portable.KubeMasters, portable.KubeNodes} {
		for i := range hosts {
			hosts[i].SSH = withoutLocalPaths(hosts[i].SSH)
		}
	}
	text, err := json.Marshal(&portable)
	if err != nil {
		return ""
	}
	return host.Digest(text)
}

// withoutLocalPaths returns SSH settings without local paths.
func withoutLocalPaths(s inventory.SSH) inventory.SSH {
	s.KnownHosts, s.ConfigFile, s.IdentityFile = "", "", ""
	return s
}
