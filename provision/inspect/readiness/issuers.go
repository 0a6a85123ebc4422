package readiness

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// This file asks the sign-on providers from the masters. An API server starts and is ready without them, and only its log
// tells that no user can sign on.

// issuerLimit is how long a provider may take to answer.
const issuerLimit = 15 * time.Second

// issuers asks the providers from the masters whose settings for them a plan writes. That stops only a run that brings new
// settings: a provider may be away in any form, as when it has run in the cluster that is being recovered.
func (k *planChecker) issuers(ctx context.Context, p plan.Plan) []preflight.Failure {
	if len(k.Cluster.OIDC) == 0 {
		return nil
	}
	written, recovers := map[string]bool{}, k.Selection.GivenKeys != nil
	stops := k.State.Phase != identity.Existing
	for _, c := range p.Pending() {
		if name := c.ID.Host(); c.ID == resource.FileID(name, manifests.AuthenticationPath) {
			written[name], stops = true, stops || c.Before != nil
		}
	}
	failures := k.hosts.askIssuers(ctx, func(master string) bool { return written[master] })
	for i := range failures {
		if recovers || !stops {
			failures[i].Severity = diag.Warning
		}
	}
	return failures
}

// askIssuers asks each provider from each connected master that is selected.
func (s surveyor) askIssuers(ctx context.Context, selected func(master string) bool) []preflight.Failure {
	masters := slices.DeleteFunc(inventory.Names(s.Cluster.KubeMasters), func(name string) bool { return !selected(name) || !s.Fleet.Connected(name) })
	found := make([][]preflight.Failure, len(masters))
	s.Fleet.Each(masters, func(i int, name string) error {
		for _, o := range s.Cluster.OIDC {
			if f := askIssuer(ctx, s.Fleet.Reader(name), o); f != nil {
				f.Host, f.Cause, f.At = name, o.Name+f.Fix, o.Where.At("issuer")
				found[i] = append(found[i], *f)
			}
		}
		return nil
	})
	return slices.Concat(found...)
}

// askIssuer asks a provider as the API server on a master does: without a proxy, and with the master's CAs.
func askIssuer(ctx context.Context, master fleet.Reader, o inventory.OIDC) *preflight.Failure {
	ctx, cancel := wait.WithTimeout(ctx, issuerLimit)
	defer cancel()
	cas := []byte(o.CA)
	if o.CA == "" { // a system has one of these files. Without any, the provider's certificate is not trusted there either
		res, _ := master.Probe(ctx, host.Cmd{Argv: []string{"cat", "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"}})
		cas = res.Stdout
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cas)
	return discover(ctx, &http.Client{Transport: &http.Transport{
		DialContext: master.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true,
	}}, o)
}

// discover reads a provider's configuration and keys (OpenID Connect Discovery 1.0, section 4). A provider that is away is
// only a warning: it must hold up no repair.
func discover(ctx context.Context, client *http.Client, o inventory.OIDC) *preflight.Failure {
	var config struct {
		Issuer string
		Keys   string `json:"jwks_uri"`
	}
	var set struct{ Keys []json.RawMessage }
	status, err := getJSON(ctx, client, strings.TrimSuffix(o.Issuer, "/")+"/.well-known/openid-configuration", &config)
	if err == nil && config.Issuer != o.Issuer {
		return &preflight.Failure{Text: fmt.Sprintf("the provider of oidc %q calls itself %q, so its tokens would be refused", o.Name, config.Issuer), Fix: "write that as the issuer, to the letter"}
	}
	if err == nil {
		status, err = getJSON(ctx, client, config.Keys, &set)
	}
	f := &preflight.Failure{Text: fmt.Sprintf("no user can sign on through oidc %q: %v", o.Name, cmp.Or(err, errors.New("its provider has no keys")))}
	switch {
	case err == nil && len(set.Keys) > 0:
		return nil
	case errors.As(err, new(*tls.CertificateVerificationError)):
		f.Fix = "check the issuer's name, and write its CA as ca = file(…) into that block"
	case status == 0 || status >= http.StatusInternalServerError:
		f.Severity, f.Fix = diag.Warning, "check that the provider runs, and that the masters reach it without a proxy"
	default:
		f.Fix = "write the provider's URL as the issuer, as in the claim iss of its tokens"
	}
	return f
}

// getJSON decodes the answer to a GET. status is 0 if there is none.
func getJSON(ctx context.Context, client *http.Client, url string, into any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return resp.StatusCode, fmt.Errorf("%s answers %s", url, resp.Status)
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(into); err != nil {
		return resp.StatusCode, fmt.Errorf("%s does not answer with JSON: %w", url, err)
	}
	return resp.StatusCode, nil
}
