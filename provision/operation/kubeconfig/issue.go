package kubeconfig

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/access"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Issue returns a new kubeconfig. It is secret: it contains a new key and a client certificate. Issue connects
// only to masters, and needs just one that holds the CA keys and, unless r.Emergency, an API that accepts writes.
// The server is the inventory's API endpoint if there is one, and otherwise the first master whose API
// server is ready. If no master answers, the error lists each attempt.
func Issue(ctx context.Context, c *inventory.Cluster, r Request, o fleet.Options) ([]byte, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	s, err := connectSigner(ctx, c, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	g := access.New(r.Name, r.Role)
	leaf := g.Leaf(r.For)
	if r.Emergency {
		leaf = pki.OperatorLeaf("drover:emergency:" + r.Name)
		leaf.Validity = r.For
	}
	ca, err := s.api.Bundle.OperatorAuthority()
	if err != nil {
		return nil, err
	}
	cert, key, err := ca.Issue(leaf, s.api.Now())
	if err != nil {
		return nil, err
	}
	if !r.Emergency {
		issued, err := pki.ParseCertificate(cert)
		if err != nil {
			return nil, err
		}
		g.Ends, g.CA = issued.NotAfter, ca.Describe().KeyID
		if err := s.grant(ctx, g, o.Warn); err != nil {
			return nil, err
		}
	}
	return pki.Kubeconfig{
		Cluster: c.Name, Server: s.server(ctx, c, o.Warn), User: r.Name,
		CA: s.api.Bundle.Trusted(pki.ClusterCA), Cert: cert, Key: key,
	}.File()
}

// SignOn returns a kubeconfig without a secret, whose user signs on at a provider through kubelogin. It writes nothing to
// the cluster, and needs no API.
func SignOn(ctx context.Context, c *inventory.Cluster, provider inventory.OIDC, o fleet.Options) ([]byte, error) {
	s, err := connectSigner(ctx, c, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	plugin := &clientcmdapi.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: clientcmdapi.IfAvailableExecInteractiveMode,
		Command: "kubectl", Args: []string{"oidc-login", "get-token", "--oidc-issuer-url=" + provider.Issuer, "--oidc-client-id=" + provider.ClientID},
		InstallHint: "This kubeconfig needs kubectl and its plugin kubelogin: kubectl krew install oidc-login",
	}
	for _, scope := range provider.Scopes {
		plugin.Args = append(plugin.Args, "--oidc-extra-scope="+scope)
	}
	if provider.CA != "" {
		plugin.Args = append(plugin.Args, "--certificate-authority-data="+base64.StdEncoding.EncodeToString([]byte(provider.CA)))
	}
	return clientcmd.Write(clientcmdapi.Config{
		Clusters:  map[string]*clientcmdapi.Cluster{c.Name: {Server: s.server(ctx, c, o.Warn), CertificateAuthorityData: s.api.Bundle.Trusted(pki.ClusterCA)}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{provider.Name: {Exec: plugin}},
	})
}

// server returns the URL of the inventory's API endpoint, or else that of the first master whose API server is ready.
func (s signer) server(ctx context.Context, c *inventory.Cluster, warn func(string)) string {
	if c.API.Endpoint != "" {
		return "https://" + c.API.Endpoint
	}
	ready := readyMaster(ctx, s.api, s.masters, s.unreachable, warn)
	return "https://" + netip.AddrPortFrom(ready.Address, uint16(c.API.Port)).String() //nolint:gosec // a validated port
}

// signer has the cluster's CAs, and reaches its API through the masters that answered.
type signer struct {
	fleet       *fleet.Fleet
	api         *cluster.Client
	masters     []inventory.Host
	unreachable map[string]error // by master
}

// connectSigner connects to the masters, and reads the CAs from one of them.
func connectSigner(ctx context.Context, c *inventory.Cluster, o fleet.Options) (_ signer, err error) {
	s := observed.ReadOnly(c, o)
	defer func() {
		if err != nil {
			s.Fleet.Close()
		}
	}()
	probes, unreachable := probeMasters(ctx, s)
	c = observed.RecoveryOf(c, probes).Without(c) // lost masters that are back have an API of their own
	holder, err := findCAHolder(ctx, c, probes, unreachable)
	if err != nil {
		return signer{}, err
	}
	master, err := s.Fleet.SecretsReader(ctx, holder)
	if err != nil {
		return signer{}, err
	}
	bundle, err := trust.Read(ctx, master)
	if err != nil {
		return signer{}, err
	}
	// No run touches the bindings of kubeconfigs, so they are written without the fleet's lock. A revocation must
	// not wait for an upgrade.
	s.Permit = nil
	api := s.Access(bundle, c.KubeMasters)
	api.Open()
	return signer{s.Fleet, api, c.KubeMasters, unreachable}, nil
}

func (s signer) close() {
	s.api.Close()
	s.fleet.Close()
}

// othersLimit is how long to wait for the remaining masters after one that holds the CA keys has answered.
// Healthy masters answer within this time, so each run picks the same server.
const othersLimit = 2 * time.Second

// probeMasters reads from each master, over SSH, which cluster it belongs to. It returns the answers and the errors
// of the unreachable masters.
func probeMasters(ctx context.Context, s observed.Source) (map[string]probe.Snapshot, map[string]error) {
	probing, enough := context.WithCancel(ctx)
	defer enough()
	var mu sync.Mutex
	seen := map[string]probe.Snapshot{}
	unreachable := s.Fleet.ConnectAll(probing, s.Cluster.KubeMasters, func(ctx context.Context, h fleet.Reader) error {
		snap, err := probe.Probe(ctx, h, identity.Scope())
		if err != nil {
			return err
		}
		if err := identity.Displaced(s.Cluster, snap); err != nil {
			return err
		}
		// This master alone shows that the cluster exists, so stop waiting for the others soon.
		if v, err := identity.Of(s.Cluster, map[string]probe.Snapshot{h.Name(): snap}); err == nil && v.Phase == identity.Existing {
			time.AfterFunc(wait.Stretch(ctx, othersLimit), enough)
		}
		mu.Lock()
		defer mu.Unlock()
		seen[h.Name()] = snap
		return nil
	})
	return seen, unreachable
}

// findCAHolder returns the name of a master that answered and holds the cluster's CA keys.
func findCAHolder(ctx context.Context, c *inventory.Cluster, seen map[string]probe.Snapshot, unreachable map[string]error) (holder string, err error) {
	var tried, silent []string
	for _, m := range c.KubeMasters {
		tried = append(tried, fmt.Sprintf("%s (%s)", m.Name, m.Address))
		if _, answered := seen[m.Name]; !answered {
			silent = append(silent, m.Name)
		}
	}
	if ctx.Err() != nil {
		return "", &observed.InterruptedError{Cause: context.Cause(ctx), Hosts: silent}
	}
	if len(seen) == 0 {
		return "", fleet.WithUnreachable(unreachable, fmt.Errorf("a master has to sign the certificate, and none could be reached; tried: %s", strings.Join(tried, ", ")))
	}
	if holder, err = identity.CAHolder(c, seen); err != nil {
		return "", fleet.WithUnreachable(unreachable, err)
	}
	return holder, nil
}

// readyMaster returns the first master whose API server is ready, or else warns and returns the first reachable one.
func readyMaster(ctx context.Context, api *cluster.Client, masters []inventory.Host, unreachable map[string]error, warn func(string)) inventory.Host {
	var reached []inventory.Host
	var why []error
	for _, m := range masters {
		if unreachable[m.Name] != nil {
			continue
		}
		err := api.Ready(ctx, m.Name)
		if err == nil {
			return m
		}
		reached, why = append(reached, m), append(why, err)
	}
	if warn != nil {
		warn(fmt.Sprintf("no API server is ready; the kubeconfig uses %s anyway: %v", reached[0].Name, errors.Join(why...)))
	}
	return reached[0]
}
