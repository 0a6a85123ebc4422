package icontrol

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

const (
	password = "correct horse"
	pool     = "tm/ltm/pool/~k8s~web"
)

type bench struct {
	*bigiptest.Device
	config  Config
	client  *Client
	logins  atomic.Int32
	elapsed atomic.Int64
}

func serve(t *testing.T, handler http.Handler, certificates ...tls.Certificate) Config {
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: certificates}
	server.StartTLS()
	t.Cleanup(server.Close)
	return Config{URL: server.URL, User: "drover", Password: password, CA: encode(server.Certificate()), RetryPause: time.Microsecond}
}

func encode(c *x509.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
}

func connect(t *testing.T, config Config) *Client {
	t.Helper()
	client, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func newBench(t *testing.T) *bench {
	b := &bench{}
	now := func() time.Time { return time.Unix(1e9, b.elapsed.Load()) }
	b.Device = bigiptest.New(bigiptest.Options{Now: now})
	b.AddPartition("k8s")
	b.AddUser("drover", password, bigiptest.Manager, "k8s")
	if _, err := b.Do("POST", "ltm/pool", `{"name":"/k8s/web","members":["10.1.0.1:80"]}`); err != nil {
		t.Fatal(err)
	}
	b.config = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/login") {
			b.logins.Add(1)
		}
		b.ServeHTTP(w, r)
	}))
	b.config.Now = now
	b.client = connect(t, b.config)
	return b
}

func expect(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

func TestErrorsHaveKinds(t *testing.T) {
	b, ctx := newBench(t), t.Context()
	for _, c := range []struct {
		method, path, name string
		want               error
	}{
		{"POST", "tm/ltm/pool", "/k8s/web", ErrExists},
		{"POST", "tm/ltm/pool", "/Common/web", ErrDenied},
		{"POST", "tm/ltm/pool", "/k8s/a b", ErrRefused},
		{"POST", "tm/util/bash", "", ErrDenied},
		{"DELETE", "tm/ltm/node/~k8s~10.1.0.1", "", ErrInUse},
		{"DELETE", pool + "2", "", ErrAbsent},
	} {
		err := b.client.Write(ctx, c.method, c.path, map[string]string{"name": c.name}, nil)
		if expect(t, c.path+" "+c.name, err, c.want); !Refusal(err) {
			t.Errorf("%v is no refusal", err)
		}
	}
	expect(t, "GET", b.client.Get(ctx, pool+"2", nil), ErrAbsent)
	if n := b.logins.Load(); n != 1 {
		t.Errorf("%d logins", n)
	}
}

func TestNothingIsAbsentWhileTheDeviceRestarts(t *testing.T) {
	for _, phase := range append(bigiptest.RestartPhases(), bigiptest.Busy, bigiptest.NoObjectCount, bigiptest.Unauthorized) {
		b := newBench(t)
		expect(t, "before", b.client.Get(t.Context(), pool, nil), nil)
		b.SetPhase(phase)
		expect(t, string(phase), b.client.Get(t.Context(), pool, nil), ErrUnavailable)
		if phase != bigiptest.NoObjectCount {
			expect(t, string(phase), b.client.Write(t.Context(), "DELETE", pool, nil, nil), ErrUnavailable)
		}
		b.SetPhase(bigiptest.Running)
		b.elapsed.Add(int64(2 * time.Second))
		b.Disturb(phase, 1)
		expect(t, "one answer of "+string(phase), b.client.Get(t.Context(), pool, nil), nil)
	}
}

func TestAWriteIsNotRepeated(t *testing.T) {
	b := newBench(t)
	b.FailWrite(1, false)
	expect(t, "DELETE", b.client.Write(t.Context(), "DELETE", pool, nil, nil), ErrUnavailable)
	if writes := b.Writes(); len(writes) > 0 {
		t.Errorf("written: %v", writes)
	}
}

func TestPainTokensAreLostOrExhausted(t *testing.T) {
	b := newBench(t)
	for i, disturb := range []func(){
		func() {},
		b.ExpireTokens,
		func() { b.Restart(0) },
		func() { b.elapsed.Add(int64(19 * time.Minute)) },
		func() { b.Disturb(bigiptest.Unauthorized, 1) },
	} {
		disturb()
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() { expect(t, fmt.Sprint("step ", i), b.client.Get(t.Context(), pool, nil), nil) })
		}
		all.Wait()
		if logins, tokens := int(b.logins.Load()), b.Tokens("drover"); logins != i+1 || tokens != 1 {
			t.Errorf("step %d: %d logins, %d tokens", i, logins, tokens)
		}
	}
	if b.client.Close(t.Context()); b.Tokens("drover") != 0 {
		t.Error("Close has left the token")
	}
}

func TestPainAWrongPasswordLocksTheUserOut(t *testing.T) {
	b := newBench(t)
	b.AddUser("drover", "changed", bigiptest.Manager, "k8s")
	for range 60 {
		err := b.client.Get(t.Context(), pool, nil)
		if expect(t, "GET", err, ErrLogin); Refusal(err) {
			t.Fatal("a failed login counts as the refusal of one request")
		}
		b.elapsed.Add(int64(time.Second))
	}
	if n := b.logins.Load(); n != 4 {
		t.Errorf("%d logins in a minute, want 4", n)
	}
	b.AddUser("drover", password, bigiptest.Manager, "k8s")
	b.elapsed.Add(int64(time.Minute))
	expect(t, "with the right password", b.client.Get(t.Context(), pool, nil), nil)
}

func TestPainSecretsAreLogged(t *testing.T) {
	elsewhere := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	for _, status := range []int{http.StatusUnauthorized, http.StatusTemporaryRedirect} {
		err := connect(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Location", elsewhere.URL)
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"message":%q}`, body)
		}))).Ready(t.Context())
		if err == nil || strings.Contains(err.Error(), password) {
			t.Errorf("got %v", err)
		}
	}
}

func TestTrust(t *testing.T) {
	issue := func(name string, by *tls.Certificate) *tls.Certificate {
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour), IsCA: by == nil, BasicConstraintsValid: true}
		template.Subject.CommonName = name
		if by == nil {
			by = &tls.Certificate{Leaf: template, PrivateKey: key}
		}
		der, err := x509.CreateCertificate(rand.Reader, template, by.Leaf, key.Public(), by.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		leaf, _ := x509.ParseCertificate(der)
		return &tls.Certificate{Certificate: [][]byte{der}, Leaf: leaf, PrivateKey: key}
	}
	ca, factory := issue("ca", nil), issue("localhost.localdomain", nil)
	disguised := issue("f5.example", nil)
	disguised.Certificate = append(disguised.Certificate, factory.Leaf.Raw)
	device := newBench(t).Device
	for name, c := range map[string]struct {
		served *tls.Certificate
		ca     string
		want   error
	}{
		"issued by the CA":            {issue("f5.example", ca), encode(factory.Leaf) + encode(ca.Leaf), nil},
		"pinned":                      {factory, encode(factory.Leaf), nil},
		"issued for another name":     {issue("other.example", ca), encode(ca.Leaf), ErrUntrusted},
		"issued by another CA":        {issue("f5.example", issue("ca", nil)), encode(ca.Leaf), ErrUntrusted},
		"the pinned one in its chain": {disguised, encode(factory.Leaf), ErrUntrusted},
		"no CA":                       {issue("f5.example", ca), "", ErrUntrusted},
	} {
		config := serve(t, device, *c.served)
		address := strings.TrimPrefix(config.URL, "https://")
		config.URL, config.CA = "https://f5.example", c.ca
		config.Dial = func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", address) }
		expect(t, name, connect(t, config).Ready(t.Context()), c.want)
	}
	for _, config := range []Config{{URL: "http://f5"}, {URL: "https://u:p@f5"}, {URL: "https://f5", CA: "text"}} {
		if _, err := New(config); err == nil {
			t.Errorf("%+v is accepted", config)
		}
	}
}

// answers serves fixed bodies by the end of the URL.
func answers(t *testing.T, bodies map[string]string) *Client {
	bodies["login"] = `{"token":{"token":"T"}}`
	return connect(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for end, body := range bodies {
			if strings.HasSuffix(r.URL.Path, end) || strings.HasSuffix(r.URL.RawQuery, end) {
				fmt.Fprint(w, body)
			}
		}
	})))
}

func TestListFollowsPages(t *testing.T) {
	got, err := List[struct{ N int }](t.Context(), answers(t, map[string]string{
		"skip=0": `{"items":[{"n":1},{"n":2}],"nextLink":"https://localhost/mgmt/tm/ltm/pool?%24skip=2"}`,
		"skip=2": `{"items":[{"n":3}]}`,
	}), "tm/ltm/pool")
	if err != nil || fmt.Sprint(got) != "[{1} {2} {3}]" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestAheadOnlyWhenNoPeerHasChanges(t *testing.T) {
	const pending, advice = "ha (Changes Pending): ", "\n - Recommended action: Synchronize "
	for details, want := range map[string]bool{
		pending + advice + "a to group ha":                                         true,
		pending + advice + "this device to group ha":                               true,
		pending + advice + "ab to group ha":                                        false,
		pending + "There is a possible change conflict" + advice + "a to group ha": false,
		"ha (In Sync): \nasm (Changes Pending): " + advice + "a to group asm":      false,
		"ha (Awaiting Initial Sync): " + advice + "a to group ha":                  false,
	} {
		status, err := answers(t, map[string]string{
			"sync-status":  fmt.Sprintf(`{"entries":{"0":{"nestedStats":{"entries":{"status":{"description":"Changes Pending"},"details":{"description":%q}}}}}}`, details),
			"device":       `{"items":[{"name":"a","selfDevice":"true"},{"name":"ab","selfDevice":"false"}]}`,
			"stats":        "{}",
			"device-group": `{"items":[{"name":"ha","type":"sync-failover"},{"name":"asm","type":"sync-only"}]}`,
		}).SyncStatus(t.Context())
		if err != nil || status.Ahead != want || status.Group != "ha" {
			t.Errorf("%q: got %+v, %v", details, status, err)
		}
	}
}
