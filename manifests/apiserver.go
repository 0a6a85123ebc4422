package manifests

import (
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// APIServer holds the settings from which the systemd unit and configuration files of a master's kube-apiserver are
// rendered.
type APIServer struct {
	Service
	Address     netip.Addr   // address of the master, published to the other API servers
	ServiceCIDR netip.Prefix // range of the Services' cluster IPs
	Domain      string       // domain of services; empty means cluster.local
	// EtcdServers are URLs such as https://10.90.0.11:2379. As with kubeadm, only the master's own etcd member
	// is listed, so that adding a master does not reconfigure the others. If that member is down, the load
	// balancers end this API server's sessions, and drover's controller its other connections.
	EtcdServers []string
	// ShutdownDelay is how long a stopping API server continues to serve while /readyz already fails. It must
	// be longer than the load balancers need to notice. 0 means 10 s, which is enough for drover's own load
	// balancer. A BIG-IP's usual health monitor (interval 5 s, timeout 16 s) needs 20 s.
	ShutdownDelay time.Duration
	Issuers       []Issuer
}

// Files returns the unit, the audit policy, the rules for anonymous access and sign-on, and the admission
// configuration.
func (a APIServer) Files() ([]File, error) {
	return collect(
		a.unit,
		func() (File, error) { return fixed("audit-policy.yaml", AuditPolicyPath, Restart) },
		a.authentication,
		func() (File, error) { return fixed("admission.yaml", AdmissionPath, Restart) },
	)
}

// unit renders the systemd unit. "CIS" numbers refer to the CIS Kubernetes Benchmark.
func (a APIServer) unit() (File, error) {
	delay := a.ShutdownDelay
	if delay == 0 {
		delay = 10 * time.Second
	}
	return renderUnit(APIServerUnit, a.Service, args{
		"advertise-address": a.Address.String(),
		"secure-port":       strconv.Itoa(APIServerPort),
		"allow-privileged":  "true",

		"etcd-servers":  strings.Join(a.EtcdServers, ","),
		"etcd-cafile":   cert("etcd/ca"),
		"etcd-certfile": cert("apiserver-etcd-client"),
		"etcd-keyfile":  key("apiserver-etcd-client"),

		"tls-cert-file":        cert("apiserver"),
		"tls-private-key-file": key("apiserver"),
		"tls-min-version":      "VersionTLS12",
		"tls-cipher-suites":    suites,
		"client-ca-file":       cert("ca"),

		"authorization-mode":          "Node,RBAC",
		"authentication-config":       AuthenticationPath, // replaces --anonymous-auth
		"enable-bootstrap-token-auth": "true",
		// In addition to the default plugins: NodeRestriction as with kubeadm and for CIS 1.2.14,
		// DenyServiceExternalIPs for CIS 1.2.3 (CVE-2020-8554).
		"enable-admission-plugins":      "DenyServiceExternalIPs,NodeRestriction",
		"admission-control-config-file": AdmissionPath,
		"encryption-provider-config":    EncryptionPath,

		// CIS 1.2.16 to 1.2.19.
		"audit-policy-file":   AuditPolicyPath,
		"audit-log-path":      AuditLogPath,
		"audit-log-maxage":    "30",
		"audit-log-maxbackup": "10",
		"audit-log-maxsize":   "100",
		"profiling":           "false", // CIS 1.2.15

		"kubelet-certificate-authority":   cert("ca"), // CIS 1.2.5; not possible with kubeadm, whose kubelets have self-signed certificates
		"kubelet-client-certificate":      cert("apiserver-kubelet-client"),
		"kubelet-client-key":              key("apiserver-kubelet-client"),
		"kubelet-preferred-address-types": "InternalIP,ExternalIP,Hostname",

		"proxy-client-cert-file":             cert("front-proxy-client"),
		"proxy-client-key-file":              key("front-proxy-client"),
		"requestheader-allowed-names":        "front-proxy-client",
		"requestheader-client-ca-file":       cert("front-proxy-ca"),
		"requestheader-extra-headers-prefix": "X-Remote-Extra-",
		"requestheader-group-headers":        "X-Remote-Group",
		"requestheader-username-headers":     "X-Remote-User",

		"service-account-issuer":           "https://kubernetes.default.svc." + domain(a.Domain),
		"service-account-key-file":         PKIDir + "/sa.pub",
		"service-account-signing-key-file": key("sa"),
		"service-cluster-ip-range":         a.ServiceCIDR.String(),

		// Clients do not notice a restart: the API server serves until the load balancers have seen
		// /readyz fail, and then asks new clients to retry.
		"shutdown-delay-duration":   delay.String(),
		"shutdown-send-retry-after": "true",
	}, int(delay/time.Second)+75) // stop timeout in seconds: after the delay, running requests may take a minute
}

// domain returns the cluster's DNS domain d, or the default if d is empty.
func domain(d string) string {
	if d == "" {
		return "cluster.local"
	}
	return d
}
