package desired

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/connectivity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// forwardingAtOnce is how many nodes are tested in parallel. Each test takes an SSH session of a master, which also
// needs some for the fleet's lock.
const forwardingAtOnce = 4

// forwardingTest tests that a new node forwards requests for a Service to pods on other hosts. A master sends them
// through the node, as a BIG-IP does (see package forwarding). The Service is the cluster's DNS, so that nothing has
// to be created.
type forwardingTest struct {
	cluster *inventory.Cluster
	service netip.AddrPort
	turns   *semaphore.Weighted
}

func (b *builder) forwardingTest() forwardingTest {
	return forwardingTest{b.Cluster, netip.AddrPortFrom(b.Cluster.DNSAddress(), 53), semaphore.NewWeighted(forwardingAtOnce)}
}

// run waits until h forwards requests. If that cannot be tested, it notifies the operator and returns nil.
func (f forwardingTest) run(ctx context.Context, w resource.Env, h inventory.Host) error {
	if h.Labels[calico.NoServicesLabel] == "true" {
		return nil // the inventory keeps clients away from it
	}
	var untested string
	err := wait.For(ctx, wait.Condition{
		What: h.Name + " to forward requests to pods on other hosts", Limit: answerLimit, Advanced: w.Pulling(h.Name), Every: time.Second,
		Check: func(ctx context.Context) (err error) {
			untested, err = f.once(ctx, w, h)
			return err
		},
	}, w.Waiting)
	if err == nil && untested != "" {
		w.AddNote(fmt.Sprintf("not verified: that %s forwards requests to pods on other hosts, because %s", h.Name, untested))
	}
	return err
}

// once sends requests through h. It returns why they prove nothing, or an error if h does not forward them.
func (f forwardingTest) once(ctx context.Context, w resource.Env, h inventory.Host) (untested string, err error) {
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return "", err
	}
	got, err := f.ask(ctx, w, h)
	if err != nil || got.from == "" {
		return got.unable, err
	}
	// The endpoints are read afterwards, so that one that has just started on h is not overlooked.
	local, elsewhere, err := api.Endpoints(ctx, "kube-system", "kube-dns", h.Name)
	switch {
	case err != nil:
		return "", err
	case elsewhere == 0:
		return "no CoreDNS pod is ready on another host", nil
	// A pod on h answers even if h forwards nothing to other hosts. Without one there, any answer came from elsewhere.
	case got.accepted == got.sent, local == 0 && got.accepted > 0:
		return "", nil
	}
	failed := fmt.Sprintf("%d of %d requests from %s through it to the service kube-dns (%s) got no answer", got.sent-got.accepted, got.sent, got.from, f.service)
	if _, waived := f.cluster.Preflight.Waiver(interference.ForwardCheck, h.Name); waived {
		return fmt.Sprintf("%s, and %s is waived", failed, interference.ForwardCheck), nil
	}
	if by, err := blockingNetworkPolicy(ctx, api); err != nil || by != "" {
		return fmt.Sprintf("%s, and the policy %s may block them", failed, by), err
	}
	if fault := firewallFault(ctx, w, f.cluster, h); fault.Fix != "" {
		return "", diag.WithFix(fmt.Errorf("%s: %s", failed, fault.Summary), fault.Fix)
	}
	return "", fmt.Errorf("%s. Most likely a forward chain of its firewall drops them: look at `iptables -S FORWARD` and `nft list chains` on %s, "+
		"accept traffic from and to %s there, and run drover again. If only a firewall between the hosts blocks this test, waive %q for %[2]s",
		failed, h.Name, f.cluster.PodCIDR, interference.ForwardCheck)
}

// firewallFault looks at the firewall of a host that forwards nothing. It returns the zero value if it sees no cause.
func firewallFault(ctx context.Context, w resource.Env, c *inventory.Cluster, h inventory.Host) (none interference.Fault) {
	shell, err := w.Host(h.Name)
	if err != nil {
		return none
	}
	snap, _ := probe.Probe(ctx, shell, probe.Scope{Units: []string{manifests.KubeProxyUnit}, PodNetwork: c.PodCIDR}) // empty if it fails
	found := snap.Running.Foreign
	if faults := found.ForwardFaults(c, h.Role); len(faults) > 0 {
		return faults[0]
	}
	if found.Manager == "" {
		return none
	}
	return interference.Fault{Summary: string(found.Manager) + " runs there, and may not forward pods' traffic", Fix: "unless that is done, " + found.Manager.AllowPods(c)}
}

// gatewayConnections is how many connections in a row must pass a gateway. kube-proxy picks a pod at random for each, so
// one of two pods is overlooked once in 65,536 rounds.
const gatewayConnections = 16

// throughGateway waits until h, if it is behind a gateway, reaches the Service's pods. That its test pod answers shows
// only the gateway's route to h, and a master on the other side cannot send requests through h.
func (f forwardingTest) throughGateway(ctx context.Context, w resource.Env, h inventory.Host) error {
	shell, err := w.Host(h.Name)
	if err != nil {
		return err
	}
	if gateway, err := diagnostics.FindGateway(ctx, shell, f.cluster, h); gateway == nil {
		return err
	}
	dialer, able := shell.(connectivity.Host)
	if !able {
		return fmt.Errorf("the connection to %s opens no tunnels", h.Name)
	}
	return wait.For(ctx, wait.Condition{
		What: h.Name + " to reach the pods of the service kube-dns", Limit: answerLimit, Advanced: w.Pulling(h.Name), Every: time.Second,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
			if by, err := blockingNetworkPolicy(ctx, api); by != "" || err != nil {
				return err // waitForAnswer has told of the policy
			}
			for range gatewayConnections { // without a ready pod, kube-proxy refuses them, which is an answer
				err := connectivity.Answers(ctx, dialer.DialContext, f.service)
				if tunnel := (*host.TunnelError)(nil); errors.As(err, &tunnel) && tunnel.Forbidden {
					w.AddNote(fmt.Sprintf("not verified: that %s reaches pods through its gateway, because its sshd forwards no connections", h.Name))
					return nil
				}
				if err != nil {
					return err
				}
			}
			return nil
		}),
	}, w.Waiting)
}

// forwarded is what came of the requests through a node.
type forwarded struct {
	from           string // the master that sent them; "" if none could
	unable         string // why none could
	accepted, sent int
}

// ask has the first master that is able to send the requests through h. An error means that a master that may be able
// could not be asked.
func (f forwardingTest) ask(ctx context.Context, w resource.Env, h inventory.Host) (forwarded, error) {
	if err := f.turns.Acquire(ctx, 1); err != nil {
		return forwarded{}, err
	}
	defer f.turns.Release(1)
	var errs []error
	var reasons []string
	for _, m := range w.Cluster.Masters {
		var out host.Result
		shell, err := w.Host(m.Name)
		if err == nil {
			out, err = shell.Probe(ctx, host.Cmd{Argv: []string{manifests.ControllerProgram, "ask-through", h.Address.String(), f.service.String()}})
		}
		got := forwarded{from: m.Name}
		switch _, unread := fmt.Sscanf(string(out.Stdout), "%d of %d", &got.accepted, &got.sent); {
		case err != nil:
			errs = append(errs, err)
		case out.Exit == 0 && unread == nil && got.sent > 0:
			return got, nil
		case out.Exit == exitUsage || out.Exit == exitNotFound:
			reasons = append(reasons, m.Name+" has no controller or an older one, which `drover apply` mends")
		default:
			said, _, _ := strings.Cut(strings.TrimSpace(string(out.Stderr)), "\n")
			reasons = append(reasons, fmt.Sprintf("%s says %q", m.Name, strings.TrimPrefix(said, "drover: ")))
		}
	}
	return forwarded{unable: "no master can send them: " + listing.Short(reasons, 2)}, errors.Join(errs...)
}

// The exit codes of a drover that does not know a command, and of a shell that does not find a program.
const (
	exitUsage    = 64
	exitNotFound = 127
)
