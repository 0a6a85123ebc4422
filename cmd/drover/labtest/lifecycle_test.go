package labtest

import (
	"testing"
	"time"
)

// drover's main job on one cluster: a bootstrap, a Service asked through the BIG-IPs, a node added and removed, and
// a reset. The steps go on from each other.
func TestFromBootstrapToReset(t *testing.T) {
	c := beginServices(t, 2)
	v := &visits{cluster: c, full: c.shape, alone: c.shape}
	v.alone.Missing = []string{guest}
	bare := map[string][]string{}
	for _, node := range c.nodes() {
		c.others(t, node)
		bare[node] = c.disk(t, node)
	}
	c.set(t, v.alone)
	for _, step := range []struct {
		name string
		do   func(t *testing.T)
	}{
		{"bootstrap", func(t *testing.T) { c.bootstrap(t) }},
		{"a Service", c.exposed},
		{"UDP", c.datagramsAnswered},
		{"a node is added", func(t *testing.T) {
			c.set(t, v.full)
			v.added(t, guest)
		}},
		{"the pods move to it", func(t *testing.T) {
			c.kubectl(t, "cordon", "kube-node-1")
			defer c.kubectl(t, "uncordon", "kube-node-1")
			c.losesNoRequest(t, (*asking).run, c.rolledOut("rollout restart deployment/web"))
		}},
		{"it is removed", func(t *testing.T) {
			v.goes(t, guest)
			c.set(t, v.alone)
			c.isBare(t, guest, bare[guest])
			c.servicesShown(t)
			c.answeredWithin(t, 5*time.Second, "web", c.askByHTTP)
		}},
		{"the Services are deleted", c.servicesDeleted},
		{"reset", func(t *testing.T) {
			c.resetEmptiesBigIPs(t)
			c.isBare(t, "kube-node-1", bare["kube-node-1"])
		}},
	} {
		if !t.Run(step.name, step.do) {
			c.explainFailure(t)
			t.FailNow()
		}
	}
}
