package manifests

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// CgroupDriver is the component that creates the cgroups of pods.
type CgroupDriver string

// The drivers. containerd must use the same one.
const (
	CgroupSystemd CgroupDriver = "systemd"
	CgroupFS      CgroupDriver = "cgroupfs"
)

// Kubelet configures the kubelet of a host. The Node object must exist before the kubelet starts, or the
// kubelet's request for a serving certificate is delayed by ten seconds.
type Kubelet struct {
	Service
	NodeName   string
	NodeIP     netip.Addr
	ClusterDNS netip.Addr // the 10th address of the service CIDR
	Domain     string     // domain of services; empty means cluster.local

	CgroupDriver  CgroupDriver // empty means systemd
	AllowCgroupV1 bool         // by default, the kubelet refuses to run with cgroup v1
	MaxPods       int          // 0 means 110, the limit that Kubernetes is tested with
	// ResolvConf is the file with the DNS servers for external names. Empty means /etc/resolv.conf.
	// With systemd-resolved it must be /run/systemd/resolve/resolv.conf; otherwise CoreDNS queries
	// itself.
	ResolvConf     string
	KubeReserved   map[string]string // quantities by resource, such as "cpu": "100m"
	SystemReserved map[string]string // the same for programs outside of Kubernetes

	// Config overrides settings of the rendered KubeletConfiguration. A nil value removes a
	// setting.
	Config Object
}

// Files returns the unit and the KubeletConfiguration.
func (k Kubelet) Files() ([]File, error) { return collect(k.Unit, k.Settings) }

// Unit returns the systemd unit, with a stop timeout of 30 seconds.
func (k Kubelet) Unit() (File, error) {
	return renderUnit(KubeletUnit, k.Service, args{
		"config":               KubeletConfigPath,
		"kubeconfig":           KubeletKubeconfig,
		"bootstrap-kubeconfig": KubeletBootstrapKubeconfig,
		"cert-dir":             KubeletPKIDir,
		"hostname-override":    k.NodeName,
		"node-ip":              k.NodeIP.String(),
	}, 30)
}

// Settings returns the KubeletConfiguration file. The node's name and address are flags of the unit, so hosts with
// equal settings get the same file. "CIS" numbers refer to the CIS Kubernetes Benchmark.
func (k Kubelet) Settings() (File, error) {
	driver, pods := k.CgroupDriver, k.MaxPods
	if driver == "" {
		driver = CgroupSystemd
	}
	if pods == 0 {
		pods = 110
	}
	if !k.ClusterDNS.IsValid() {
		return File{}, fmt.Errorf("manifests: kubelet %s: no cluster DNS address", k.NodeName)
	}
	c := Object{
		"apiVersion":               "kubelet.config.k8s.io/v1beta1",
		"kind":                     "KubeletConfiguration",
		"containerRuntimeEndpoint": "unix://" + ContainerdSocket,
		"cgroupDriver":             string(driver),
		"failCgroupV1":             !k.AllowCgroupV1,
		"clusterDNS":               []string{k.ClusterDNS.String()},
		"clusterDomain":            domain(k.Domain),
		"maxPods":                  pods,
		// drover creates the Node, so that a removed machine cannot register itself again.
		"registerNode": false,

		"authentication": Object{ // CIS 4.2.1, 4.2.3
			"anonymous": Object{"enabled": false},
			"webhook":   Object{"enabled": true},
			"x509":      Object{"clientCAFile": cert("ca")},
		},
		"authorization":         Object{"mode": "Webhook"}, // CIS 4.2.2
		"readOnlyPort":          0,                         // CIS 4.2.4
		"healthzBindAddress":    "127.0.0.1",
		"rotateCertificates":    true, // CIS 4.2.10
		"serverTLSBootstrap":    true, // CIS 4.2.11
		"tlsMinVersion":         "VersionTLS12",
		"tlsCipherSuites":       cipherSuites,
		"seccompDefault":        true,
		"protectKernelDefaults": true, // CIS 4.2.6; drover sets the required sysctls
		// CIS 4.2.5: never 0. This is the default of Kubernetes.
		"streamingConnectionIdleTimeout": "4h0m0s",
		"podPidsLimit":                   4096, // CIS 4.2.13; enough for a JVM, but a fork bomb cannot exhaust the host

		// The defaults of Kubernetes. They must be listed, because a partial setting replaces all
		// of them.
		"evictionHard": Object{
			"memory.available":   "100Mi",
			"nodefs.available":   "10%",
			"nodefs.inodesFree":  "5%",
			"imagefs.available":  "15%",
			"imagefs.inodesFree": "5%",
		},
		// A slow image must not delay the other pods of the node.
		"serializeImagePulls":   false,
		"maxParallelImagePulls": 5,
		// Swap can come back with any boot, and must not take the node out then. Pods get none.
		"failSwapOn": false,
		"memorySwap": Object{"swapBehavior": "NoSwap"},
	}
	if !k.setsShutdown() {
		c["shutdownGracePeriod"], c["shutdownGracePeriodCriticalPods"] = shutdownGrace.String(), shutdownGraceCritical.String()
	}
	if k.ResolvConf != "" {
		c["resolvConf"] = k.ResolvConf
	}
	if len(k.KubeReserved) > 0 {
		c["kubeReserved"] = object(k.KubeReserved)
	}
	if len(k.SystemReserved) > 0 {
		c["systemReserved"] = object(k.SystemReserved)
	}
	return configFile(KubeletConfigPath, c, k.Config)
}

// When a host shuts down, pods get the 30 seconds that are Kubernetes' default. Calico and CoreDNS end after them.
const (
	shutdownGraceCritical = 10 * time.Second
	shutdownGrace         = 30*time.Second + shutdownGraceCritical
)

// setsShutdown reports whether the inventory says how pods end at a shutdown. The kubelet refuses most mixtures of that
// with drover's periods.
func (k Kubelet) setsShutdown() bool {
	for key := range k.Config {
		if strings.HasPrefix(key, "shutdownGracePeriod") {
			return true
		}
	}
	gates, _ := k.Config["featureGates"].(Object)
	return slices.ContainsFunc([]string{"GracefulNodeShutdown", "AllBeta"}, func(gate string) bool {
		return gates[gate] == false || strings.Contains(k.ExtraArgs["feature-gates"], gate+"=false")
	})
}

// ShutdownDelay returns how long the kubelet may hold up a shutdown to end its pods, or 0 if it does not.
func (k Kubelet) ShutdownDelay() time.Duration {
	if !k.setsShutdown() {
		return shutdownGrace
	}
	total, _ := time.ParseDuration(fmt.Sprint(k.Config["shutdownGracePeriod"])) // 0 if it is not set
	byPriority, _ := k.Config["shutdownGracePeriodByPodPriority"].([]any)
	for _, entry := range byPriority {
		fields, _ := entry.(Object)
		period, _ := time.ParseDuration(fmt.Sprintf("%vs", fields["shutdownGracePeriodSeconds"]))
		total += period
	}
	return total
}

// object converts a map to an Object. Only Objects are merged key by key with Kubelet.Config, which lets the
// inventory override a single value.
func object(from map[string]string) Object {
	o := Object{}
	for k, v := range from {
		o[k] = v
	}
	return o
}
