package fleettest

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// healthPorts returns the unit behind each health port.
func healthPorts() map[uint16]string {
	return map[uint16]string{
		manifests.EtcdMetricsPort: manifests.EtcdUnit, manifests.APIServerPort: manifests.APIServerUnit,
		manifests.ControllerManagerPort: manifests.ControllerManagerUnit, manifests.SchedulerPort: manifests.SchedulerUnit,
		manifests.KubeletHealthPort: manifests.KubeletUnit, manifests.ProxyHealthPort: manifests.KubeProxyUnit,
		manifests.LoadBalancerPort: manifests.HAProxyUnit, manifests.ControllerPort: manifests.ControllerUnit,
	}
}

// tunnelFrom handles the port forwarding of a host: its units reply on their health ports while they are active.
func (h *Host) tunnelFrom() func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		to, err := netip.ParseAddrPort(addr)
		if err != nil || !to.Addr().IsLoopback() || healthPorts()[to.Port()] == "" {
			return h.fleet.tunnel(ctx, addr)
		}
		unit, state := healthPorts()[to.Port()], h.Machine.State()
		if !state.Units[unit].Active {
			return nil, errors.New("connection refused")
		}
		near, far := net.Pipe()
		switch unit {
		case manifests.HAProxyUnit: // as without a server
			return near, far.Close()
		case manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit:
			text := func(name string) []byte { return []byte(state.Files[manifests.PKIDir+"/"+name].Content) }
			pair, err := tls.X509KeyPair(text("apiserver.crt"), text("apiserver.key"))
			if err != nil {
				return nil, err
			}
			far = tls.Server(far, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
		}
		go func() {
			defer far.Close()
			if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				_, _ = io.WriteString(far, "HTTP/1.0 200 OK\r\n\r\nok")
			}
		}()
		return near, nil
	}
}

// askContainerd simulates the script that asks containerd on its socket.
func askContainerd(s *hosttest.State, _ hosttest.Call) host.Result {
	if !s.Units[manifests.ContainerdUnit].Active {
		return host.Result{Exit: 124}
	}
	return host.Result{}
}
