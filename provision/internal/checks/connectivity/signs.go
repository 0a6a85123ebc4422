package connectivity

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
)

// Sign is evidence that a machine may still run. The zero value is none.
type Sign struct {
	Text string
	// Sure means that a program accepted a connection. A refused connection may also come from a firewall.
	Sure bool
}

// Or returns the stronger of two signs.
func (s Sign) Or(o Sign) Sign {
	if s.Text == "" || o.Sure && !s.Sure {
		return o
	}
	return s
}

// MasterPorts returns the ports on which a master listens. ssh is the inventory's, or 0.
func MasterPorts(ssh int) []uint16 {
	ports := []uint16{manifests.EtcdClientPort, manifests.EtcdPeerPort, manifests.APIServerPort, manifests.KubeletPort(nil), bgp.Port, 22}
	if ssh != 0 && ssh != 22 {
		ports = append(ports, uint16(ssh)) //nolint:gosec // a validated port
	}
	return ports
}

// SignOfLife connects from the named host to ports of an address, all at once, and returns the strongest sign. An
// error means that not all ports could be tried.
func SignOfLife(ctx context.Context, name string, from Host, at netip.Addr, ports []uint16) (sign Sign, err error) {
	outcomes, errs := make([]preflight.Outcome, len(ports)), make([]error, len(ports))
	var all sync.WaitGroup
	for i, port := range ports {
		all.Go(func() { outcomes[i], errs[i] = Ask(ctx, from, netip.AddrPortFrom(at, port)) })
	}
	all.Wait()
	for i, port := range ports {
		switch outcome := outcomes[i]; {
		case errs[i] != nil:
			err = errs[i]
		case outcome == preflight.Connected:
			sign = sign.Or(Sign{fmt.Sprintf("%s connects to %s", name, netip.AddrPortFrom(at, port)), true})
		case outcome != preflight.TimedOut && outcome != preflight.NoRoute:
			sign = sign.Or(Sign{Text: fmt.Sprintf("%s gets %q from %s", name, outcome, netip.AddrPortFrom(at, port))})
		}
	}
	return sign, err
}
