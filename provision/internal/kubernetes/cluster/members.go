package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Etcd returns an etcd client that tunnels through the SSH connections to the masters. The caller must close it.
func (a *Client) Etcd() (*etcd.Client, error) {
	if !a.Exists() {
		return nil, ErrNoCluster
	}
	if len(a.Masters) == 0 {
		return nil, errors.New("no master is connected")
	}
	cert, key, err := a.Bundle.Access(pki.EtcdCA, a.Now())
	if err != nil {
		return nil, fmt.Errorf("create drover's client certificate for etcd: %w", err)
	}
	var endpoints []string
	for _, m := range a.Masters {
		endpoints = append(endpoints, "https://"+netip.AddrPortFrom(m.Address, etcdPort).String())
	}
	return etcd.Connect(etcd.Config{
		Endpoints: endpoints, CA: a.Bundle.Trusted(pki.EtcdCA), Cert: cert, Key: key, Dial: a.Masters.dialMember, Timeout: readyLimit,
		Permit: a.root().Permit, Factor: a.root().Factor,
	})
}

// ErrOutOfService means that etcd or the Kubernetes API was already down when it was checked, so that stopping one
// of its replicas loses nothing. A single check can be wrong, because a busy host may not answer in time.
var ErrOutOfService = errors.New("it is out of service")

// CanStopEtcd returns nil if etcd keeps its quorum while the member on a master is stopped. If there
// is no quorum now, the error wraps ErrOutOfService.
func (a *Client) CanStopEtcd(ctx context.Context, master string) error {
	client, err := a.Etcd()
	if err != nil {
		return err
	}
	defer client.Close()
	s, err := client.Status(ctx)
	if err == nil {
		if err = s.CanStop(master); err == nil {
			return s.Distrusting(a.Masters.leftOut).CanStop(master)
		}
		if !errors.Is(err, etcd.ErrNoQuorum) {
			return err
		}
	}
	// If an SSH connection was lost, the member behind it may still be healthy, so the quorum is unknown.
	unseen := []error{err}
	for _, m := range s.Members {
		unseen = append(unseen, m.Err)
	}
	if i := slices.IndexFunc(unseen, host.Lost); i >= 0 {
		return fmt.Errorf("cannot tell whether it is needed: %w", unseen[i])
	}
	// No member answers, for example because the certificates have expired, or too few do.
	return fmt.Errorf("%w: %w", ErrOutOfService, err)
}

// leftOut returns an error for a master that the run leaves out.
func (ms Masters) leftOut(name string) error {
	if m, _ := ms.named(name); m.LeftOut {
		return errors.New("the master is left out, so its etcd is not counted on")
	}
	return nil
}

// dialMember connects to a member through its own master. If that master is not connected, it uses
// another one: the member can be healthy even if SSH to its host fails.
func (ms Masters) dialMember(ctx context.Context, network, addr string) (net.Conn, error) {
	by := ms[0]
	if to, err := netip.ParseAddrPort(addr); err == nil {
		for _, m := range ms {
			if m.Address == to.Addr() {
				by = m
			}
		}
	}
	return by.Dial(ctx, network, addr)
}
