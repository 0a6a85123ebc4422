package observed

import (
	"context"
	"slices"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/health"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// askUnits asks the active units of all hosts whether they work. The function that it returns waits for them, and adds
// their answers to the probes.
func (c *collector) askUnits(ctx context.Context) (record func()) {
	if !c.want.Units {
		return func() {}
	}
	var hosts []inventory.Host
	var probes []probe.Snapshot
	for _, h := range c.Cluster.Hosts() {
		if snap, probed := c.Probes[h.Name]; probed {
			hosts, probes = append(hosts, h), append(probes, snap)
		}
	}
	c.unitFails = make(chan struct{})
	fails := sync.OnceFunc(func() { close(c.unitFails) })
	answers := make([]map[string]health.Answer, len(hosts))
	var asked sync.WaitGroup
	asked.Go(func() {
		c.Fleet.Each(inventory.Names(hosts), func(i int, name string) error {
			units := probes[i].Units
			active := slices.DeleteFunc(health.Units(), func(u string) bool { return units[u].Active != "active" })
			found := health.Ask(ctx, c.Fleet.Reader(name), c.Cluster, hosts[i], active)
			for _, u := range health.Units() {
				// HAProxy's workers serve on without their main process, and sshd may forbid the question.
				if slices.Contains(probes[i].Running.Frozen, u) && found[u].Verdict != health.Silent {
					found[u] = health.Answer{Verdict: health.Silent, Text: "does not answer: a signal has stopped its main process"}
				}
				if v := found[u].Verdict; v == health.Silent || v == health.Unhealthy || units[u].Load == "loaded" && units[u].Active != "active" {
					fails()
				}
			}
			answers[i] = found
			return nil
		})
	})
	return func() {
		asked.Wait()
		for i, h := range hosts {
			if snap, probed := c.Probes[h.Name]; probed {
				snap.Running.Answers = answers[i]
				c.Probes[h.Name] = snap
			}
		}
	}
}
