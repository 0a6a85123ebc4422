package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/wait"
)

// etcdPort is etcd's client port.
const etcdPort = 2379

// EtcdHealthy returns nil if etcd is healthy on all masters to which drover has an SSH connection, except those
// named in the parameter but or left out. A member is only healthy as part of a quorum with a leader.
func (a *Client) EtcdHealthy(ctx context.Context, but ...string) error {
	if !a.Exists() {
		return ErrNoCluster
	}
	asked := slices.DeleteFunc(slices.Clone(a.Masters), func(m Master) bool { return slices.Contains(but, m.Name) })
	if repaired := slices.DeleteFunc(slices.Clone(asked), func(m Master) bool { return m.LeftOut }); len(repaired) > 0 {
		asked = repaired
	}
	if len(asked) == 0 {
		return errors.New("cannot check etcd: no suitable master is connected")
	}
	errs := make([]error, len(asked))
	var wg sync.WaitGroup
	for i, m := range asked {
		wg.Go(func() { errs[i] = m.etcdHealth(ctx, a.Bundle, a.Now()) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// EtcdHealthyOn returns nil if etcd is healthy on one master.
func (a *Client) EtcdHealthyOn(ctx context.Context, master string) error {
	m, err := a.Masters.named(master)
	if err != nil {
		return err
	}
	return m.etcdHealth(ctx, a.Bundle, a.Now())
}

// etcdHealth queries the /health endpoint of the master's etcd member, through the SSH connection. keys provides
// the CA and drover's client certificate. A member that has run out of space still answers reads, so it counts as
// healthy: writes fail with their own error.
func (m Master) etcdHealth(ctx context.Context, keys *trust.Bundle, now time.Time) error {
	return m.askEtcdHealth(ctx, keys, now, "exclude=NOSPACE")
}

// EtcdFull reports whether the master's etcd member says that the alarm NOSPACE is raised, by whichever member. It
// needs no quorum. It is false if the member does not answer.
func (m Master) EtcdFull(ctx context.Context, keys *trust.Bundle, now time.Time) bool {
	err := m.askEtcdHealth(ctx, keys, now, "serializable=true")
	return err != nil && strings.HasSuffix(err.Error(), "ALARM NOSPACE")
}

// askEtcdHealth requests /health with a query, and returns the reason if the member is not healthy.
func (m Master) askEtcdHealth(ctx context.Context, keys *trust.Bundle, now time.Time, query string) error {
	ctx, cancel := wait.WithTimeout(ctx, readyLimit)
	defer cancel()
	cert, key, err := keys.Access(pki.EtcdCA, now)
	if err != nil {
		return fmt.Errorf("create drover's client certificate for etcd: %w", err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return fmt.Errorf("create drover's client certificate for etcd: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(keys.Trusted(pki.EtcdCA))
	transport := &http.Transport{
		DialContext:     m.Dial,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{pair}},
	}
	defer transport.CloseIdleConnections()
	url := "https://" + netip.AddrPortFrom(m.Address, etcdPort).String() + "/health?" + query
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("etcd on %s: %w", m.Name, err)
	}
	defer resp.Body.Close()
	var health struct{ Health, Reason string }
	if err := json.NewDecoder(resp.Body).Decode(&health); err != nil {
		return fmt.Errorf("etcd on %s: %s: %w", m.Name, resp.Status, err)
	}
	if health.Health != "true" {
		return fmt.Errorf("etcd on %s is not healthy: %s", m.Name, health.Reason)
	}
	return nil
}
