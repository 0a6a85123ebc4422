package certs

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/pki"
)

// authorities returns the CAs whose certificates a host has.
func authorities(h inventory.Host) []pki.CA {
	return slices.DeleteFunc(pki.CAs(), func(ca pki.CA) bool { return h.Role != inventory.RoleMaster && ca.Name != pki.ClusterCA })
}

// leaves returns the certificates that drover makes for a master; a node has only its kubelet's. They
// lack the cluster's names and addresses.
func leaves(h inventory.Host) []pki.Certificate {
	if h.Role == inventory.RoleMaster {
		return pki.MasterCertificates(pki.Cluster{}, pki.Host{Name: h.Name})
	}
	return nil
}

// kubeletCertificate is a certificate that a kubelet renews.
type kubeletCertificate struct {
	name, path string
	setting    string // the field of the KubeletConfiguration that turns the renewal on
	flag       string // the flag that overrides it
	approved   bool   // drover's controller has to approve the request
}

func kubelets() []kubeletCertificate {
	return []kubeletCertificate{
		{"kubelet-client", pki.KubeletClientPath, "rotateCertificates", "rotate-certificates", false},
		{"kubelet-server", pki.KubeletServerPath, "serverTLSBootstrap", "rotate-server-certificates", true},
	}
}

// rotates reports whether the inventory leaves the renewal of the certificate on.
func (k kubeletCertificate) rotates(h inventory.Host) bool {
	if values := h.Kubelet.ExtraArgs[k.flag]; len(values) > 0 {
		return values[len(values)-1] != "false"
	}
	return h.Kubelet.Config[k.setting] != false
}

// usedBy returns which programs use the certificate with a name, and for what.
func usedBy(name string) string {
	return map[string]string{
		string(pki.ClusterCA):      "all, to trust each other",
		string(pki.EtcdCA):         "etcd and its clients",
		string(pki.FrontProxyCA):   "extension API servers",
		"etcd/server":              "etcd, to serve",
		"etcd/peer":                "etcd, between members",
		"etcd/healthcheck-client":  "etcdctl, for snapshots",
		"apiserver-etcd-client":    "API server, to etcd",
		"apiserver":                "API server, to serve",
		"apiserver-kubelet-client": "API server, to kubelets",
		"front-proxy-client":       "API server, to extensions",
		"controller-manager":       "kube-controller-manager",
		"scheduler":                "kube-scheduler",
		manifests.ControllerName:   "drover's controller",
		"kubelet-client":           "kubelet and kube-proxy",
		"kubelet-server":           "kubelet, to serve",
	}[name]
}
