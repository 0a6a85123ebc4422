package labtest

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A node in another subnet is refused. With a waiver it takes no pods until its gateway routes them both ways.
func TestNodeBehindAGateway(t *testing.T) {
	c := begin(t, accidentLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	c.spares(t, 0, 1)
	far := c.behindGateway(t, newcomer)
	gateway := "the gateway " + strings.Fields(c.ssh(t, newcomer, "ip route show default"))[2]
	c.bootstrap(t)
	c.proofNeedsNoDNS(t)
	c.Nodes++
	c.listAt(t, newcomer, far)
	const add = "node add --auto-approve " + newcomer
	if r := c.drover(t, strings.Fields(add)...); r.Code == 0 || !strings.Contains(r.Stdout+r.Stderr, `waive "behind-gateway" for `+newcomer) {
		t.Fatalf("want a refusal: %s", r)
	}
	if nodes := c.kubectl(t, "get", "nodes", "-o", "name"); strings.Contains(nodes, newcomer) {
		t.Fatalf("it was refused, and has a Node: %s", nodes)
	}

	c.Waived = []string{"behind-gateway"}
	c.set(t, c.shape)
	c.tells(t, add, 1, "does not answer", gateway)
	c.tells(t, "status", 2, "Ready, HELD", gateway)
	goThere := func(name string) bool {
		c.kubectlIn(t, list(t, []any{deployment(name, 2, c.web(t))}), "apply", "-f", "-")
		c.kubectl(t, "rollout", "status", "deployment/"+name, "--timeout=90s", "--request-timeout=100s")
		return strings.Contains(c.kubectl(t, "get", "pods", "-o", "jsonpath={.items[*].spec.nodeName}"), newcomer)
	}
	if goThere("early") {
		t.Error("a replica is on the node that is cut off")
	}
	c.oneWayIsNoProof(t, add)

	c.follow(t, operator{supplies: func(t *testing.T, problem string) bool {
		if !strings.Contains(problem, gateway) {
			t.Errorf("the first problem is not the gateway: %s", problem)
		}
		c.gatewayRoutesPods(t)
		c.gatewayRoute(t, serviceCIDR, far)
		return false
	}})
	if !goThere("late") {
		t.Error("no replica is on the node that has joined")
	}
	c.kubectl(t, "exec", "on-"+newcomer, "--", "/agnhost", "connect", "--timeout=10s", "on-kube-node-1.default.svc:80")
	c.Waived = nil
	c.set(t, c.shape)
	c.tells(t, "preflight", 0, gateway)
	c.tells(t, "check", 0)
}

// proofNeedsNoDNS has the only node join anew, while CoreDNS and Calico's controllers can run nowhere else.
func (c *cluster) proofNeedsNoDNS(t *testing.T) {
	t.Helper()
	c.kubectl(t, "cordon", "kube-master-1")
	c.tells(t, "reset kube-node-1 --with-workloads --confirm "+c.Name, 0)
	c.kubectl(t, "delete", "pods", "-n", "kube-system", "-l", "k8s-app in (kube-dns,calico-kube-controllers)", "--force")
	run := labkit.Start(t, "env", "DROVER_INVENTORY="+c.path(), os.Getenv("DROVER"), "apply", "--auto-approve")
	labkit.Await(t, 3*time.Minute, "the proof to pass", func() error {
		if out := run.Stdout.String() + run.Stderr.String(); !regexp.MustCompile(`block:kube-node-1 +(created|updated)`).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	c.kubectl(t, "uncordon", "kube-master-1")
	if <-run.Ended; run.Result().Code != 0 {
		t.Fatal(run.Result())
	}
}

// oneWayIsNoProof gives the gateway only the route to the newcomer's pods. The command has to wait for the way back.
func (c *cluster) oneWayIsNoProof(t *testing.T, command string) {
	t.Helper()
	block := c.kubectl(t, "get", "blockaffinities", "-o", `jsonpath={.items[?(@.spec.node=="`+newcomer+`")].spec.cidr}`)
	c.gatewayRoute(t, block, c.at(newcomer))
	dns := c.kubectl(t, "get", "service", "-n", "kube-system", "kube-dns", "-o", "jsonpath={.spec.clusterIP}")
	run := labkit.Start(t, "env", append([]string{"DROVER_INVENTORY=" + c.path(), os.Getenv("DROVER")}, strings.Fields(command)...)...)
	labkit.Await(t, 90*time.Second, "drover to miss the way to CoreDNS", func() error {
		if out := run.Stdout.String() + run.Stderr.String(); !strings.Contains(out, dns+" does not answer") {
			return errors.New(out)
		}
		return nil
	})
	if err := run.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	<-run.Ended
}
