package labtest

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A cluster that was staged needs no mirror. It takes the company's names, networks and users.
func TestCompanyNetwork(t *testing.T) {
	c := begin(t, companyLab, shape{Masters: 1, Nodes: 1, Routers: 1, Services: map[string]string{"f5-a": labkit.Services("203.0.113.10")}})
	c.tells(t, "artifacts stage --auto-approve", 0)
	c.tells(t, "artifacts stage --dry-run", 0)
	c.Must(t, "cut", "mirror")
	if r := c.drover(t, "preflight"); r.Code != 0 || strings.Contains(r.String(), "port-unreachable") {
		t.Errorf("on staged hosts: %s", r)
	}
	c.bootstrap(t)
	c.Must(t, "heal", "mirror")
	c.kubectlIn(t, list(t, []any{deployment("web", 1, c.web(t))}), "apply", "-f", "-")
	c.settled(t, "web")
	t.Run("names", c.companyNames)
	t.Run("source addresses", c.sourceAddresses)
	t.Run("sign-on", c.signOn)
}

// webAsks has the pod of web ask a URL's host and port for a path of agnhost's, and returns the answer.
func (c *cluster) webAsks(t *testing.T, host, port, path string) (string, error) {
	pod := c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[0].status.podIP}")
	return c.try(t.Context(), "kube-master-1", fmt.Sprintf("curl -sS -m 10 'http://%s:8080/dial?host=%s&port=%s&request=%s'", pod, host, port, path))
}

// listenAt serves, in the namespace of a party or for "" in the test's own, the address that a request comes from.
func (c *cluster) listenAt(t *testing.T, party, address string) (port string) {
	var listener net.Listener
	listen := func() (err error) { listener, err = net.Listen("tcp", address+":0"); return err }
	if party == "" {
		must(0, listen())
	} else {
		must(0, labkit.Within(c.Namespace(party), listen))
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "from ", r.RemoteAddr)
	})}}
	server.Start()
	t.Cleanup(server.Close)
	_, port, _ = net.SplitHostPort(listener.Addr().String())
	return port
}

func (c *cluster) companyNames(t *testing.T) {
	admin := c.Net + ".253"
	for port, domain := range map[string]string{"5301": "corp.example.net", "5302": "lab.corp.example.net", "5303": "example.org"} {
		daemon(t, admin+":"+port, "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces",
			"--listen-address="+admin, "--port="+port, "--local=/#/", "--host-record=vm."+domain+","+admin)
	}
	port := c.listenAt(t, "", admin)
	resolves := func(name string) bool {
		answer, err := c.webAsks(t, name, port, "x")
		return err == nil && strings.Contains(answer, "from ")
	}
	if resolves("vm.corp.example.net") {
		t.Fatal("it resolves without the zone")
	}
	corefile := c.kubectl(t, "-n", "kube-system", "get", "configmap", "coredns", "-o", "jsonpath={.data.Corefile}")
	c.kubectl(t, "-n", "kube-system", "patch", "configmap", "coredns", "-p",
		fmt.Sprintf(`{"data": {"Corefile": %q}}`, corefile+"\ncorp.example.net:53 {\n  forward . "+admin+":5301\n}\n"))
	c.tells(t, "plan", 2, `edited by hand: in the coredns block, zone "corp.example.net" { servers = ["`+admin+`:5301"] } would keep it`)

	s := c.shape
	s.More = fmt.Sprintf("coredns {\nforwarders = [\"%[1]s:5303\"]\nhosts = { \"db.corp.example.net\" = %[1]q }\n"+
		"zone \"corp.example.net\" { servers = [\"%[1]s:5301\"] }\nzone \"lab.corp.example.net\" { servers = [\"%[1]s:5302\"] }\n}\n", admin)
	c.set(t, s)
	for range 2 {
		c.apply(t)
		for _, name := range []string{"vm.corp.example.net", "vm.lab.corp.example.net", "vm.example.org", "db.corp.example.net"} {
			labkit.Await(t, 10*time.Second, name+" to resolve", func() error { // former pods answer for five more seconds
				if !resolves(name) {
					return errors.New("it does not")
				}
				return nil
			})
		}
		c.inSync(t)
	}
}

func (c *cluster) sourceAddresses(t *testing.T) {
	vm, office := c.Net+".1", "198.19.255.2"
	ports := map[string]string{vm: c.listenAt(t, "classic-vm", vm), office: c.listenAt(t, "office", office)}
	pod, node := c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[0].status.podIP}"), c.address("kube-node-1")
	c.gatewayRoute(t, pod, node)
	sees := func(want map[string]string) {
		t.Helper()
		for server, source := range want {
			labkit.Await(t, 15*time.Second, server+" to see "+source, func() error {
				answer, err := c.webAsks(t, server, ports[server], "x")
				if err == nil && !strings.Contains(answer, "from "+source+":") {
					err = errors.New(answer)
				}
				return err
			})
		}
	}
	keep := func(networks string) {
		s := c.shape
		s.Calico = "keep_source = [" + networks + "]"
		c.set(t, s)
		c.apply(t)
		c.inSync(t)
	}
	sees(map[string]string{vm: node, office: node})
	c.kubectl(t, "patch", "ippool", "drover-pods", "--type=merge", "-p", `{"spec": {"natOutgoing": false}}`)
	c.tells(t, "plan", 2, `edited by hand: calico { keep_source = ["0.0.0.0/0"] } would keep it`)
	keep(`"0.0.0.0/0"`)
	sees(map[string]string{vm: pod, office: pod})
	keep(`"10.0.0.0/8"`) // with the hosts, the pods and the Services
	sees(map[string]string{vm: pod, office: node})
	c.tells(t, "status", 0)
	keep(`"198.19.255.0/24"`)
	sees(map[string]string{vm: node, office: pod})
	keep("")
	sees(map[string]string{vm: node, office: node})
}

// client trusts the company's CA, and follows no redirect to a user's own machine.
func (co *company) client(t *testing.T) *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, co.ca)))
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, Timeout: 10 * time.Second,
		CheckRedirect: func(r *http.Request, _ []*http.Request) error {
			if r.URL.Host == "localhost" {
				return http.ErrUseLastResponse
			}
			return nil
		}}
}

// idToken signs a user on as a browser and kubelogin do: by a code, with PKCE.
func (co *company) idToken(t *testing.T, issuer, client, user string) string {
	t.Helper()
	const back, verifier = "http://localhost/auth/callback", "a-verifier-of-more-than-forty-three-characters"
	challenge, browser := sha256.Sum256([]byte(verifier)), co.client(t)
	form := must(browser.Get(issuer + "/auth?" + url.Values{
		"client_id": {client}, "redirect_uri": {back}, "response_type": {"code"}, "scope": {"openid"},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(challenge[:])}, "code_challenge_method": {"S256"},
	}.Encode()))
	form.Body.Close()
	code := must(browser.PostForm(issuer+"/login/username", url.Values{"id": form.Request.URL.Query()["authRequestID"], "username": {user}, "password": {"only-for-the-lab"}}))
	code.Body.Close()
	answer := must(browser.PostForm(issuer+"/oauth/token", url.Values{
		"grant_type": {"authorization_code"}, "client_id": {client}, "redirect_uri": {back}, "code_verifier": {verifier}, "code": must(code.Location()).Query()["code"],
	}))
	defer answer.Body.Close()
	var tokens struct {
		ID string `json:"id_token"`
	}
	if err := json.NewDecoder(answer.Body).Decode(&tokens); err != nil || tokens.ID == "" {
		t.Fatal(answer.Status, err)
	}
	return tokens.ID
}

func (c *cluster) signOn(t *testing.T) {
	co := newCompany(t, c)
	issuer := "https://" + co.address + ":" + ssoPort
	provider := compile(t, "-modfile=testdata/provider.mod", "-buildvcs=false", "./testdata/provider")
	stop := daemon(t, "127.0.0.1:1"+ssoPort, provider, issuer, "127.0.0.1:1"+ssoPort,
		"alice=admins", "bob=developers,others", "mallory=system:masters,drover:admins", "system:kube-controller-manager=none")
	co.nginx(t, map[string]string{ssoPort: "location / { proxy_pass http://127.0.0.1:1" + ssoPort + "; }"})
	names := c.More
	use := func(issuer, more string) {
		s := c.shape
		s.More = names + fmt.Sprintf("oidc \"corp\" {\nissuer = %q\nclient_id = \"kubernetes\"\n%s\n}\n", issuer, more)
		c.set(t, s)
	}
	ca := fmt.Sprintf("ca = file(%q)\n", co.ca)
	use(issuer, "")
	c.tells(t, "apply --auto-approve", 1, "oidc-issuer", "unknown authority")
	use(issuer+"/", ca)
	c.tells(t, "apply --auto-approve", 1, `calls itself "`+issuer+`"`)
	use(issuer, ca+`roles = { admins = "cluster-admin", developers = "view" }`)
	c.apply(t)
	c.inSync(t)

	// The plugin prints the token that kubelogin would have got.
	config := co.file("users.conf")
	c.tells(t, "kubeconfig "+config+" --oidc", 0, "kubelogin")
	if text := read(t, config); strings.Contains(text, "client-key") || !strings.Contains(text, "--oidc-issuer-url="+issuer) {
		t.Errorf("the kubeconfig is:\n%s", text)
	}
	must(0, os.Symlink(c.kubectlPath, co.file("kubectl")))
	must(0, os.Chmod(co.write(t, "kubectl-oidc_login", `#!/bin/sh
printf '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "%s"}}' "$TOKEN"`), 0o755))
	rights := func(client, user string) string {
		var all []string
		for _, what := range []string{"list pods", "create deployments", "get secrets"} {
			r := labkit.Run(t, "", "env", append([]string{"PATH=" + co.dir + ":/usr/bin", "TOKEN=" + co.idToken(t, issuer, client, user), co.file("kubectl"),
				"--kubeconfig", config, "--cache-dir", filepath.Join(co.dir, "cache"), "auth", "can-i"}, strings.Fields(what)...)...)
			all = append(all, cmp.Or(strings.TrimSpace(r.Stdout), "unknown"))
		}
		return strings.Join(all, " ")
	}
	labkit.Await(t, 30*time.Second, "the API server to have the provider's keys", func() error {
		if got := rights("kubernetes", "alice"); got != "yes yes yes" {
			return errors.New(got)
		}
		return nil
	})
	for _, c := range [][3]string{
		{"kubernetes", "bob", "yes no no"}, {"kubernetes", "mallory", "no no no"}, {"kubernetes", "system:kube-controller-manager", "no no no"},
		{"other", "alice", "unknown unknown unknown"},
	} {
		if got := rights(c[0], c[1]); got != c[2] {
			t.Errorf("%s, with a token for %s: %s", c[1], c[0], got)
		}
	}
	use(issuer, ca+`roles = { admins = "view" }`)
	c.apply(t)
	if alice, bob := rights("kubernetes", "alice"), rights("kubernetes", "bob"); alice != "yes no no" || bob != "no no no" {
		t.Errorf("with fewer roles, alice: %s, bob: %s", alice, bob)
	}

	stop()
	use(issuer, ca+`username_claim = "email"`) // the API server restarts
	c.tells(t, "apply --auto-approve", 0, "no user can sign on", "502 Bad Gateway")
	c.tells(t, "status", 0)
	c.login(t)
	c.kubectl(t, "get", "nodes")
}

// Pods reach each other across a router that knows nothing of them, and BIG-IPs reach them through the near hosts.
func TestTwoSubnets(t *testing.T) {
	services := func(members string) map[string]string {
		return map[string]string{
			"f5-a": labkit.Services("203.0.113.10-203.0.113.19", "members = "+members), "f5-b": labkit.Services("203.0.113.20-203.0.113.29", "members = "+members),
		}
	}
	c := begin(t, companyLab, shape{Masters: 1, Nodes: 2, Routers: 2, Services: services(`"pods"`)})
	c.spares(t, 0, 1)
	const later = "kube-node-3"
	c.listAt(t, newcomer, c.behindGateway(t, newcomer))
	c.listAt(t, later, c.behindGateway(t, later))
	c.tells(t, "apply --auto-approve", 1, "behind-gateway", `encapsulation = "vxlan"`)
	c.Calico = `encapsulation = "vxlan"`
	c.set(t, c.shape)
	c.tells(t, "apply --auto-approve", 1, "bigip-subnet", "give f5-a a self IP in", `members = "nodes"`)
	c.Subnets = c.Net + ".0/24"
	c.set(t, c.shape)
	c.tells(t, "apply --auto-approve", 1, "its pods cannot be members", "give f5-a a self IP in", `members = "nodes"`)
	c.Services = services(`"nodes"`)
	c.set(t, c.shape)
	c.bootstrap(t)
	c.Nodes++
	c.set(t, c.shape)
	c.tells(t, "node add --auto-approve "+later, 0)
	c.tells(t, "check", 0)
	c.tells(t, "status", 0)

	c.kubectlIn(t, list(t, []any{deployment("web", 3, c.web(t))}), "apply", "-f", "-")
	c.expose(t)
	c.settled(t, "web")
	t.Run("full-size packets", c.fullSizePackets)
	reachAll := func(t *testing.T) {
		for n, router := range c.routers() {
			answered := map[string]bool{}
			labkit.Await(t, time.Minute, "all pods to answer behind "+router, func() error {
				address, err := c.addressOn(t, "web", n)
				if err != nil {
					return err
				}
				names, err := c.try(t.Context(), router+"-client", "for i in $(seq 30); do curl -fsS -m 2 http://"+address+"/hostname || exit 1; echo; done")
				for _, name := range strings.Fields(names) {
					answered[name] = true
				}
				if err == nil && len(answered) < 3 {
					err = fmt.Errorf("only %v have", answered)
				}
				return err
			})
			state := c.Must(t, "router", router, "show ip bgp") + c.Must(t, "router", router, "show running-config")
			if strings.Contains(state, c.at(newcomer)) {
				t.Errorf("%s knows the far host:\n%s", router, state)
			}
		}
	}
	t.Run("clients reach all pods", reachAll)
	c.Subnets = "192.0.2.0/24"
	c.set(t, c.shape)
	c.apply(t)
	c.tells(t, "status", 0)
	t.Run("also if no host is near", reachAll)
	c.Calico = ""
	c.set(t, c.shape)
	c.tells(t, "plan", 65, "encapsulation cannot be changed")
	c.Calico = `encapsulation = "vxlan"`
	c.set(t, c.shape)
	c.tells(t, "node remove --auto-approve "+later, 0)
	if left := c.kubectl(t, "get", "blockaffinities,ipamblocks,ipamhandles", "-o", "yaml") + c.ssh(t, later, "ip link; ip route"); strings.Contains(left, later) ||
		strings.Contains(left, "vxlan.calico") || strings.Contains(left, "proto 80") {
		t.Errorf("left of the node:\n%s", left)
	}
}

// fullSizePackets sends, from the namespace of each pod to each other pod, more than fits into a packet. The kernels
// learn no smaller MTU on the way.
func (c *cluster) fullSizePackets(t *testing.T) {
	pods := strings.Fields(c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].status.podIP}"))
	for _, h := range c.hosts() {
		if got := c.ssh(t, h, "cat /sys/class/net/vxlan.calico/mtu /sys/class/net/cali*/mtu 2>/dev/null | sort -u"); got != "1450" {
			t.Errorf("the MTUs on %s: %s", h, got)
		}
	}
	for _, h := range c.nodes() {
		for _, pod := range pods {
			got, err := c.try(t.Context(), h, `n="nsenter -n -t $(pgrep -f 'agnhost netexec' | head -n 1)"; $n curl -fsS -m 5 "http://`+pod+
				`:8080/echo?msg=$(head -c 60000 /dev/zero | tr '\0' x)" | wc -c; $n ip route show cache`)
			if got != "60000" || err != nil {
				t.Errorf("from the pod on %s to %s: %s, %v", h, pod, got, err)
			}
		}
	}
}
