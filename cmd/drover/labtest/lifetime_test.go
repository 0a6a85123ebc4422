package labtest

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

const (
	shortLifetime = 12 * time.Minute
	leftAlone     = 40 * time.Minute
)

// All leaf certificates last 12 minutes. The cluster serves for 40 minutes without drover, and without a failed request.
func TestCertificatesOutlastTheirLifetime(t *testing.T) {
	suite.Need(t)
	c := begin(t, threeLab, shape{Masters: 3, Nodes: 1, Routers: 1, CertificateLifetime: shortLifetime.String()})
	c.bootstrap(t)
	began, units := time.Now(), c.invocations(t)
	c.kubectl(t, "create", "configmap", "lifetime")
	failed, stop := c.askEachSecond(t, c.newService(t, "before"))
	defer stop()

	for tick, n := time.Tick(time.Minute), 0; ; n++ {
		ends := c.freshCertificates(t)
		now := c.invocations(t)
		for _, unit := range moved(units, now) {
			host, name, _ := strings.Cut(unit, " ")
			t.Errorf("%s was restarted:\n%s", unit, c.ssh(t, host, "journalctl -q -n 15 _SYSTEMD_INVOCATION_ID="+units[unit]+" _SYSTEMD_UNIT="+name))
		}
		units = now
		over := time.Since(began) >= leftAlone
		if n%3 == 0 || over {
			t.Logf("after %s: %d failed requests; the certificates end in\n%s", time.Since(began).Round(time.Second), failed.Load(), ends)
		}
		if failed.Load() >= 20 { // single failures do not end the test: what follows them helps to explain them
			t.Fatal("too many requests have failed")
		}
		if over {
			break
		}
		<-tick
	}

	c.kubectl(t, "create", "configmap", "afterwards")
	for pod := range strings.FieldsSeq(c.kubectl(t, "-n", "kube-system", "get", "pods", "-l", "k8s-app=calico-node", "-o", "name")) {
		logs := []string{"-n", "kube-system", "logs", "--tail=1", pod}
		r := c.tryKubectl(t, "", logs...)
		if strings.Contains(r.Stderr, ":10250: use of closed network connection") { // the API server has just loaded a new certificate
			r = c.tryKubectl(t, "", logs...)
		}
		if r.Code != 0 || r.Stdout == "" {
			t.Error(r)
		}
	}
	c.newService(t, "after")
	t.Log("a write, the logs of each host, and a new pod behind a new Service work")
	stop()
	if restarted := moved(units, c.invocations(t)); len(restarted) > 0 {
		t.Errorf("restarted: %v", restarted)
	}
	for _, verb := range []string{"certs", "check"} {
		r := c.drover(t, verb)
		if t.Log(r.Stdout); r.Code != 0 {
			t.Error(r)
		}
	}
}

// newService starts a pod behind a Service. It returns the Service's address once the client behind the BIG-IP and all
// hosts reach it, which shows that each kube-proxy watches the API.
func (c *cluster) newService(t *testing.T, name string) string {
	t.Helper()
	c.kubectlIn(t, list(t, []any{deployment(name, 1, c.web(t))}), "apply", "-f", "-")
	c.kubectl(t, "expose", "deployment", name, "--port=80", "--target-port=8080")
	c.kubectl(t, "rollout", "status", "deployment/"+name, "--timeout=180s", "--request-timeout=190s")
	address := c.kubectl(t, "get", "service", name, "-o", "jsonpath={.spec.clusterIP}")
	for _, from := range append(c.hosts(), c.routers()[0]+"-client") {
		labkit.Await(t, time.Minute, from+" to reach the Service "+name, func() error { return askOnce(t.Context(), c.clientAt(from), address) })
	}
	return address
}

// askEachSecond writes to the API and reads from it through a node's own endpoint, which spreads connections over the API
// servers, and asks a Service from behind the BIG-IP. Each request has a new connection, and none is repeated.
func (c *cluster) askEachSecond(t *testing.T, service string) (failed *atomic.Int64, stop func()) {
	t.Helper()
	api, err := plain(c.config(t, stayer, endpoint))
	if err != nil {
		t.Fatal(err)
	}
	const url = "https://" + endpoint + "/api/v1/namespaces/default/configmaps/lifetime"
	outside := c.clientAt(c.routers()[0] + "-client")
	ctx, cancel := context.WithCancel(t.Context())
	failed = new(atomic.Int64)
	var all sync.WaitGroup
	for name, ask := range map[string]func(n int) error{
		"writes":                func(n int) error { return patch(api, url, value(n)) },
		"reads":                 func(int) error { return getOK(api, url) },
		"requests to a Service": func(int) error { return askOnce(t.Context(), outside, service) },
	} {
		all.Go(func() {
			var n int
			var longest time.Duration
			for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
				at := time.Now()
				if err := ask(n); err != nil {
					failed.Add(1)
					t.Errorf("%s: one of the %s failed: %v", at.Format(time.TimeOnly), name, err)
				}
				n, longest = n+1, max(longest, time.Since(at))
			}
			t.Logf("%d %s, the longest in %s", n, name, longest.Round(time.Millisecond))
		})
	}
	return failed, func() { cancel(); all.Wait() }
}

func getOK(client *http.Client, url string) error {
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// invocations returns the invocation ID of each unit of drover's, by "HOST UNIT".
func (c *cluster) invocations(t *testing.T) map[string]string {
	t.Helper()
	const script = `cd /var/lib/drover/started; for f in *.drover; do echo "${f%.drover} $(systemctl show -P InvocationID "${f%.drover}")"; done`
	ids := map[string]string{}
	c.eachOutput(t, c.hosts(), script, func(host, out string) {
		for line := range strings.Lines(out) {
			unit, id, _ := strings.Cut(strings.TrimSpace(line), " ")
			ids[host+" "+unit] = id
		}
	})
	if want := 9*c.Masters + 4*c.Nodes; len(ids) != want {
		t.Fatalf("want %d units: %v", want, ids)
	}
	return ids
}

// freshCertificates ends the test unless each leaf certificate on the hosts is valid, and was issued for shortLifetime. It
// returns a line for each host with the time that some of them have left.
func (c *cluster) freshCertificates(t *testing.T) string {
	t.Helper()
	const script = `for f in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt /var/lib/kubelet/pki/*-current.pem; do
[ ! -e $f ] || { echo "@${f##*/}"; sed -n '/^-----BEGIN CERTIFICATE-----/,/^-----/p' $f; }; done`
	const backdated = 5 * time.Minute // by drover and by Kubernetes
	var lines strings.Builder
	leaves := 0
	for _, host := range c.hosts() {
		before := time.Now()
		out := c.ssh(t, host, script)
		fmt.Fprintf(&lines, "%s:", host)
		for _, text := range strings.Split(out, "@")[1:] {
			name, content, _ := strings.Cut(text, "\n")
			cert := parsed(t, content, x509.ParseCertificate)
			if cert.IsCA {
				continue
			}
			leaves++
			if time.Now().Before(cert.NotBefore) || !before.Before(cert.NotAfter) || cert.NotAfter.Sub(cert.NotBefore) > shortLifetime+backdated {
				t.Fatalf("%s: %s is valid from %s to %s\n%s", host, name, cert.NotBefore, cert.NotAfter,
					c.ssh(t, host, "journalctl -q -n 40 -u drover-controller -u kubelet"))
			}
			if name == "apiserver.crt" || strings.HasPrefix(name, "kubelet-") {
				fmt.Fprintf(&lines, " %s %s", name, cert.NotAfter.Sub(before).Round(time.Second))
			}
		}
		lines.WriteString("\n")
	}
	if want := 12*c.Masters + 2*c.Nodes; leaves != want {
		t.Fatalf("%d leaf certificates, want %d", leaves, want)
	}
	return strings.TrimSpace(lines.String())
}
