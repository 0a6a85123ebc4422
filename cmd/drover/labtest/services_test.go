package labtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A Service of type LoadBalancer is served by each BIG-IP, follows its pods, and leaves nothing behind.
func TestServicesOnBigIPs(t *testing.T) {
	c := beginServices(t, 1)
	c.bootstrap(t)
	steps := []struct {
		name string
		run  func(*testing.T)
	}{
		{"kubectl expose", c.exposed},
		{"UDP", c.datagramsAnswered},
		{"a rolling deployment", func(t *testing.T) { c.losesNoRequest(t, (*asking).run, c.rolledOut("rollout restart deployment/web")) }},
		{"HTTPS and a WebSocket", c.tlsPassesThrough},
		{"drover shows them", c.servicesShown},
		{"restarts", func(t *testing.T) { c.losesNoRequest(t, (*asking).run, c.restartsWriteNothing) }},
		{"mistakes in the inventory", c.servicesOutlastMistakes},
		{"a Service without address", c.unservedIsNamed},
		{"a BIG-IP that the controller cannot reach", c.unusableIsNamed},
		{"deleting them", c.servicesDeleted},
		{"reset", c.resetEmptiesBigIPs},
	}
	for _, s := range steps {
		if !t.Run(s.name, s.run) {
			c.explainFailure(t)
			t.FailNow()
		}
	}
}

// beginServices makes the machines of one master, some nodes, and two routers whose partitions have a pool of others.
func beginServices(t *testing.T, nodes int) *cluster {
	c := begin(t, servicesLab, shape{Masters: 1, Nodes: nodes, Routers: 2, Services: independent()})
	for _, router := range c.routers() {
		c.manage(t, router, http.MethodPost, "pool", fmt.Sprintf(`{"name": "of-others", "partition": %q}`, labkit.Partition))
	}
	return c
}

// independent returns the services blocks of two routers that are no pair.
func independent() map[string]string {
	return map[string]string{"f5-a": labkit.Services("203.0.113.10-203.0.113.19"), "f5-b": labkit.Services("203.0.113.20-203.0.113.29")}
}

// addressOn returns the address that a Service has on the nth router, from the Service's status. A pair has one.
func (c *cluster) addressOn(t *testing.T, service string, n int) (string, error) {
	n = min(n, len(c.Services)-1)
	all := strings.Fields(c.kubectl(t, "get", "service", service, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}"))
	i := slices.IndexFunc(all, func(a string) bool { return strings.HasPrefix(a, fmt.Sprint("203.0.113.", n+1)) })
	if i < 0 {
		return "", fmt.Errorf("%s has the addresses %v", service, all)
	}
	return all[i], nil
}

func (c *cluster) mustAddressOn(t *testing.T, service string, n int) string {
	t.Helper()
	address, err := c.addressOn(t, service, n)
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// answeredWithin fails unless ask succeeds for the client of each router before limit is over.
func (c *cluster) answeredWithin(t *testing.T, limit time.Duration, service string, ask func(ctx context.Context, client, address string) error) {
	t.Helper()
	began := time.Now()
	labkit.Await(t, limit, "clients behind each BIG-IP to be answered by "+service, func() error {
		var errs []error
		for n, router := range c.routers() {
			address, err := c.addressOn(t, service, n)
			if err == nil {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				err = ask(ctx, router+"-client", address)
				cancel()
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	took := time.Since(began).Round(time.Millisecond)
	if t.Logf("%s answered behind each BIG-IP after %s", service, took); took > limit {
		t.Errorf("that is more than %s", limit)
	}
}

func (c *cluster) askByHTTP(ctx context.Context, client, address string) error {
	return askOnce(ctx, c.clientAt(client), address)
}

func (c *cluster) expose(t *testing.T) {
	c.kubectl(t, "expose", "deployment", "web", "--type=LoadBalancer", "--port=80", "--target-port=8080")
}

// exposed counts from the moment at which the containers are ready: the pods are only when the BIG-IPs have them.
func (c *cluster) exposed(t *testing.T) {
	c.kubectl(t, "label", "namespace", "default", "drover.io/bigip-readiness-gate=true")
	c.kubectlIn(t, list(t, []any{deployment("web", 2, c.web(t))}), "apply", "-f", "-")
	c.expose(t)
	c.kubectl(t, "wait", "--for=jsonpath={.status.replicas}=2", "deployment/web", "--timeout=30s", "--request-timeout=40s")
	c.kubectl(t, "wait", "--for=condition=ContainersReady", "pods", "-l", "app=web", "--timeout=90s", "--request-timeout=100s")
	c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
	if gates := c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].spec.readinessGates[*].conditionType}"); len(strings.Fields(gates)) != 2 {
		t.Errorf("the two pods have the readiness gates %q", gates)
	}
	c.kubectl(t, "rollout", "status", "deployment/web", "--timeout=30s", "--request-timeout=40s")
}

func (c *cluster) datagramsAnswered(t *testing.T) {
	c.kubectl(t, "expose", "deployment", "web", "--name=datagrams", "--type=LoadBalancer", "--protocol=UDP", "--port=53", "--target-port=8081")
	c.answeredWithin(t, 5*time.Second, "datagrams", func(ctx context.Context, client, address string) error { return c.askByUDP(ctx, client, address+":53") })
}

func (c *cluster) askByUDP(ctx context.Context, client, address string) error {
	conn, err := dialIn(ctx, c.lab, client, "udp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	end, _ := ctx.Deadline()
	if err := conn.SetDeadline(end); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "hostname"); err != nil {
		return err
	}
	answer := make([]byte, 256)
	n, err := conn.Read(answer)
	if err == nil && !strings.HasPrefix(string(answer[:n]), "web-") {
		err = fmt.Errorf("the answer is %q", answer[:n])
	}
	return err
}

// restartsWriteNothing kills the controller, and restarts the daemons of a router at the same time.
func (c *cluster) restartsWriteNothing(t *testing.T) {
	c.servicesShown(t)
	before := c.ltmWrites(t, "f5-a")
	c.ssh(t, "kube-master-1", "systemctl kill -s KILL drover-controller")
	c.Must(t, "bigip", "f5-a", "restart", "40s")
	labkit.Await(t, 2*time.Minute, "the controller to have read f5-a", func() error {
		_, err := c.try(t.Context(), "kube-master-1", `curl -fsS http://127.0.0.1:10271/metrics | grep -F 'drover_bigip_up{bigip="f5-a"} 1'`)
		return err
	})
	c.servicesShown(t)
	if after := c.ltmWrites(t, "f5-a"); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("%d writes before, and now:\n%s", len(before), strings.Join(after, "\n"))
	}
}

func (c *cluster) servicesShown(t *testing.T) {
	labkit.Await(t, time.Minute, "`drover bigip services` to show two members that are up in each pool", func() error {
		r := c.drover(t, "bigip", "services")
		if r.Code != 0 || strings.Count(r.Stdout, "2 up") != 4 || strings.Count(r.Stdout, "8 of 10 addresses left") != 2 {
			return errors.New(r.String())
		}
		t.Log(r.Stdout)
		return nil
	})
	c.tells(t, "check", 0)
}

// servicesOutlastMistakes: none of these inventories cuts off a client.
func (c *cluster) servicesOutlastMistakes(t *testing.T) {
	right := c.shape
	with := func(block string) {
		s := right
		s.Services = map[string]string{"f5-a": right.Services["f5-a"], "f5-b": block}
		c.set(t, s)
	}
	defer c.set(t, right)
	with(strings.Replace(right.Services["f5-b"], labkit.BigIPPassword, "a-wrong-password", 1))
	c.tells(t, "apply --auto-approve", 1, "f5-b", "refuses the login", "fix:")
	with(labkit.Services("203.0.113.40"))
	c.tells(t, "apply --auto-approve", 1, "the inventory takes that away")
	with("")
	c.apply(t)
	c.tells(t, "check", 2, "f5-b: the controller goes on")
	c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
	c.set(t, right)
	c.apply(t)
}

func (c *cluster) unservedIsNamed(t *testing.T) {
	c.kubectl(t, "expose", "deployment", "web", "--name=astray", "--type=LoadBalancer", "--port=80", "--load-balancer-ip=198.51.100.1")
	labkit.Await(t, time.Minute, "`drover check` to name the Service", func() error {
		if r := c.drover(t, "check"); r.Code != 0 || !strings.Contains(r.Stdout, "warning: Service default/astray") {
			return errors.New(r.String())
		}
		return nil
	})
	c.tells(t, "status", 0, "notice: Service default/astray", "198.51.100.1")
	c.kubectl(t, "delete", "service", "astray", "--timeout=30s")
}

// unusableIsNamed cuts the masters off from the management API of one router.
func (c *cluster) unusableIsNamed(t *testing.T) {
	rule := " OUTPUT -p tcp -d " + c.address("f5-b") + " --dport 443 -j REJECT --reject-with tcp-reset"
	checks := func(code int, says string) {
		labkit.Await(t, 2*time.Minute, fmt.Sprint("`drover check` to end with ", code), func() error {
			if r := c.drover(t, "check"); r.Code != code || !strings.Contains(r.Stdout+r.Stderr, says) {
				return errors.New(r.String())
			}
			return nil
		})
	}
	c.ssh(t, "kube-master-1", "iptables -I"+rule)
	checks(2, "f5-b: the controller cannot use it")
	c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
	c.ssh(t, "kube-master-1", "iptables -D"+rule)
	checks(0, "")
}

func (c *cluster) servicesDeleted(t *testing.T) {
	c.kubectl(t, "delete", "service", "web", "datagrams", "--timeout=60s", "--request-timeout=70s")
	labkit.Await(t, 10*time.Second, "the objects of the Services to be gone", func() error { return c.onlyOthersLeft(t) })
}

func (c *cluster) resetEmptiesBigIPs(t *testing.T) {
	c.expose(t)
	c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
	if c.onlyOthersLeft(t) == nil {
		t.Error("the objects of the Service are not seen")
	}
	c.tells(t, "reset --with-workloads --confirm "+c.Name, 0, "the virtual servers of 1 Service")
	if err := c.onlyOthersLeft(t); err != nil {
		t.Error(err)
	}
}

// onlyOthersLeft returns an error unless the partition of each router has the pool of others, and nothing else.
func (c *cluster) onlyOthersLeft(t *testing.T) error {
	var errs []error
	for _, router := range c.routers() {
		var names []string
		for _, kind := range []string{"virtual", "virtual-address", "pool", "node", "monitor/tcp", "monitor/http", "monitor/gateway-icmp"} {
			var found struct {
				Items []struct{ Name, Partition string }
			}
			if err := json.Unmarshal(c.manage(t, router, http.MethodGet, kind, ""), &found); err != nil {
				t.Fatal(err)
			}
			for _, item := range found.Items {
				if item.Partition == labkit.Partition {
					names = append(names, kind+" "+item.Name)
				}
			}
		}
		if !slices.Equal(names, []string{"pool of-others"}) {
			errs = append(errs, fmt.Errorf("%s has %q", router, names))
		}
	}
	return errors.Join(errs...)
}

// manage sends a request for a collection of tm/ltm to a router's management API, as its administrator.
func (c *cluster) manage(t *testing.T, router, method, collection, body string) []byte {
	t.Helper()
	answer, err := labkit.Manage(t.Context(), "https://"+c.address(router), "admin", method, "ltm/"+collection, body)
	if err != nil {
		t.Fatal(err)
	}
	return []byte(answer)
}
