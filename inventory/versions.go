package inventory

// Versions are the versions of a cluster's components, without a leading v.
type Versions struct {
	Kubernetes string `json:"kubernetes"`
	Etcd       string `json:"etcd"`
	Containerd string `json:"containerd"`
	Runc       string `json:"runc"`
	CNI        string `json:"cni"`
	Pause      string `json:"pause"`
	CoreDNS    string `json:"coredns"`
	Calico     string `json:"calico"`
}

// DefaultVersions returns the versions of a new cluster whose inventory sets none.
func DefaultVersions() Versions {
	c := defaults(nil)
	return c.Versions()
}

// Versions returns the versions that the inventory sets, and the defaults for the others.
func (c *Cluster) Versions() Versions {
	return Versions{
		Kubernetes: c.Kubernetes, Etcd: c.Etcd.Version, Containerd: c.Containerd.Version, Runc: c.Runc.Version,
		CNI: c.CNI.Version, Pause: c.Pause.Version, CoreDNS: c.CoreDNS.Version, Calico: c.Calico.Version,
	}
}

// ByName returns the versions by the components' names in the inventory.
func (v Versions) ByName() map[string]string {
	return map[string]string{
		"kubernetes": v.Kubernetes, "etcd": v.Etcd, "containerd": v.Containerd, "runc": v.Runc,
		"cni": v.CNI, "pause": v.Pause, "coredns": v.CoreDNS, "calico": v.Calico,
	}
}

// Supported are the minor versions that drover supports, by component, the oldest first. The lab has run each.
type Supported struct {
	Kubernetes []string `json:"kubernetes"`
	Etcd       []string `json:"etcd"`
	Containerd []string `json:"containerd"`
	Calico     []string `json:"calico"`
}

// SupportedVersions returns the minor versions that drover supports.
func SupportedVersions() Supported {
	return Supported{Kubernetes: []string{"1.36", "1.37"}, Etcd: []string{"3.6", "3.7"}, Containerd: []string{"2.2", "2.3"}, Calico: []string{"3.30"}}
}

// Upgrade is a change of a component's version.
type Upgrade struct {
	Component string `json:"component"` // its name in the inventory
	From      string `json:"from"`
	To        string `json:"to"`
}

// ProvenUpgrades returns the upgrades that `make soak PART=minor` makes and takes back in the lab, under load.
func ProvenUpgrades() []Upgrade {
	return []Upgrade{{"kubernetes", "1.36.7", "1.37.2"}, {"etcd", "3.6.16", "3.7.4"}, {"containerd", "2.2.9", "2.3.8"}}
}
