package inventory

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// reservedFlags lists, by block kind, the flags that extra_args must not set: paths of data and certificates,
// addresses and ports. With other values the cluster might run, but drover could not manage it. Each flag maps
// to advice on what to do instead, or to "" if there is no alternative.
var reservedFlags = map[string]map[string]string{
	etcdSpec.kind: {
		"data-dir": "mount the disk at /var/lib/etcd", "wal-dir": "mount the disk at /var/lib/etcd/member/wal", "config-file": "", "name": "",
		"listen-client-urls": "", "advertise-client-urls": "", "listen-peer-urls": "", "initial-advertise-peer-urls": "",
		"initial-cluster": "", "initial-cluster-state": "", "initial-cluster-token": "", "force-new-cluster": "", "discovery": "", "discovery-srv": "",
		"cert-file": "", "key-file": "", "trusted-ca-file": "", "client-cert-auth": "", "auto-tls": "",
		"peer-cert-file": "", "peer-key-file": "", "peer-trusted-ca-file": "", "peer-client-cert-auth": "", "peer-auto-tls": "",
	},
	"apiserver": {
		"service-cluster-ip-range": "write " + clusterSpec.mustAttr("service_cidr").sample() + " in the cluster block",
		"secure-port":              "leave it at 6443; the load balancer in api { endpoint } can listen on another port",
		"anonymous-auth":           "remove it: anonymous requests reach only the health endpoints, which load balancers ask",
		"bind-address":             "", "advertise-address": "",
		"etcd-servers": "", "etcd-prefix": "", "etcd-cafile": "", "etcd-certfile": "", "etcd-keyfile": "",
		"tls-cert-file": "add a certificate for other names with tls-sni-cert-key", "tls-private-key-file": "add a certificate for other names with tls-sni-cert-key",
		"client-ca-file": "", "encryption-provider-config": "", "service-account-key-file": "", "service-account-signing-key-file": "",
		"kubelet-certificate-authority": "", "kubelet-client-certificate": "", "kubelet-client-key": "",
		"proxy-client-cert-file": "", "proxy-client-key-file": "", "requestheader-client-ca-file": "",
	},
	"controller_manager": {
		"cluster-cidr": "write " + clusterSpec.mustAttr("pod_cidr").sample() + " in the cluster block",
		"kubeconfig":   "", "allocate-node-cidrs": "", "root-ca-file": "", "service-account-private-key-file": "",
		"cluster-signing-cert-file": "", "cluster-signing-key-file": "",
	},
	"scheduler": {"kubeconfig": ""},
	kubeletSpec.kind: {
		"root-dir": "mount the disk at /var/lib/kubelet", "config": "write the settings in config", "kubeconfig": "", "bootstrap-kubeconfig": "", "cert-dir": "",
		"hostname-override": "give the block the name that the node should have", "node-ip": "write the block's address", "register-node": "",
	},
	kubeProxySpec.kind: {"config": "write the settings in config", "hostname-override": "give the block the name that the node should have", "kubeconfig": ""},
}

// reserved reports whether flag is in reservedFlags, and if so records a problem. name is the attribute that sets
// the flag, such as extra_args.
func (b *values) reserved(name, flag string, at diag.Range) bool {
	fix, is := reservedFlags[b.spec.kind][flag]
	if b.spec.kind == apiServerSpec.kind && strings.HasPrefix(flag, "oidc-") {
		b.d.report(diag.Problem{
			Code: CodeModelled, At: &at, Summary: member(name, flag) + " cannot be set: the API server does not start with it beside drover's authentication-config",
			Fix: `write oidc "NAME" { issuer = …, client_id = … } instead: see ` + "`drover help signon`",
		})
		return true
	}
	if !is {
		return false
	}
	if fix == "" {
		fix = "remove it"
	}
	b.d.report(diag.Problem{
		Code: CodeRelied, At: &at,
		Summary: fmt.Sprintf("%s cannot be set: drover relies on its own value", member(name, flag)), Fix: fix,
	})
	return true
}
