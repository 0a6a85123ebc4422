package labtest

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
	"github.com/droverctl/drover/inventory/tiertest"
)

const (
	autoscaleExample = "../../../examples/autoscale/"
	prometheus       = "/usr/bin/prometheus"
	// The bounds of the example's HorizontalPodAutoscaler.
	fewestPods, mostPods = 2, 4
)

// The files of examples/autoscale, unchanged, with the real Prometheus and prometheus-adapter.
func TestAutoscaleExample(t *testing.T) {
	suite.Need(t)
	tiertest.Program(t, prometheus)
	adapter := buildAdapter(t)
	c := begin(t, autoscaleLab, shape{Masters: 1, Nodes: 1, Routers: 1, Services: map[string]string{"f5-a": labkit.Services("203.0.113.10-203.0.113.19")}})
	c.bootstrap(t)
	defer func() {
		if t.Failed() {
			t.Log(c.tryKubectl(t, "", "describe", "hpa,service,pods,apiservice", "--all-namespaces", "-l", "k8s-app notin (kube-dns, calico-node, calico-kube-controllers),!kube-aggregator.kubernetes.io/automanaged"))
			t.Log(c.tryKubectl(t, "", "logs", "-n", "kube-system", "monitoring", "--all-containers", "--prefix", "--tail=30"))
		}
	}()
	c.exposeMetrics(t)
	c.kubectlIn(t, readFile(t, autoscaleExample+"web.yaml"), "apply", "-f", "-")
	c.monitor(t, adapter)

	limited := c.followScaling(t, "hpa/web", `{.status.conditions[?(@.type=="ScalingLimited")].reason}`)
	limited.await(t, 3*time.Minute, "the autoscaler to read the metric, and to want fewer pods than it may", "TooFewReplicas")
	wanted, ready := c.followScaling(t, "deployment/web", "{.spec.replicas}"), c.followScaling(t, "deployment/web", "{.status.readyReplicas}")
	ready.await(t, time.Minute, "the fewest pods", strconv.Itoa(fewestPods))
	c.answeredWithin(t, 10*time.Second, "web", c.askByHTTP)

	stop := c.loadWeb(t)
	ready.await(t, 3*time.Minute, "the most pods", strconv.Itoa(mostPods))
	limited.await(t, 2*time.Minute, "the autoscaler to want more pods than it may", "TooManyReplicas")
	t.Log(c.kubectl(t, "get", "hpa", "web"))
	for _, metric := range []string{"bigip_requests_per_second", "bigip_connections_per_second"} {
		t.Log(c.kubectl(t, "get", "--raw", "/apis/custom.metrics.k8s.io/v1beta1/namespaces/default/services/web/"+metric))
	}
	stop()
	ready.await(t, 4*time.Minute, "the fewest pods again", strconv.Itoa(fewestPods))
	limited.await(t, time.Minute, "the autoscaler to want fewer pods than it may", "TooFewReplicas")

	t.Log("replicas:", wanted.values())
	for _, text := range wanted.values() {
		if n, _ := strconv.Atoi(text); n < fewestPods || n > mostPods {
			t.Errorf("the Deployment was scaled to %s", text)
		}
	}
}

// buildAdapter returns the path of prometheus-adapter. The first time, it compiles for some minutes.
func buildAdapter(t *testing.T) string {
	return compile(t, "-modfile=testdata/prometheus-adapter.mod", "-buildvcs=false", "-ldflags=-s -w", "sigs.k8s.io/prometheus-adapter/cmd/adapter")
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// exposeMetrics shows that the master's port is closed to other hosts until the inventory opens it.
func (c *cluster) exposeMetrics(t *testing.T) {
	scrape := "curl -fsS -m 10 -o /dev/null http://" + c.address("kube-master-1") + ":10271/metrics; echo $?"
	if code := c.ssh(t, "kube-node-1", scrape); code != "7" {
		t.Errorf("without expose_metrics, curl ends with %s, and not with 7 for a refused connection", code)
	}
	s := c.shape
	s.ExposeMetrics = c.address("kube-node-1") + "/32" // its pods' requests leave with that address
	c.set(t, s)
	c.apply(t)
	if code := c.ssh(t, "kube-node-1", scrape); code != "0" {
		t.Fatalf("with expose_metrics, curl ends with %s", code)
	}
	if code := c.ssh(t, "kube-master-1", scrape); code == "0" {
		t.Error("an address that expose_metrics does not name gets the metrics")
	}
}

// monitor runs Prometheus and the adapter in a pod. The lab has no images of them, so the pod mounts them from its node.
func (c *cluster) monitor(t *testing.T, adapter string) {
	for name, path := range map[string]string{
		"prometheus": prometheus, "prometheus-adapter": adapter, "prometheus.yml": autoscaleExample + "prometheus.yml", "adapter.yml": autoscaleExample + "adapter.yml",
	} {
		if r := c.RunIn(t, readFile(t, path), "ssh", "kube-node-1", asRoot("install -D /dev/stdin /opt/monitoring/"+name)); r.Code != 0 {
			t.Fatal(r)
		}
	}
	c.kubectlIn(t, strings.NewReplacer(
		"$IMAGE", c.Components(t).Image(t, "registry.k8s.io/e2e-test-images/agnhost").Name, "$MASTER", c.address("kube-master-1"),
	).Replace(readFile(t, "testdata/monitoring.yaml")), "apply", "-f", "-")
	c.kubectl(t, "wait", "--for=condition=Available", "apiservice/v1beta1.custom.metrics.k8s.io", "--timeout=120s", "--request-timeout=130s")
}

// loadWeb sends 50 requests a second from behind the BIG-IP until stop is called, which expects that all were
// answered and counted.
func (c *cluster) loadWeb(t *testing.T) (stop func()) {
	address, err := c.addressOn(t, "web", 0)
	if err != nil {
		t.Fatal(err)
	}
	a := &asking{name: "f5-a-client asks " + address, to: []string{address}, client: c.clientAt("f5-a-client"), amiss: sync.OnceValue(c.paths)}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for range 2 {
		wg.Go(func() { a.run(ctx) })
	}
	return func() {
		cancel()
		wg.Wait()
		a.tell(t)
		labkit.Await(t, time.Minute, "all requests to be counted", func() error {
			line, err := c.try(t.Context(), "kube-master-1", "curl -fsS http://127.0.0.1:10271/metrics | grep ^drover_bigip_service_requests_total")
			var counted int
			// Some requests have come before, to see that the Service answers.
			if !match(line, `drover_bigip_service_requests_total{bigip="f5-a",namespace="default",service="web"} %d`, &counted) || counted < a.asked || counted > a.asked+10 {
				return fmt.Errorf("%d were sent, and the metric is %q (%v)", a.asked, line, err)
			}
			t.Log(line)
			return nil
		})
	}
}

// field is a field of an object, with all values that it has had.
type field struct{ watch *labkit.Background }

// followScaling watches a field until the test ends.
func (c *cluster) followScaling(t *testing.T, object, jsonPath string) field {
	return field{labkit.Start(t, c.kubectlPath, c.kubectlArgs("get", object, "--watch", "--request-timeout=0", "-o", "jsonpath="+jsonPath+`{"\n"}`)...)}
}

func (f field) values() []string { return slices.Compact(strings.Fields(f.watch.Stdout.String())) }

func (f field) await(t *testing.T, limit time.Duration, what, value string) {
	t.Helper()
	began := time.Now()
	labkit.Await(t, limit, what, func() error {
		if all := f.values(); len(all) == 0 || all[len(all)-1] != value {
			return fmt.Errorf("the values were %q %s", all, f.watch.Stderr.String())
		}
		return nil
	})
	t.Logf("waited %s for %s", time.Since(began).Round(time.Second), what)
}
