package labtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// BenchmarkTakenOut measures for how long a pod gets new connections after its EndpointSlice has said that it should not:
// through a BIG-IP that takes 40 ms for a write, first with the drover of 98f26887, and through kube-proxy. Each figure is the
// median of ten.
func BenchmarkTakenOut(b *testing.B) {
	binary := formerDrover(b, "98f26887")
	b.Setenv("DROVER", newerDrover(b))
	c := begin(b, benchLab, shape{Masters: 1, Nodes: 1, Routers: 1, Services: map[string]string{"f5-a": labkit.Services("203.0.113.10")}})
	b.Cleanup(func() { c.Run(b, "down") })
	c.madeBy(b, binary)
	c.login(b)
	c.Must(b, "bigip", "f5-a", "slow", "40ms")
	c.Must(b, "bigip", "f5-a", "by-path") // for the former drover
	c.kubectlIn(b, list(b, []any{deployment("blue", 3, c.web(b))}), "apply", "-f", "-")
	// By a gate of its own, green turns unready and goes on answering.
	c.kubectlIn(b, list(b, []any{map[string]any{
		"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": "green", "labels": map[string]string{"app": "green"}},
		"spec": map[string]any{"containers": []any{c.web(b)}, "readinessGates": []any{map[string]string{"conditionType": "example.com/serves"}}},
	}}), "apply", "-f", "-")
	c.kubectlIn(b, service("default", "web", "80/TCP>8080", ""), "apply", "-f", "-")
	selects := func(app string) func() {
		return func() { c.kubectl(b, "set", "selector", "service", "web", "app="+app) }
	}
	serves := func(status string) func() {
		return func() {
			c.kubectl(b, "patch", "pod", "green", "--subresource=status", "-p", `{"status": {"conditions": [{"type": "example.com/serves", "status": "`+status+`"}]}}`)
		}
	}
	serves("True")()
	c.kubectl(b, "wait", "pods", "--all", "--for=condition=Ready", "--timeout=40s", "--request-timeout=50s")
	medians := map[string]float64{}
	for _, who := range []string{"former", "drover"} {
		var times [2][2][]float64
		for range 10 {
			for i, change := range []struct {
				app       string
				do, after func()
			}{{"blue", selects("green"), func() {}}, {"green", serves("False"), serves("True")}} {
				selects(change.app)()
				for way, took := range c.takenOut(b, change.app, change.do) {
					times[i][way] = append(times[i][way], took.Seconds())
				}
				change.after()
			}
		}
		for i, change := range []string{"selector", "unready"} {
			for way, name := range []string{who, "kube-proxy"} {
				slices.Sort(times[i][way])
				medians[change+"-"+name] = (times[i][way][4] + times[i][way][5]) / 2
				b.ReportMetric(medians[change+"-"+name], change+"-"+name+"-s")
			}
		}
		c.apply(b)
	}
	for _, change := range []string{"selector", "unready"} {
		b.ReportMetric(medians[change+"-drover"]/medians[change+"-former"], change+"-ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// takenOut makes a change once the pods of app alone answer. It returns the times from the EndpointSlice without a ready one of
// them to the last connection that they have answered: at the virtual address, and at the cluster IP.
func (c *cluster) takenOut(b *testing.B, app string, change func()) (took [2]time.Duration) {
	ctx, cancel := context.WithTimeout(b.Context(), 2*time.Minute)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	var mu sync.Mutex
	var last, lastOther [2]time.Time
	for way, address := range []string{"203.0.113.10", c.kubectl(b, "get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")} {
		lastOther[way] = time.Now()
		asking.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				began := time.Now()
				answer, _ := c.page(b, "f5-a-client", "http://"+address+"/hostname")
				if mu.Lock(); strings.HasPrefix(answer, app) {
					last[way] = began
				} else {
					lastOther[way] = time.Now()
				}
				mu.Unlock()
			}
		})
	}
	quiet := func(what string, times *[2]time.Time) {
		labkit.Await(b, time.Minute, what, func() error {
			mu.Lock()
			defer mu.Unlock()
			if since := min(time.Since(times[0]), time.Since(times[1])); since < 2*time.Second {
				return fmt.Errorf("only for %s", since)
			}
			return nil
		})
	}
	quiet(app+" alone to answer", &lastOther)
	config := c.config(b, "", c.at("kube-master-1")+":6443")
	config.GroupVersion, config.NegotiatedSerializer = nil, nil
	watch, err := kubernetes.NewForConfigOrDie(config).DiscoveryV1().EndpointSlices("default").Watch(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=web"})
	if err != nil {
		b.Fatal(err)
	}
	changed := make(chan time.Time, 1)
	go func() {
		defer close(changed)
		for event := range watch.ResultChan() {
			if s, is := event.Object.(*discoveryv1.EndpointSlice); is && !slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool {
				return strings.HasPrefix(e.TargetRef.Name, app) && *e.Conditions.Ready
			}) {
				changed <- time.Now()
				return
			}
		}
	}()
	change()
	at, seen := <-changed
	if !seen {
		b.Fatal("the EndpointSlice has not changed")
	}
	quiet(app+" to answer no more", &last)
	cancel()
	asking.Wait()
	return [2]time.Duration{max(last[0].Sub(at), 0), max(last[1].Sub(at), 0)}
}
