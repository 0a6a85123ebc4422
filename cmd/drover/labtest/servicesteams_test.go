package labtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Services as charts make them answer every caller, and one team cannot hurt another.
func TestServicesOfTeams(t *testing.T) {
	c := begin(t, servicesLab, shape{Masters: 1, Nodes: 1, Routers: 1, Services: map[string]string{
		"f5-a": labkit.Services("203.0.113.10-203.0.113.29", `keep_client_addresses = ["198.18.1.0/24"]`),
	}})
	t.Run("the selftest needs no cluster", func(t *testing.T) { c.tells(t, "bigip selftest f5-a --bgp", 0, "does not run BGP") })
	c.bootstrap(t)
	c.kubectlIn(t, list(t, []any{deployment("web", 1, c.web(t))}), "apply", "-f", "-")
	c.expose(t)
	c.settled(t, "web")
	t.Run("the selftest", c.selftestPasses)
	t.Run("the loop has neither root nor a Secret with the password", c.loopIsUnprivileged)
	t.Run("charts", c.chartsAnswer)
	t.Run("no member is up", c.unreachedIsNamed)
	t.Run("a greedy namespace", c.greedHurtsNoOther)
	t.Run("reset", func(t *testing.T) {
		c.tells(t, "reset --with-workloads --confirm "+c.Name, 0)
		c.ssh(t, "kube-master-1", "! ls /var/lib/drover/bigip-*")
	})
}

func (c *cluster) selftestPasses(t *testing.T) {
	state := func() string {
		return c.Must(t, "bigip", "f5-a", "config") + c.ssh(t, "f5-a", "imish -r 0 -e 'show running-config'")
	}
	c.answeredWithin(t, 10*time.Second, "web", c.askByHTTP)
	before, record := state(), filepath.Join(t.TempDir(), "record.json")
	r := c.drover(t, "bigip", "selftest", "f5-a", "--save", "--bgp", "--record", record)
	if t.Log(r); r.Code != 0 || strings.Count(r.Stdout, "\nok ") < 24 || r.Took > 2*time.Minute || state() != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, state())
	}
	if text := read(t, record); strings.Contains(text, c.Net) || strings.Contains(text, "default_web") || !strings.Contains(text, "tm/ltm/virtual") {
		t.Errorf("the record is:\n%.3000s", text)
	}
}

func (c *cluster) loopIsUnprivileged(t *testing.T) {
	got := c.ssh(t, "kube-master-1", `p=$(pgrep -f '^[^ ]* balance$'); awk '/^(Uid|CapEff)/ { print $2 }' /proc/$p/status; stat -c '%a %U' /var/lib/drover/bigip-f5-a.login
setpriv --reuid=65533 --regid=65533 --clear-groups find /etc/kubernetes /var/lib/drover -readable \( -name '*.key' -o -name '*.login' -o -name '*.conf' \) 2>/dev/null; :`)
	if got != "65533\n0000000000000000\n600 root" {
		t.Errorf("its user, its capabilities, the file, and what it can read:\n%s", got)
	}
	if secret := c.kubectl(t, "-n", "kube-system", "get", "secret", "drover-bigip-services", "-o", "go-template={{range .data}}{{base64decode .}}{{end}}"); strings.Contains(secret, labkit.BigIPPassword) {
		t.Error("the Secret has the password")
	}
}

// service returns a Service of type LoadBalancer for the pods of web. Ports are such as "80/TCP>8080". more is further fields of its spec.
func service(namespace, name, ports, more string) string {
	var all []string
	for _, text := range strings.Fields(ports) {
		var port, target int
		var protocol string
		_, _ = fmt.Sscanf(strings.NewReplacer("/", " ", ">", " ").Replace(text), "%d %s %d", &port, &protocol, &target) // the API refuses a mistake
		all = append(all, fmt.Sprintf("{name: p%d, port: %d, protocol: %s, targetPort: %d}", len(all), port, protocol, target))
	}
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Service, metadata: {namespace: %s, name: %s}, spec: {type: LoadBalancer, selector: {app: web}, ports: [%s], %s}}\n",
		namespace, name, strings.Join(all, ", "), more)
}

func sourceRanges(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("198.%d.%d.0/24", 18+i/256, i%256))
	}
	return "loadBalancerSourceRanges: [" + strings.Join(all, ", ") + "]"
}

// chartsAnswer: the pods listen on 8080/TCP and 8081/UDP alone, and a policy admits only those.
func (c *cluster) chartsAnswer(t *testing.T) {
	const local = "externalTrafficPolicy: Local"
	charts := map[string]struct{ ports, more string }{
		"contour":     {"443/TCP>8443 80/TCP>8080", local},
		"haproxy":     {"80/TCP>8080 443/TCP>8443 443/UDP>8081 1024/TCP>1024 6060/TCP>6060", ""},
		"emqx":        {"1883/TCP>8080 8883/TCP>8883 8083/TCP>8083 18083/TCP>18083", "sessionAffinity: ClientIP"},
		"jitsi":       {"10000/UDP>8081", local},
		"mailserver":  {"25/TCP>8080 465/TCP>465 993/TCP>993", local + ", loadBalancerSourceRanges: [198.18.0.0/15, 10.0.0.0/8, '2001:db8::/32']"},
		"adguard-tcp": {"53/TCP>8080 853/TCP>853", "loadBalancerIP: 203.0.113.29"},
		"adguard-udp": {"53/UDP>8081", "loadBalancerIP: 203.0.113.29, " + local},
	}
	manifest := `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: clients}, spec: {podSelector: {}, ingress: [{ports: [{port: 8080}, {port: 8081, protocol: UDP}]}]}}` + "\n"
	for name, chart := range charts {
		manifest += service("default", name, chart.ports, chart.more)
	}
	c.kubectlIn(t, manifest, "apply", "-f", "-")
	pod := c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[0].status.podIP}")
	for name, chart := range charts {
		c.kubectl(t, "wait", "service/"+name, "--for=jsonpath={.status.loadBalancer.ingress}", "--timeout=15s")
		address := c.kubectl(t, "get", "service", name, "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}")
		for _, text := range strings.Fields(chart.ports) {
			if port, rest, _ := strings.Cut(text, "/"); rest == "TCP>8080" || rest == "UDP>8081" {
				for _, caller := range []string{"f5-a-client", "office", "classic-vm", "kube-master-1", "kube-node-1", pod} {
					labkit.Await(t, 15*time.Second, name+" "+text+" to answer "+caller, func() error { return c.call(t, caller, rest[:3], address, port) })
				}
			}
		}
	}
	address := c.kubectl(t, "get", "service", "contour", "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}")
	if seen, err := c.page(t, "f5-a-client", "http://"+address+"/clientip"); !strings.HasPrefix(seen, "198.18.1.2:") {
		t.Errorf("the pod sees the client behind the BIG-IP as %q: %v", seen, err)
	}
	if events := c.kubectl(t, "get", "events", "--field-selector=type=Warning,involvedObject.kind=Service"); strings.Contains(events, "Warning") {
		t.Error(events)
	}
	c.tells(t, "status", 0, "all is well")
	c.kubectlIn(t, manifest, "delete", "-f", "-", "--request-timeout=60s")
}

// page returns what a party gets for a URL.
func (c *cluster) page(t testing.TB, from, url string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := c.clientAt(from).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

// call returns an error unless a pod of web answers a caller: a party of the lab, or the address of a pod.
func (c *cluster) call(t *testing.T, caller, protocol, address, port string) (err error) {
	var answer string
	switch kind := map[string]string{"TCP": "http", "UDP": "udp"}[protocol]; {
	case net.ParseIP(caller) != nil:
		answer, err = c.page(t, "kube-node-1", fmt.Sprintf("http://%s:8080/dial?request=hostname&protocol=%s&host=%s&port=%s", caller, kind, address, port))
	case kind == "http":
		answer, err = c.page(t, caller, "http://"+net.JoinHostPort(address, port)+"/hostname")
	default:
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return c.askByUDP(ctx, caller, net.JoinHostPort(address, port))
	}
	if err == nil && !strings.Contains(answer, "web-") {
		err = fmt.Errorf("the answer is %q", answer)
	}
	return err
}

func (c *cluster) unreachedIsNamed(t *testing.T) {
	closed := service("default", "closed", "80/TCP>9 53/UDP>8081", "")
	c.kubectlIn(t, closed, "apply", "-f", "-")
	c.kubectl(t, "wait", "service/closed", "--for=condition=drover.io/bigip-trouble", "--timeout=30s", "--request-timeout=40s")
	c.tells(t, "status", 2, "Service default/closed: port 80/TCP has ready pods, but no member is up on f5-a: the pods do not listen")
	c.tells(t, "check", 0, "warning: Service default/closed")
	c.kubectlIn(t, closed, "delete", "-f", "-")
}

// greedHurtsNoOther: the inventory has no limits, and a write takes the BIG-IP 40 ms.
func (c *cluster) greedHurtsNoOther(t *testing.T) {
	address := c.mustAddressOn(t, "web", 0)
	c.kubectlIn(t, list(t, []any{deployment("spare", 1, c.web(t))}), "apply", "-f", "-")
	c.settled(t, "spare")
	spare := strings.Fields(c.kubectl(t, "get", "pods", "-l", "app=spare", "-o", "jsonpath={.items[0].metadata.name} {.items[0].status.podIP}"))
	c.Must(t, "bigip", "f5-a", "slow", "40ms")
	defer c.Must(t, "bigip", "f5-a", "slow", "0s")
	var ports string
	for port := range 50 {
		ports += fmt.Sprintf("%d/TCP>8080 ", 1000+port)
	}
	manifest := "{apiVersion: v1, kind: Namespace, metadata: {name: greedy}}\n" + service("greedy", "huge", ports, strings.Replace(sourceRanges(1000), "198.", "1.", -1)) +
		service("greedy", "thief", "81/TCP>80", "loadBalancerIP: "+address) + service("greedy", "outside", "80/TCP>22", "") +
		fmt.Sprintf("---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {namespace: greedy, name: outside, labels: {kubernetes.io/service-name: outside}}, "+
			"addressType: IPv4, ports: [{name: p0, port: 22}], endpoints: [{addresses: [%s]}, {addresses: [%s]}]}\n", c.address("kube-master-1"), spare[1])
	for n := range 24 {
		manifest += service("greedy", fmt.Sprint("large-", n), "80/TCP>8080", sourceRanges(map[bool]int{true: 100, false: 1}[n < 4]))
	}
	c.kubectlIn(t, manifest, "apply", "-f", "-")

	// web's pool is read alone: the whole configuration would take the lab too long.
	var pools struct{ Items []struct{ Name string } }
	if err := json.Unmarshal(c.manage(t, "f5-a", http.MethodGet, "pool?$select=name", ""), &pools); err != nil {
		t.Fatal(err)
	}
	prefix := strings.Join(strings.Split(pools.Items[0].Name, "_")[:2], "_")
	c.kubectl(t, "label", "pod", spare[0], "--overwrite", "app=web")
	began := time.Now()
	labkit.Await(t, 10*time.Second, "the new pod to be a member", func() error {
		if members := string(c.manage(t, "f5-a", http.MethodGet, "pool/~lab~"+prefix+"_default_web_tcp_80/members", "")); !strings.Contains(members, spare[1]) {
			return errors.New(members)
		}
		return nil
	})
	took, virtuals := time.Since(began), len(c.BigIP(t, "f5-a").Virtuals)
	if t.Logf("a member after %s, at %d virtual servers", took.Round(time.Millisecond), virtuals); took > time.Second || virtuals >= 400 {
		t.Error("that is too late, or not meanwhile")
	}
	c.kubectl(t, "delete", "service", "web", "--timeout=15s")
	c.kubectl(t, "-n", "greedy", "annotate", "services", "--all", "again=yes")
	c.expose(t)
	c.answeredWithin(t, 10*time.Second, "web", c.askByHTTP)
	if now := c.mustAddressOn(t, "web", 0); now != address {
		t.Errorf("web had %s, and has %s", address, now)
	}
	labkit.Await(t, 2*time.Minute, "the namespace to have half of the addresses", func() error {
		if all := strings.Fields(c.kubectl(t, "-n", "greedy", "get", "services", "-o", "jsonpath={..ingress[*].ip}")); len(all) != 10 {
			pause(t.Context())
			return fmt.Errorf("it has %v", all)
		}
		return nil
	})
	if config := c.Must(t, "bigip", "f5-a", "config"); strings.Contains(config, "_huge_") || strings.Contains(config, "_thief_") || strings.Contains(config, ":22") {
		t.Errorf("%.2000s", config)
	}
	c.tells(t, "check", 0, "warning: Service greedy/huge", "max_virtual_servers_per_service", "greedy/thief", "max_addresses", "member_networks")
}

// What the drover of 98f26887 has allowed stays, until the inventory speaks of it.
func TestServicesOfAFormerDrover(t *testing.T) {
	binary := formerDrover(t, "98f26887")
	t.Setenv("DROVER", newerDrover(t))
	const addresses = "203.0.113.10-203.0.113.19"
	c := begin(t, servicesLab, shape{Masters: 1, Nodes: 1, Routers: 1, Services: map[string]string{"f5-a": labkit.Services(addresses)}})
	c.madeBy(t, binary)
	c.Must(t, "bigip", "f5-a", "by-path") // on no other device could it have Services
	c.login(t)
	var listener net.Listener
	if err := labkit.Within(c.Namespace("classic-vm"), func() (err error) { listener, err = net.Listen("tcp", ":80"); return err }); err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go http.Serve(listener, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})) //nolint:errcheck // it ends with the listener
	c.kubectlIn(t, list(t, []any{deployment("web", 2, c.web(t))}), "apply", "-f", "-")
	c.settled(t, "web")
	c.kubectlIn(t, service("default", "local", "80/TCP>8080", "externalTrafficPolicy: Local")+service("default", "wide", "80/TCP>8080", sourceRanges(120))+
		strings.Replace(service("default", "vm", "80/TCP>80", ""), "selector: {app: web}, ", "", 1)+
		"---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: vm, labels: {kubernetes.io/service-name: vm}}, "+
		"addressType: IPv4, ports: [{name: p0, port: 80}], endpoints: [{addresses: ["+c.Net+".1]}]}\n", "apply", "-f", "-")
	client := &asking{name: "f5-a-client", client: c.clientAt("f5-a-client"), amiss: c.paths}
	for _, name := range []string{"local", "wide", "vm"} {
		c.answeredWithin(t, time.Minute, name, c.askByHTTP)
		client.to = append(client.to, c.mustAddressOn(t, name, 0))
	}
	c.Must(t, "bigip", "f5-a", "by-name")
	before := c.Must(t, "bigip", "f5-a", "config")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan struct{})
	go func() { defer close(ended); client.run(ctx) }()

	c.apply(t)
	c.kubectl(t, "wait", "service/local", "service/wide", "service/vm", "--for=condition=drover.io/bigip-kept", "--timeout=30s", "--request-timeout=40s")
	lines := []string{`keep_client_addresses = [`, `max_virtual_servers_per_service = 120`, `member_networks = ["` + c.Net + `.1/32"]`}
	c.tells(t, "check", 0, lines...)
	if after := c.Must(t, "bigip", "f5-a", "config"); after != before {
		t.Errorf("before:\n%.3000s\nafter:\n%.3000s", before, after)
	}
	c.loopIsUnprivileged(t)

	s := c.shape
	s.Services = map[string]string{"f5-a": labkit.Services(addresses, lines[0]+`"198.18.1.0/24"]`)}
	c.set(t, s)
	if err := os.WriteFile(c.path(), fmt.Appendf(nil, "%snamespace \"default\" {\n%s\n%s\n}\n", read(t, c.path()), lines[1], lines[2]), 0o644); err != nil {
		t.Fatal(err)
	}
	c.apply(t)
	labkit.Await(t, time.Minute, "`drover check` to be silent", func() error {
		if r := c.drover(t, "check"); r.Code != 0 || r.Stdout != "" {
			return errors.New(r.String())
		}
		return nil
	})
	stop()
	<-ended
	client.tell(t)
	labkit.Await(t, 10*time.Second, "the office to be answered", func() error { return c.call(t, "office", "TCP", client.to[0], "80") })
}
