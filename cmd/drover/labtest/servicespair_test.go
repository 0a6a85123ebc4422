package labtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// Of a pair, the active unit is written to and the other is synced, before a failover and after it. Then the
// members become nodes.
func TestServicesOnAPair(t *testing.T) {
	urls := fmt.Sprintf(`urls = ["https://%s", "https://%s"]`, servicesLab.address("f5-a"), servicesLab.address("f5-b"))
	paired := func(more ...string) shape {
		return shape{Masters: 1, Nodes: 1, Routers: 2, Services: map[string]string{"f5-a": labkit.Services("203.0.113.10-203.0.113.19", append(more, urls)...)}}
	}
	c := begin(t, servicesLab, paired())
	c.bootstrap(t)
	defer c.explainFailure(t)
	c.exposed(t)
	c.bothUnitsHave(t, 2, ":8080")

	for _, active := range []string{"f5-b", "f5-a"} {
		before := slices.Concat(c.ltmWrites(t, "f5-a"), c.ltmWrites(t, "f5-b"))
		c.Must(t, "bigip", active, "failover")
		if state := c.BigIP(t, active).State; state != "active" {
			t.Fatalf("%s is %s", active, state)
		}
		c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
		c.awaitReading(t, active)
		if after := slices.Concat(c.ltmWrites(t, "f5-a"), c.ltmWrites(t, "f5-b")); !slices.Equal(before, after) {
			t.Errorf("%d writes before the failover, and now:\n%s", len(before), strings.Join(after, "\n"))
		}
		standby := c.BigIP(t, active).Peer
		before = c.ltmWrites(t, standby)
		c.losesNoRequest(t, (*asking).flatOut, c.rolledOut("rollout restart deployment/web"))
		c.bothUnitsHave(t, 2, ":8080")
		if after := c.ltmWrites(t, standby); !slices.Equal(before, after) {
			t.Errorf("the standby was written to:\n%s", strings.Join(after[len(before):], "\n"))
		}
	}

	c.set(t, paired(`members = "nodes"`))
	port := ":" + c.kubectl(t, "get", "service", "web", "-o", "jsonpath={.spec.ports[0].nodePort}")
	c.losesNoRequest(t, (*asking).flatOut, func(t *testing.T) {
		c.apply(t)
		c.bothUnitsHave(t, len(strings.Fields(c.kubectl(t, "get", "nodes", "-o", "name", "-l", "!node.kubernetes.io/exclude-from-external-load-balancers"))), port)
	})
	c.tells(t, "check", 0)
}

// bothUnitsHave waits until the units of a pair have the same members: so many, all at one port.
func (c *cluster) bothUnitsHave(t *testing.T, count int, port string) {
	t.Helper()
	labkit.Await(t, 2*time.Minute, fmt.Sprintf("both units to have %d members at %s", count, port), func() error {
		defer pause(t.Context())
		members := map[string][]string{}
		for _, unit := range c.routers() {
			for _, v := range c.BigIP(t, unit).Virtuals {
				for _, m := range v.Members {
					members[unit] = append(members[unit], m.Address)
				}
			}
		}
		if a := members["f5-a"]; len(a) != count || !slices.Equal(a, members["f5-b"]) || slices.ContainsFunc(a, func(m string) bool { return !strings.HasSuffix(m, port) }) {
			return fmt.Errorf("they have %v", members)
		}
		return nil
	})
}

// awaitReading waits until the controller has read a router's configuration anew.
func (c *cluster) awaitReading(t *testing.T, router string) {
	t.Helper()
	const requests = 35 // a reading takes about 15, and one may have begun
	before := c.BigIP(t, router).Requests
	labkit.Await(t, 3*time.Minute, "the controller to read "+router, func() error {
		defer pause(t.Context())
		if c.BigIP(t, router).Requests < before+requests {
			return errors.New("it has made few requests")
		}
		return nil
	})
}

// ltmWrites returns the writes to a router's pools, virtual servers and the like.
func (c *cluster) ltmWrites(t *testing.T, router string) []string {
	return slices.DeleteFunc(strings.Split(c.Must(t, "bigip", router, "writes"), "\n"), func(w string) bool { return !strings.Contains(w, "ltm/") })
}

// explainFailure logs how the Services are, if the test has failed.
func (c *cluster) explainFailure(t *testing.T) {
	if !t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	t.Logf("%s\n%s\n%s", c.tryKubectl(t, "", "get", "services,pods", "-o", "wide"), c.tryKubectl(t, "", "events", "--for=service/web"), c.drover(t, "bigip", "services"))
	for _, master := range c.masters() {
		journal, err := c.try(ctx, master, "journalctl -u drover-controller -n 60 -o cat")
		t.Log(master, journal, err)
	}
}
