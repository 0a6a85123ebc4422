package calico

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// endpoint is the address at which Calico's pods on the host network reach the Kubernetes API.
//
// These pods must not use the "kubernetes" Service, which works only after kube-proxy has read it from the API.
// kube-proxy, the CNI plugin and the readiness of nodes would then wait for each other, again after every
// reboot. So drover sets KUBERNETES_SERVICE_HOST and _PORT, which client-go and install-cni read, to the address
// that the kubelet uses: the inventory's API endpoint, or the host's own load balancer.
//
// The variables are set on the containers, not through the manifest's ConfigMap kubernetes-services-endpoint.
// That ConfigMap is optional: a pod that starts before it exists silently uses the Service. It is also read only
// when a pod starts, so a new endpoint would not reach running pods. A changed variable in the DaemonSet causes
// a rollout, and takes precedence over both the ConfigMap and the Service.
//
// calico-kube-controllers does use the Service: it has its own network namespace, from which the host's load
// balancer cannot be reached.
type endpoint struct {
	host, port string
}

// parseEndpoint parses host:port.
func parseEndpoint(s string) (endpoint, error) {
	i := strings.LastIndexByte(s, ':')
	if i < 0 {
		return endpoint{}, fmt.Errorf("API endpoint %q has no port", s)
	}
	e := endpoint{strings.Trim(s[:i], "[]"), s[i+1:]}
	if n, err := strconv.ParseUint(e.port, 10, 16); err != nil || n == 0 {
		return endpoint{}, fmt.Errorf("API endpoint %q has no port", s)
	}
	if e.host == "" || strings.ContainsAny(e.host, "/ []") {
		return endpoint{}, fmt.Errorf("API endpoint %q has no host", s)
	}
	return e, nil
}

// env returns the environment variables that point a container at the endpoint.
func (e endpoint) env() []variable {
	return []variable{
		{name: "KUBERNETES_SERVICE_HOST", value: e.host},
		{name: "KUBERNETES_SERVICE_PORT", value: e.port},
	}
}

// installEnv returns the variables for install-cni, which writes the CNI plugin's kubeconfig with
// the URL https://[HOST]:PORT (cni-plugin/pkg/install/install.go, writeKubeconfig). Since Go 1.24.8
// and 1.25.2, an IPv4 address in brackets is invalid, so that plugins built with them create no
// pods until calico-node has rewritten the file. The IPv6 form of the same address works with every
// Go version: it is dialed as IPv4, and matches the IPv4 address in the certificate.
func (e endpoint) installEnv() []variable {
	if a, err := netip.ParseAddr(e.host); err == nil && a.Is4() {
		e.host = "::ffff:" + e.host
	}
	return e.env()
}
