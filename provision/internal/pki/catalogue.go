package pki

import (
	"cmp"
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/droverctl/drover/manifests"
)

// This file lists the CAs, certificates and keys of a cluster, with their subjects and their paths on the hosts.

// Dir is the directory of certificates and keys on a host, the same as with kubeadm.
const Dir = manifests.PKIDir

// File is the place of a certificate or key on a host.
type File struct {
	Path  string
	Mode  fs.FileMode
	Owner string // user:group
}

// The CIS Kubernetes Benchmark (1.1.20 and 1.1.21) requires mode 0600 for keys and at most 0644 for certificates.
func certFile(name string) File { return File{path.Join(Dir, name+".crt"), 0o644, "root:root"} }
func keyFile(name string) File  { return File{path.Join(Dir, name+".key"), 0o600, "root:root"} }

// CAName is the name of one of the cluster's CAs.
type CAName string

// The CAs are separate, so that a certificate is only valid for one purpose: with a single CA, each
// kubelet would be a client of etcd, and each client could act as the front proxy.
const (
	ClusterCA    CAName = "ca"
	EtcdCA       CAName = "etcd/ca"
	FrontProxyCA CAName = "front-proxy-ca"
)

// CA is a CA with its files on masters. Other hosts only have the certificate of ClusterCA.
type CA struct {
	Name       CAName
	CommonName string // the same as with kubeadm
	Cert, Key  File
}

// CAs returns the cluster's CAs.
func CAs() []CA {
	return []CA{
		{ClusterCA, "kubernetes", certFile(string(ClusterCA)), keyFile(string(ClusterCA))},
		{EtcdCA, "etcd-ca", certFile(string(EtcdCA)), keyFile(string(EtcdCA))},
		{FrontProxyCA, "front-proxy-ca", certFile(string(FrontProxyCA)), keyFile(string(FrontProxyCA))},
	}
}

// CANamed returns the CA with this name, which must be one of the constants.
func CANamed(n CAName) CA {
	all := CAs()
	return all[slices.IndexFunc(all, func(ca CA) bool { return ca.Name == n })]
}

// ServiceAccountKey returns the private key that signs service account tokens. It is the same on
// all masters.
func ServiceAccountKey() File { return keyFile("sa") }

// ServiceAccountPub returns the public key that verifies these tokens.
func ServiceAccountPub() File { return File{path.Join(Dir, "sa.pub"), 0o644, "root:root"} }

// EncryptionFile returns the API server's encryption configuration. It is secret, and the same on
// all masters.
func EncryptionFile() File {
	return File{manifests.EncryptionPath, 0o600, "root:root"}
}

// groupMasters bypasses all authorization, and cannot be revoked before the certificate expires (CIS 5.1.7).
// Certificates on disk therefore use other groups, which get their rights from RBAC bindings.
const groupMasters = "system:masters"

// Certificate is a leaf certificate on a host.
type Certificate struct {
	Name string // also the file name: "apiserver-etcd-client"
	CA   CAName
	Leaf Leaf
	Cert File
	Key  File
}

// Cluster holds the cluster-wide settings that go into certificates.
type Cluster struct {
	ServiceIP netip.Addr    // the first address of the service CIDR, used by the Service "kubernetes"
	Domain    string        // domain of services; empty means cluster.local
	Endpoint  string        // host name or address of the API endpoint; empty if there is none
	Validity  time.Duration // of the masters' certificates; 0 means LeafValidity
}

// Host holds the name and address that go into a host's certificates.
type Host struct {
	Name    string
	Address netip.Addr
}

// MasterCertificates returns the certificates of a master.
func MasterCertificates(c Cluster, h Host) []Certificate {
	all := []Certificate{
		// etcd's peers and its gateway also use these server certificates as clients.
		leaf("etcd/server", EtcdCA, etcdLeaf(h)),
		leaf("etcd/peer", EtcdCA, etcdLeaf(h)),
		leaf("etcd/healthcheck-client", EtcdCA, client("kube-etcd-healthcheck-client")),
		leaf("apiserver-etcd-client", EtcdCA, client("kube-apiserver-etcd-client")),
		leaf("apiserver", ClusterCA, apiServerLeaf(c, h)),
		leaf("apiserver-kubelet-client", ClusterCA, client("kube-apiserver-kubelet-client", manifests.GroupKubeletAPIAdmins)),
		leaf("front-proxy-client", FrontProxyCA, client("front-proxy-client")),
		leaf("controller-manager", ClusterCA, client("system:kube-controller-manager")),
		leaf("scheduler", ClusterCA, client("system:kube-scheduler")),
		leaf(manifests.ControllerName, ClusterCA, client(manifests.ControllerUser)),
	}
	for i := range all {
		all[i].Leaf.Validity = cmp.Or(c.Validity, LeafValidity)
	}
	return all
}

const (
	nodeUser  = "system:node:" // followed by the name of the node
	nodeGroup = "system:nodes"
)

// KubeletClientLeaf returns the client certificate with which a kubelet and kube-proxy authenticate to API
// servers. The kubelet renews it.
func KubeletClientLeaf(h Host) Leaf { return client(nodeUser+h.Name, nodeGroup) }

// KubeletServerLeaf returns the serving certificate of a kubelet. It has all names that the kubelet would request,
// because the kubelet would otherwise request a new certificate at once.
func KubeletServerLeaf(h Host) Leaf {
	return Leaf{
		CommonName: nodeUser + h.Name, Organizations: []string{nodeGroup},
		DNSNames: []string{h.Name}, IPs: []netip.Addr{h.Address},
		Usages: []Usage{Server}, Validity: LeafValidity,
	}
}

// AdminLeaf returns drover's own client certificate for the API. It only exists in memory for one
// run. Its group is system:masters, because it must work without RBAC objects, or with wrong ones.
func AdminLeaf() Leaf {
	l := client("drover", groupMasters)
	l.Validity = APIValidity
	return l
}

// EtcdAdminLeaf returns drover's own client certificate for etcd. It only exists in memory for one
// run.
func EtcdAdminLeaf() Leaf {
	l := client("drover")
	l.Validity = APIValidity
	return l
}

// OperatorLeaf returns the client certificate of a kubeconfig for emergencies. Its group is bound to
// cluster-admin, so it cannot be revoked.
func OperatorLeaf(name string) Leaf { return client(name, manifests.GroupAdmins) }

func leaf(name string, ca CAName, l Leaf) Certificate {
	return Certificate{name, ca, l, certFile(name), keyFile(name)}
}

func client(name string, groups ...string) Leaf {
	return Leaf{CommonName: name, Organizations: groups, Usages: []Usage{Client}, Validity: LeafValidity}
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

func etcdLeaf(h Host) Leaf {
	return Leaf{
		CommonName: h.Name,
		DNSNames:   []string{h.Name, "localhost"},
		IPs:        []netip.Addr{h.Address, loopback},
		Usages:     []Usage{Server, Client},
		Validity:   LeafValidity,
	}
}

func apiServerLeaf(c Cluster, h Host) Leaf {
	domain := c.Domain
	if domain == "" {
		domain = "cluster.local"
	}
	l := Leaf{
		CommonName: "kube-apiserver",
		DNSNames: []string{
			h.Name, "localhost",
			"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc." + domain,
		},
		IPs:      []netip.Addr{h.Address, loopback, c.ServiceIP},
		Usages:   []Usage{Server},
		Validity: LeafValidity,
	}
	if ip, err := netip.ParseAddr(c.Endpoint); err == nil {
		if !slices.Contains(l.IPs, ip) {
			l.IPs = append(l.IPs, ip)
		}
	} else if c.Endpoint != "" && !slices.Contains(l.DNSNames, c.Endpoint) {
		l.DNSNames = append(l.DNSNames, c.Endpoint)
	}
	return l
}
