package manifests

import "strings"

// Paths on hosts. Binaries are below /opt/drover, in a directory per version. Units use the link
// "current", so that an upgrade or rollback only changes the link and restarts the unit.
const (
	UnitDir = "/etc/systemd/system"
	PKIDir  = "/etc/kubernetes/pki"

	// EtcdJoinPath is read by etcd's unit at the first start of a member; see EtcdJoin.
	EtcdJoinPath = "/etc/drover/etcd-join.env"
	EtcdDataDir  = "/var/lib/etcd"

	AuditPolicyPath    = "/etc/kubernetes/audit-policy.yaml"
	AuthenticationPath = "/etc/kubernetes/authentication.yaml"
	AdmissionPath      = "/etc/kubernetes/admission.yaml"
	EncryptionPath     = "/etc/kubernetes/encryption-config.yaml" // secret
	AuditLogPath       = "/var/log/kubernetes/audit/audit.log"

	ControllerManagerKubeconfig = "/etc/kubernetes/controller-manager.conf"
	SchedulerKubeconfig         = "/etc/kubernetes/scheduler.conf"
	KubeProxyKubeconfig         = "/etc/kubernetes/kube-proxy.conf"
	KubeletKubeconfig           = "/etc/kubernetes/kubelet.conf"           // written by the kubelet
	KubeletBootstrapKubeconfig  = "/etc/kubernetes/bootstrap-kubelet.conf" // does not exist: the kubelet gets its credentials before it starts
	KubeletDir                  = "/var/lib/kubelet"
	KubeletConfigPath           = "/var/lib/kubelet/config.yaml"
	KubeletPKIDir               = "/var/lib/kubelet/pki"
	KubeProxyConfigPath         = "/var/lib/kube-proxy/config.yaml"

	ContainerdConfigPath = "/etc/containerd/config.toml"
	ContainerdCertsDir   = "/etc/containerd/certs.d"
	ContainerdSocket     = "/run/containerd/containerd.sock"
	CNIConfDir           = "/etc/cni/net.d"
	// Calico writes its plugins to CNIBinDir, and drover installs the others in CNIPluginsDir.
	// containerd uses both.
	CNIBinDir     = "/opt/cni/bin"
	CNIPluginsDir = "/opt/drover/cni-plugins/current"
	// EtcdBinDir has etcd, etcdctl and etcdutl in the version that is in use.
	EtcdBinDir = "/opt/drover/etcd/current"

	HAProxyConfigPath = "/etc/drover/haproxy.cfg"
	SysctlPath        = "/etc/sysctl.d/99-zz-drover.conf"
	ModulesPath       = "/etc/modules-load.d/drover.conf"
)

// Names of the units.
const (
	EtcdUnit              = "etcd.service"
	APIServerUnit         = "kube-apiserver.service"
	ControllerManagerUnit = "kube-controller-manager.service"
	SchedulerUnit         = "kube-scheduler.service"
	ContainerdUnit        = "containerd.service"
	KubeletUnit           = "kubelet.service"
	KubeProxyUnit         = "kube-proxy.service"
	HAProxyUnit           = "drover-haproxy.service"
)

// Ports.
const (
	APIServerPort    = 6443
	LoadBalancerPort = 16443 // of the local load balancer, on 127.0.0.1
	EtcdClientPort   = 2379
	EtcdPeerPort     = 2380
	EtcdMetricsPort  = 2381 // plain HTTP on 127.0.0.1, as with kubeadm

	// Defaults of Kubernetes.
	ControllerManagerPort = 10257
	SchedulerPort         = 10259
	KubeletHealthPort     = 10248
	ProxyMetricsPort      = 10249
	ProxyHealthPort       = 10256
)

// KubeletPort returns the port that config, a set of KubeletConfiguration fields, sets for the kubelet, or else the
// default.
func KubeletPort(config map[string]any) uint16 {
	if n, ok := config["port"].(int64); ok && n > 0 && n < 1<<16 {
		return uint16(n)
	}
	return 10250
}

// Groups that drover binds to roles; see RBAC.
const (
	GroupAdmins           = "drover:admins"
	GroupKubeletAPIAdmins = "drover:kubelet-api-admin"
)

// cert and key return the paths of the named certificate and private key on a host.
func cert(name string) string { return PKIDir + "/" + name + ".crt" }
func key(name string) string  { return PKIDir + "/" + name + ".key" }

// cipherSuites are the strong cipher suites of TLS 1.2 according to the CIS benchmark (1.2.29,
// 4.2.12). TLS 1.3 has its own.
var cipherSuites = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// suites is cipherSuites as the value of a command-line flag.
var suites = strings.Join(cipherSuites, ",")
