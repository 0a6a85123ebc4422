package labtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Clients behind two BIG-IPs ask as fast as they are answered, and none fails, whatever is done to the pods, the
// hosts, the controller and the management API. Only a node that dies costs requests, for five seconds at most.
func TestServicesLoseNoRequest(t *testing.T) {
	suite.Need(t)
	newer := newerDrover(t)
	c := begin(t, threeLab, shape{Masters: 3, Nodes: 2, Routers: 2, Services: independent()})
	c.bootstrap(t)
	c.exposed(t)
	rollout := c.rolledOut("rollout restart deployment/web")
	for _, s := range []struct {
		name    string
		changes []func(*testing.T)
	}{
		{"a rolling deployment", []func(*testing.T){rollout}},
		{"from 2 to 20 and back", []func(*testing.T){c.rolledOut("scale deployment/web --replicas=20"), c.rolledOut("scale deployment/web --replicas=2")}},
		{"node drain", []func(*testing.T){c.drainedFirst}},
		{"the leader is killed", []func(*testing.T){c.leaderKilled}},
		{"the controller is updated", []func(*testing.T){func(t *testing.T) { c.controllerUpdated(t, newer) }}},
		{"the management API is away", []func(*testing.T){c.apiAway}},
		{"a master is off", []func(*testing.T){c.leaderOff}},
	} {
		t.Run(s.name, func(t *testing.T) {
			defer c.explainFailure(t)
			c.losesNoRequest(t, (*asking).flatOut, s.changes...)
		})
	}
	t.Run("a node dies", c.nodeDies)
}

// newerVersion is newer than that of any checkout.
const newerVersion = "v999.0.0"

// newerDrover builds this drover with that version, so that it replaces the controllers.
func newerDrover(t testing.TB) string {
	return compile(t, "-ldflags=-s -w -X github.com/droverctl/drover/cmd/internal/cli.releaseVersion="+newerVersion, "github.com/droverctl/drover/cmd/drover")
}

// flatOut asks again as soon as it is answered.
func (a *asking) flatOut(ctx context.Context) {
	for ctx.Err() == nil {
		a.once(a.to[0])
	}
}

// during makes changes while a client behind each router asks the Service "web", at the pace of ask.
func (c *cluster) during(t *testing.T, ask func(*asking, context.Context), changes ...func(*testing.T)) (asked []*asking) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	then := sync.OnceValue(c.paths)
	for n, router := range c.routers() {
		address := c.mustAddressOn(t, "web", n)
		a := &asking{name: router + "-client asks " + address, to: []string{address}, client: c.clientAt(router + "-client"), amiss: then}
		asked = append(asked, a)
		wg.Go(func() { ask(a, ctx) })
	}
	for _, change := range changes {
		change(t)
	}
	return asked
}

func (c *cluster) losesNoRequest(t *testing.T, ask func(*asking, context.Context), changes ...func(*testing.T)) {
	for _, a := range c.during(t, ask, changes...) {
		a.tell(t)
	}
}

// rolledOut returns a step that runs a command of kubectl, and waits until the pods that it ends are gone.
func (c *cluster) rolledOut(command string) func(*testing.T) {
	return func(t *testing.T) {
		c.kubectl(t, strings.Fields(command)...)
		c.settled(t, "web")
	}
}

// settled waits until a Deployment has its pods, and no others.
func (c *cluster) settled(t *testing.T, deployment string) {
	t.Helper()
	c.kubectl(t, "rollout", "status", "deployment/"+deployment, "--timeout=180s", "--request-timeout=190s")
	labkit.Await(t, 2*time.Minute, "the former pods to be gone", func() error {
		if ending := c.kubectl(t, "get", "pods", "-l", "app="+deployment, "-o", "jsonpath={.items[*].metadata.deletionTimestamp}"); ending != "" {
			pause(t.Context()) // kubectl is costly
			return errors.New("some are being deleted")
		}
		return nil
	})
}

// spread sees to it that each of the two nodes has one of the two pods, and returns the address of the second node's.
func (c *cluster) spread(t *testing.T) string {
	t.Helper()
	for range 4 {
		pods := strings.Fields(c.kubectl(t, "get", "pods", "-l", "app=web", "--field-selector=spec.nodeName=kube-node-2", "-o", "jsonpath={.items[*].status.podIP}"))
		if len(pods) == 1 {
			return pods[0]
		}
		c.kubectl(t, "delete", "pod", c.kubectl(t, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[0].metadata.name}"), "--request-timeout=60s")
		c.settled(t, "web")
	}
	t.Fatal("the pods stay on one node")
	return ""
}

// drainedFirst: no pod is evicted until each BIG-IP drains its member, which one cannot at first.
func (c *cluster) drainedFirst(t *testing.T) {
	const node = "kube-node-2"
	member := c.spread(t) + ":8080"
	is := func(state string) {
		t.Helper()
		labkit.Await(t, 30*time.Second, member+" to be "+state, func() error {
			for _, router := range c.routers() {
				members := c.BigIP(t, router).Virtuals[0].Members
				if !slices.ContainsFunc(members, func(m labkit.BigIPMember) bool { return m.Address == member && m.State == state }) {
					return fmt.Errorf("%s has %v", router, members)
				}
			}
			return nil
		})
	}
	c.Must(t, "bigip", "f5-a", "api", "away")
	c.tells(t, "node drain "+node+" --auto-approve --timeout=10s", 1, "--skip-bigip-wait")
	c.Must(t, "bigip", "f5-a", "api", "running")
	is("draining")
	c.drive(t, "node", "uncordon", node)
	is("up")
	c.drive(t, "node", "drain", node, "--auto-approve")
	c.settled(t, "web")
	c.drive(t, "node", "uncordon", node)
}

// leader returns the master whose controller holds the Lease.
func (c *cluster) leader(t *testing.T) string {
	holder := c.kubectl(t, "-n", "kube-system", "get", "lease", "drover-controller", "-o", "jsonpath={.spec.holderIdentity}")
	master, _, _ := strings.Cut(holder, "_")
	return master
}

// leaderKilled kills the leader as a rollout begins. It is started again, and leads on.
func (c *cluster) leaderKilled(t *testing.T) {
	master := c.leader(t)
	c.kubectl(t, "rollout", "restart", "deployment/web")
	c.ssh(t, master, "systemctl kill -s KILL drover-controller")
	c.settled(t, "web")
	if after := c.leader(t); after != master {
		t.Errorf("the Lease had to expire: it was %s's, and is %s's", master, after)
	}
}

// controllerUpdated applies with a newer drover, and begins a rollout as the first controller is replaced.
func (c *cluster) controllerUpdated(t *testing.T, newer string) {
	runsNewer := func(master string) error {
		_, err := c.try(t.Context(), master, "curl -fsS http://127.0.0.1:10271/metrics | grep -F '"+newerVersion+"'")
		return err
	}
	apply := labkit.Start(t, newer, "-i", c.path(), "apply", "--auto-approve")
	labkit.Await(t, 2*time.Minute, "a newer controller", func() error { pause(t.Context()); return runsNewer("kube-master-1") })
	c.rolledOut("rollout restart deployment/web")(t)
	if r := apply.Result(); r.Code != 0 {
		t.Fatal(r)
	}
	for _, master := range c.masters() {
		if err := runsNewer(master); err != nil {
			t.Error(err)
		}
	}
}

// apiAway begins a rollout while the management API of one router is away for a minute.
func (c *cluster) apiAway(t *testing.T) {
	c.Must(t, "bigip", "f5-a", "api", "away")
	c.kubectl(t, "rollout", "restart", "deployment/web")
	time.Sleep(time.Minute)
	c.Must(t, "bigip", "f5-a", "api", "running")
	c.settled(t, "web")
}

// leaderOff pulls the plug of the master that leads, and deploys without it.
func (c *cluster) leaderOff(t *testing.T) {
	master := c.leader(t)
	c.Must(t, "power", "kill", master)
	labkit.Await(t, time.Minute, "the other masters to answer", func() error {
		if r := c.drover(t, "kubeconfig", "-"); r.Code != 0 {
			return errors.New(r.String())
		}
		return nil
	})
	c.login(t)
	c.rolledOut("rollout restart deployment/web")(t)
}

// nodeDies: only connections that are begun in the first five seconds may fail. The clients keep their pace, so that
// one that waits hides no other.
func (c *cluster) nodeDies(t *testing.T) {
	defer c.explainFailure(t)
	c.spread(t)
	var died time.Time
	for _, a := range c.during(t, (*asking).run, func(t *testing.T) {
		died = time.Now()
		c.Must(t, "power", "kill", "kube-node-2")
		labkit.Await(t, 3*time.Minute, "the BIG-IPs to lose its member", func() error {
			for _, router := range c.routers() {
				if members := c.BigIP(t, router).Virtuals[0].Members; len(members) != 1 {
					pause(t.Context())
					return fmt.Errorf("%s has %v", router, members)
				}
			}
			return nil
		})
	}) {
		lasted := max(a.lastFailed.Sub(died), 0)
		t.Logf("%s: %d of %d failed, the last was begun after %s", a.name, len(a.failed), a.asked, lasted.Round(time.Millisecond))
		if lasted > 5*time.Second {
			t.Errorf("%s: %q", a.name, slices.Max(a.failed))
		}
	}
}
