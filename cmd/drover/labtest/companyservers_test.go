package labtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// company has the servers of a company on the lab's admin address, behind nginx and TLS of a private CA.
type company struct {
	dir, address string
	ca           string // its file
	key          *ecdsa.PrivateKey
	certificate  tls.Certificate // of all servers, and of the tokens of the registry

	mu        sync.Mutex
	passwords map[string]string
	// The second server has the files and layers that the others redirect to. It counts requests, and those with a login.
	redirected, logins int
}

// The ports of a company's servers.
const (
	basicPort = "8443" // a registry with basic login, and the mirror of releases
	tokenPort = "8444" // a registry with a token service
	ssoPort   = "8445"
)

func (co *company) file(name string) string { return filepath.Join(co.dir, name) }

func (co *company) write(t testing.TB, name, content string) string {
	t.Helper()
	if err := os.WriteFile(co.file(name), []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	return co.file(name)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newCompany makes the CA and the servers' certificate.
func newCompany(t *testing.T, c *cluster) *company {
	co := &company{dir: t.TempDir(), address: c.Net + ".253", passwords: map[string]string{}, key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	caKey := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
	leaf := *ca
	ca.Subject.CommonName, ca.IsCA, ca.BasicConstraintsValid, ca.KeyUsage = "company", true, true, x509.KeyUsageCertSign
	leaf.Subject.CommonName, leaf.IPAddresses = "servers", []net.IP{net.ParseIP(co.address), net.ParseIP(c.Net + ".252")}
	asPEM := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	co.ca = co.write(t, "ca.crt", asPEM("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey))))
	co.certificate = must(tls.LoadX509KeyPair(
		co.write(t, "tls.crt", asPEM("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, &leaf, ca, co.key.Public(), caKey)))),
		co.write(t, "tls.key", asPEM("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(co.key))))))
	return co
}

// daemon runs a program until the test ends, or until the returned function is called, and waits until it listens.
func daemon(t *testing.T, listens, program string, args ...string) (stop func()) {
	t.Helper()
	run := labkit.Start(t, program, args...)
	stop = sync.OnceFunc(func() {
		_ = run.Signal(syscall.SIGTERM) // it may have ended
		<-run.Ended
	})
	t.Cleanup(stop)
	labkit.Await(t, 30*time.Second, program+" to listen", func() error {
		conn, err := net.Dial("tcp", listens)
		if err != nil {
			return fmt.Errorf("%w: %s", err, run.Stderr.String())
		}
		return conn.Close()
	})
	return stop
}

// nginx serves the locations of each port. While the file "limit" exists, all get the answer of a rate limit.
func (co *company) nginx(t *testing.T, locations map[string]string) {
	t.Helper()
	conf, last := "daemon off; user root; pid nginx.pid; error_log stderr; events {}\nhttp {\naccess_log access.log; client_max_body_size 0;\n", ""
	for _, kind := range strings.Fields("client_body proxy fastcgi uwsgi scgi") {
		conf += kind + "_temp_path " + co.file(kind) + ";\n"
	}
	for port, text := range locations {
		last = co.address + ":" + port
		conf += fmt.Sprintf(`server { listen %s ssl; ssl_certificate tls.crt; ssl_certificate_key tls.key;
proxy_set_header Host $http_host; proxy_set_header X-Forwarded-Proto https; proxy_request_buffering off; proxy_http_version 1.1;
set $limit_file %s; %s }
`, last, co.file("limit"), text)
	}
	daemon(t, last, "nginx", "-p", co.dir, "-c", co.write(t, "nginx.conf", conf+"}\n"))
}

// setPassword gives a user a password at all servers. They take no other from then on.
func (co *company) setPassword(t *testing.T, user, password string) (file string) {
	co.mu.Lock()
	defer co.mu.Unlock()
	co.passwords[user] = password
	var lines string
	for user, password := range co.passwords {
		lines += user + ":" + string(must(bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost))) + "\n"
	}
	co.write(t, "htpasswd", lines)
	return co.write(t, user+".secret", password+"\n")
}

// registries starts Debian's docker-registry twice on one storage, the mirror of releases, and the second server.
func (co *company) registries(t *testing.T, c *cluster) {
	t.Helper()
	second, files := c.Net+".252:8446", map[string]string{}
	for _, a := range c.Components(t).Artifacts() {
		files["/releases/"+a.Path] = a.File
	}
	var listener net.Listener
	if err := labkit.Within(c.Namespace("mirror"), func() (err error) { listener, err = net.Listen("tcp", second); return err }); err != nil {
		t.Fatal(err)
	}
	store := &httptest.Server{Listener: listener, TLS: &tls.Config{Certificates: []tls.Certificate{co.certificate}}, Config: &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			co.mu.Lock()
			if co.redirected++; r.Header.Get("Authorization") != "" {
				co.logins++
			}
			co.mu.Unlock()
			if file, ok := files[r.URL.Path]; ok {
				http.ServeFile(w, r, file)
			} else {
				http.ServeFile(w, r, co.file("storage"+r.URL.Path))
			}
		}),
	}}
	store.StartTLS()
	t.Cleanup(store.Close)
	tokens := httptest.NewServer(http.HandlerFunc(co.issueToken))
	t.Cleanup(tokens.Close)

	locations := map[string]string{
		basicPort: fmt.Sprintf(`location /releases/ { auth_basic releases; auth_basic_user_file %s; try_files /none @second; }
location @second { return 302 https://%s$request_uri; }`, co.file("htpasswd"), second),
		tokenPort: "location /token { proxy_pass " + tokens.URL + "; }",
	}
	for port, auth := range map[string]string{
		basicPort: "htpasswd: {realm: company, path: " + co.file("htpasswd") + "}",
		tokenPort: fmt.Sprintf("token: {realm: 'https://%s:%s/token', service: registry, issuer: company, rootcertbundle: %s}", co.address, tokenPort, co.ca),
	} {
		at := "127.0.0.1:1" + port
		daemon(t, at, "docker-registry", "serve", co.write(t, port+".yaml", fmt.Sprintf(
			"{version: 0.1, log: {level: error, accesslog: {disabled: true}}, http: {addr: '%s'}, auth: {%s}, storage: {filesystem: {rootdirectory: %s}}, "+
				"middleware: {storage: [{name: redirect, options: {baseurl: 'https://%s'}}]}}", at, auth, co.file("storage"), second)))
		locations[port] += fmt.Sprintf(`
location /v2/ { if (-f $limit_file) { return 429 '{"errors":[{"code":"TOOMANYREQUESTS","message":"you have reached your pull rate limit"}]}'; } proxy_pass http://%s; }`, at)
	}
	co.nginx(t, locations)
}

// issueToken is the registry's token service. The user pusher may do all, the user team reads only the project team, and
// other users read the rest.
func (co *company) issueToken(w http.ResponseWriter, r *http.Request) {
	user, password, _ := r.BasicAuth()
	co.mu.Lock()
	known := user != "" && co.passwords[user] == password
	co.mu.Unlock()
	switch {
	case r.Method != http.MethodGet: // it has no OAuth, so clients ask again
		http.NotFound(w, r)
		return
	case !known:
		http.Error(w, `{"errors":[{"code":"UNAUTHORIZED","message":"incorrect username or password"}]}`, http.StatusUnauthorized)
		return
	}
	access := []any{}
	for _, scope := range strings.Fields(strings.Join(r.URL.Query()["scope"], " ")) {
		if part := strings.Split(scope, ":"); user == "pusher" {
			access = append(access, map[string]any{"type": part[0], "name": part[1], "actions": []string{"pull", "push"}})
		} else if strings.HasPrefix(part[1], "team/") == (user == "team") {
			access = append(access, map[string]any{"type": part[0], "name": part[1], "actions": []string{"pull"}})
		}
	}
	encode := func(v any) string { return base64.RawURLEncoding.EncodeToString(must(json.Marshal(v))) }
	text := encode(map[string]any{"alg": "ES256", "typ": "JWT", "x5c": co.certificate.Certificate}) + "." + encode(map[string]any{
		"iss": "company", "sub": user, "aud": "registry", "nbf": time.Now().Unix() - 60, "exp": time.Now().Unix() + 300, "access": access,
	})
	sum := sha256.Sum256([]byte(text))
	a, b, _ := ecdsa.Sign(rand.Reader, co.key, sum[:]) // the registry refuses a token without a signature
	fmt.Fprintf(w, `{"token": "%s.%s"}`, text, base64.RawURLEncoding.EncodeToString(append(a.FillBytes(make([]byte, 32)), b.FillBytes(make([]byte, 32))...)))
}
