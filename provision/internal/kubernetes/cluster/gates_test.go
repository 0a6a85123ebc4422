package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// played is a cluster of one master, of which these are etcd and the API server.
func played(t *testing.T, etcd, api http.HandlerFunc) *Client {
	t.Helper()
	now := time.Now()
	bundle, err := trust.Generate(now)
	if err != nil {
		t.Fatal(err)
	}
	at := netip.MustParseAddr("127.0.0.1")
	servers := map[string]string{} // by the port that each is asked at
	for port, of := range map[string]struct {
		ca      pki.CAName
		handler http.HandlerFunc
	}{"2379": {pki.EtcdCA, etcd}, "6443": {pki.ClusterCA, api}} {
		cert, key, err := bundle.Authority(of.ca).Issue(pki.Leaf{CommonName: "m1", IPs: []netip.Addr{at}, Usages: []pki.Usage{pki.Server}, Validity: time.Hour}, now)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		s := httptest.NewUnstartedServer(of.handler)
		s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
		s.StartTLS()
		t.Cleanup(s.Close)
		servers[port] = s.Listener.Addr().String()
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return (&net.Dialer{}).DialContext(ctx, network, servers[port])
	}
	a := &Client{Masters: []Master{{Name: "m1", Address: at, Dial: dial}}, Port: 6443, Bundle: bundle, Now: func() time.Time { return now }}
	t.Cleanup(a.Close)
	a.Open()
	return a
}

// An etcd without room for writes is part of its quorum: whatever only reads goes on. Its answers
// are those of etcd 3.6.
func TestAFullEtcdIsAQuorum(t *testing.T) {
	reason := "ALARM NOSPACE"
	a := played(t, func(w http.ResponseWriter, r *http.Request) {
		if exclude := r.URL.Query().Get("exclude"); exclude != "" && strings.HasSuffix(reason, exclude) {
			_, _ = w.Write([]byte(`{"health":"true","reason":""}`))
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = w.Write([]byte(`{"health":"false","reason":"` + reason + `"}`))
	}, http.NotFound)
	if err := a.EtcdHealthy(t.Context()); err != nil {
		t.Errorf("a full one: %v", err)
	}
	reason = "RAFT NO LEADER"
	if err := a.EtcdHealthy(t.Context()); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("one without a leader: %v", err)
	}
	if err := a.EtcdHealthy(t.Context(), "m1"); err == nil {
		t.Error("nobody was asked, and it is healthy")
	}
}

// A node whose Node is gone has yet to be proven, whatever the cluster still has of the former one:
// the run that makes it anew proves it.
func TestANodeThatIsToBeMadeIsUnproven(t *testing.T) {
	a := played(t, http.NotFound, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/readyz":
		case "/api/v1/nodes":
			_, _ = w.Write([]byte(`{"kind":"NodeList","apiVersion":"v1","items":[{"metadata":{"name":"proven"}}]}`))
		case "/api/v1/nodes/proven":
			_, _ = w.Write([]byte(`{"kind":"Node","apiVersion":"v1","metadata":{"name":"proven"}}`))
		default:
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write([]byte(`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"NotFound","code":404}`))
		}
	})
	for how, access := range map[string]*Client{"by itself": a, "among all": a.Snapshot()} {
		for name, want := range map[string]bool{"proven": false, "gone": true} {
			if unverified, _, err := access.Unverified(t.Context(), name); err != nil || unverified != want {
				t.Errorf("%s, looked at %s: unverified %v, %v", name, how, unverified, err)
			}
		}
	}
	if _, _, err := (&Client{}).Unverified(t.Context(), "n"); !errors.Is(err, ErrNoCluster) {
		t.Errorf("without a cluster: %v", err)
	}
}
