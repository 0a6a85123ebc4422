package inventory

import (
	"maps"
	"net/netip"
	"path/filepath"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// lockFile is the default name of the file that pins the digests of downloads. It is in the directory of the
// file that has the cluster block.
const lockFile = "artifacts.lock.json"

// manualWait is the default time that apply waits for an operator to configure a BIG-IP.
const manualWait Seconds = 10 * 60

// masterTaint keeps ordinary pods off the masters.
var masterTaint = Taint{Key: "node-role.kubernetes.io/control-plane", Effect: "NoSchedule"}

// defaults returns the values of an empty inventory. The versions are tested together: TestDefaultVersions
// compares them with those built for drover-lab, the test environment.
func defaults(s sources) *Cluster {
	return &Cluster{
		Kubernetes:  "1.37.2",
		PodCIDR:     netip.MustParsePrefix("10.100.0.0/16"),
		ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16"),
		API:         API{Port: apiServerPort},
		SSH:         SSH{Become: BecomeNone},
		Artifacts:   Artifacts{Pull: PullHosts, FanOutPort: 10270},
		Etcd:        Etcd{Version: "3.6.16", SnapshotEvery: 6 * 60 * 60},
		Containerd:  Containerd{Version: "2.3.8", SystemdCgroup: true},
		Runc:        Component{Version: "1.5.4"},
		CNI:         Component{Version: "1.9.1"},
		Pause:       Component{Version: "3.10.1"},
		Kubelet:     Kubelet{MaxPods: 110},
		CoreDNS:     CoreDNS{Version: "1.14.7", Replicas: 2},
		Calico:      Calico{Version: "3.30.1", ASNumber: 64512, BlockSize: 26, Topology: TopologyMesh, Encapsulation: EncapsulationNone},
		Capacity:    Capacity{Profile: "standard"},
		Puppet:      Puppet{Disable: true, Wait: 5 * 60, Hold: 60 * 60},
		sources:     s,

		CertificateLifetime: MaxCertificateLifetime,
		TimeoutFactor:       1,
	}
}

// fill sets the defaults that depend on other values, such as settings of hosts and BIG-IPs that default to those
// of the cluster. Where.Written reports whether the inventory sets an attribute itself.
func (d *decoder) fill(c *Cluster) {
	if c.Where.Block.File == "" { // there is no cluster block; problems need a position
		c.Where.Block = d.start
	}
	// Problems with an omitted block are reported at the cluster block.
	for _, w := range c.wheres() {
		if w.Block.File == "" {
			w.Block = c.Where.Block
		}
	}
	if !c.Artifacts.Where.Written("lock") {
		c.Artifacts.Lock = filepath.Join(filepath.Dir(c.Where.Block.File), lockFile)
	}
	if c.PuppetDB.URL != "" && !c.PuppetDB.Where.Written("cluster") {
		c.PuppetDB.Cluster = c.Name
	}
	for i := range c.BigIPs {
		f5 := &c.BigIPs[i]
		if !f5.Where.Written("as_number") {
			f5.ASNumber = c.Calico.ASNumber
		}
		if f5.Manage == ManageManual && !f5.Where.Written("wait") {
			f5.Wait = manualWait
		}
		f5.SSH = f5.SSH.inherit(c.SSH)
	}
	for _, hosts := range [][]Host{c.KubeMasters, c.KubeNodes} {
		for i := range hosts {
			h := &hosts[i]
			h.SSH, h.Kubelet = h.SSH.inherit(c.SSH), h.Kubelet.inherit(c.Kubelet)
			if h.Role == RoleMaster && !h.Where.Written("taints") {
				h.Taints = []Taint{masterTaint}
			}
		}
	}
	// Tolerate is how many failure domains may be lost. It defaults to 1 with three masters or more; with fewer,
	// etcd cannot lose a member.
	if !c.Capacity.Where.Written("tolerate") && len(c.KubeMasters) >= 3 {
		c.Capacity.Tolerate = 1
	}
}

// wheres returns the positions of the blocks that an inventory may leave out.
func (c *Cluster) wheres() []*Where {
	return []*Where{
		&c.API.Where, &c.SSH.Where, &c.Artifacts.Where, &c.Etcd.Where, &c.Containerd.Where, &c.Runc.Where,
		&c.CNI.Where, &c.Pause.Where, &c.Kubelet.Where, &c.KubeProxy.Where, &c.APIServer.Where,
		&c.ControllerManager.Where, &c.Scheduler.Where, &c.CoreDNS.Where, &c.Calico.Where, &c.Capacity.Where, &c.Preflight.Where, &c.Packages.Where, &c.Puppet.Where,
	}
}

// inherit returns one machine's SSH settings s, with unset ones taken from the cluster-wide settings, all.
func (s SSH) inherit(all SSH) SSH {
	merged := all
	merged.Where = s.Where.inherit(all.Where)
	merged.Address, merged.HostKey = s.Address, s.HostKey // these identify one machine, and are never inherited
	for name, take := range map[string]func(){
		"user":            func() { merged.User = s.User },
		"become":          func() { merged.Become = s.Become },
		"become_password": func() { merged.BecomePassword = s.BecomePassword },
		"port":            func() { merged.Port = s.Port },
		"identity_file":   func() { merged.IdentityFile = s.IdentityFile },
		"jump":            func() { merged.Jump = s.Jump },
	} {
		if s.Where.Written(name) {
			take()
		}
	}
	return merged
}

// inherit merges one host's kubelet settings k into the cluster-wide settings, all. Where both have a setting
// or flag, k takes precedence.
func (k Kubelet) inherit(all Kubelet) Kubelet {
	merged := Kubelet{
		Where: k.Where.inherit(all.Where), MaxPods: all.MaxPods,
		Config: k.Config.inherit(all.Config), ExtraArgs: maps.Clone(all.ExtraArgs),
	}
	if k.Where.Written("max_pods") {
		merged.MaxPods = k.MaxPods
	}
	for name, values := range k.ExtraArgs {
		if merged.ExtraArgs == nil {
			merged.ExtraArgs = Args{}
		}
		merged.ExtraArgs[name] = slices.Clone(values)
	}
	return merged
}

// inherit merges s into the cluster-wide settings, all. Nested maps are merged; for other values, s takes
// precedence.
func (s Settings) inherit(all Settings) Settings {
	if len(s) == 0 {
		return all
	}
	merged := maps.Clone(all)
	if merged == nil {
		merged = Settings{}
	}
	for key, v := range s {
		upper, isMap := v.(map[string]any)
		lower, wasMap := merged[key].(map[string]any)
		if isMap && wasMap {
			v = map[string]any(Settings(upper).inherit(lower))
		}
		merged[key] = v
	}
	return merged
}

// inherit merges the positions of a block with those of the block that it overrides.
func (w Where) inherit(all Where) Where {
	if w.Block.File == "" {
		return all
	}
	merged := Where{Block: w.Block, Attrs: maps.Clone(all.Attrs)}
	if merged.Attrs == nil {
		merged.Attrs = map[string]diag.Range{}
	}
	maps.Copy(merged.Attrs, w.Attrs)
	return merged
}
