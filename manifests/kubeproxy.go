package manifests

import "net/netip"

// KubeProxy holds the settings from which the systemd unit and configuration of a host's kube-proxy are rendered.
type KubeProxy struct {
	Service
	NodeName string
	PodCIDR  netip.Prefix
	// ConntrackMaxPerCore is the size of the kernel's connection tracking table per core. nil means
	// Kubernetes' default of 32768, 0 keeps the limit of the kernel.
	ConntrackMaxPerCore *int

	// Config overrides settings of the rendered KubeProxyConfiguration.
	Config Object
}

// Files returns the unit and the KubeProxyConfiguration.
func (p KubeProxy) Files() ([]File, error) { return collect(p.Unit, p.Settings) }

// Unit returns the systemd unit, with a stop timeout of 30 seconds.
func (p KubeProxy) Unit() (File, error) {
	return renderUnit(KubeProxyUnit, p.Service, args{"config": KubeProxyConfigPath, "hostname-override": p.NodeName}, 30)
}

// Settings returns the KubeProxyConfiguration, which is the same on all hosts.
func (p KubeProxy) Settings() (File, error) {
	c := Object{
		"apiVersion":         "kubeproxy.config.k8s.io/v1alpha1",
		"kind":               "KubeProxyConfiguration",
		"clientConnection":   Object{"kubeconfig": KubeProxyKubeconfig},
		"mode":               "nftables", // the mode iptables becomes slower with each service
		"clusterCIDR":        p.PodCIDR.String(),
		"detectLocalMode":    "ClusterCIDR",
		"metricsBindAddress": "127.0.0.1:10249",
	}
	if p.ConntrackMaxPerCore != nil {
		c["conntrack"] = Object{"maxPerCore": *p.ConntrackMaxPerCore}
	}
	return configFile(KubeProxyConfigPath, c, p.Config)
}
