package health

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
)

// Units returns the units that can be asked, each after those that it needs.
func Units() []string {
	return []string{
		manifests.EtcdUnit, manifests.APIServerUnit, manifests.HAProxyUnit, manifests.ContainerdUnit, manifests.KubeletUnit,
		manifests.KubeProxyUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit,
	}
}

const loopback = "127.0.0.1"

// page returns the URL at which a unit tells its health, as seen from its host. It is "" if the inventory switches
// the port off.
func page(c *inventory.Cluster, h inventory.Host, unit string) string {
	secure := func(args inventory.Args, port int) string {
		return url("https", flag(args, "bind-address", loopback), flag(args, "secure-port", port), "/healthz")
	}
	switch unit {
	case manifests.EtcdUnit:
		urls := flag(c.Etcd.ExtraArgs, "listen-metrics-urls", url("http", loopback, manifests.EtcdMetricsPort, ""))
		for one := range strings.SplitSeq(urls, ",") {
			if at, plain := strings.CutPrefix(one, "http://"); plain { // with TLS it wants a client certificate
				address, port, _ := net.SplitHostPort(at)
				return url("http", address, port, "/livez") // needs no quorum
			}
		}
	case manifests.APIServerUnit:
		return url("https", loopback, manifests.APIServerPort, "/readyz")
	case manifests.HAProxyUnit: // its own socket is open to root only, and no program of a host can speak to it
		return url("https", loopback, manifests.LoadBalancerPort, "/livez?exclude=etcd")
	case manifests.KubeletUnit:
		k := h.Kubelet
		return url("http", flag(k.ExtraArgs, "healthz-bind-address", cmp.Or[any](k.Config["healthzBindAddress"], loopback)),
			flag(k.ExtraArgs, "healthz-port", cmp.Or[any](k.Config["healthzPort"], manifests.KubeletHealthPort)), "/healthz")
	case manifests.KubeProxyUnit: // its /healthz also fails while the Node is being deleted
		at, _ := c.KubeProxyOf(h).Config["healthzBindAddress"].(string)
		if address, port, err := net.SplitHostPort(at); err == nil {
			return url("http", address, port, "/livez")
		}
		return url("http", at, manifests.ProxyHealthPort, "/livez")
	case manifests.ControllerManagerUnit:
		return secure(c.ControllerManager.ExtraArgs, manifests.ControllerManagerPort)
	case manifests.SchedulerUnit:
		return secure(c.Scheduler.ExtraArgs, manifests.SchedulerPort)
	case manifests.ControllerUnit:
		return url("http", loopback, manifests.ControllerPort, "/healthz")
	}
	return ""
}

// flag returns the value of a flag, or otherwise if it is not set.
func flag(args inventory.Args, name string, otherwise any) string {
	if values := args[name]; len(values) > 0 {
		return values[len(values)-1]
	}
	return fmt.Sprint(otherwise)
}

// url returns the URL of a server that listens on an address, or "" if its port is 0.
func url(scheme, address string, port any, path string) string {
	if address == "" || net.ParseIP(address).IsUnspecified() {
		address = loopback
	}
	if fmt.Sprint(port) == "0" {
		return ""
	}
	return scheme + "://" + net.JoinHostPort(address, fmt.Sprint(port)) + path
}
