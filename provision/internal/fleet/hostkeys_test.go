package fleet

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/sim/puppetdbtest"
)

// attesting is a fleet of hosts n0, n1, … whose keys PuppetDB knows.
func attesting(pdb *puppetdbtest.Server, hosts int, warn func(string)) *Fleet {
	c := &inventory.Cluster{Name: "one", PuppetDB: inventory.DefaultPuppetDB()}
	c.PuppetDB.URL, c.PuppetDB.HostKeys = pdb.URL, true
	for n := range hosts {
		c.KubeNodes = append(c.KubeNodes, inventory.Host{Name: fmt.Sprintf("n%d", n), Certname: fmt.Sprintf("n%d.example.net", n)})
	}
	return New(c, Options{Warn: warn})
}

func keyed(n int, age time.Duration) puppetdbtest.Node {
	key := []byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x01k")
	node := puppetdbtest.Host(fmt.Sprintf("n%d.example.net", n), "one", "x", "192.0.2.1", key)
	node.FactsAt = time.Now().Add(-age) // PuppetDB tells the time in whole seconds
	return node
}

func TestAttest(t *testing.T) {
	pdb := puppetdbtest.ServePlain(t, keyed(0, time.Minute), keyed(1, 3*time.Hour+30*time.Second), keyed(2, -time.Hour))
	f := attesting(pdb, 4, func(text string) { t.Error(text) })
	hosts := f.cluster.KubeNodes
	f.prefetchHostKeys(t.Context(), hosts[:3])
	for n, want := range []string{"", "3h0m", "in the future", "no active host n3.example.net"} {
		a := f.hostKeys.attested(hosts[n])(t.Context())
		refused := a.Err != nil && want != "" && strings.Contains(a.Err.Error(), want) && len(a.Keys) == 0
		accepted := a.Err == nil && want == "" && len(a.Keys) == 1
		if !strings.HasPrefix(a.By, "PuppetDB's ssh fact of n") || !refused && !accepted {
			t.Errorf("n%d: %+v", n, a)
		}
	}
	if asked := pdb.Asked(); len(asked) != 2 { // n3 was not about to be connected to
		t.Errorf("asked %d times", len(asked))
	}
	f.prefetchHostKeys(t.Context(), hosts[:3]) // as another look of the same run
	if a := f.hostKeys.attested(hosts[0])(t.Context()); a.Err != nil || len(pdb.Asked()) != 2 {
		t.Errorf("%v, asked %d times", a.Err, len(pdb.Asked()))
	}
}

func TestPuppetDBIsNotQueriedWithoutNeed(t *testing.T) {
	pdb := puppetdbtest.ServePlain(t)
	f := attesting(pdb, 3, nil)
	hosts := f.cluster.KubeNodes
	hosts[0].SSH.HostKey, hosts[1].Certname = "ssh-ed25519 AAAA", ""
	for _, h := range hosts[:2] {
		if f.hostKeys.attested(h) != nil {
			t.Errorf("%s is asked about", h.Name)
		}
	}
	f.prefetchHostKeys(t.Context(), hosts[:2])
	for _, change := range []func(*inventory.PuppetDB){
		func(p *inventory.PuppetDB) { p.HostKeys = false }, func(p *inventory.PuppetDB) { p.URL = "" },
	} {
		c := *f.cluster
		change(&c.PuppetDB)
		other := New(&c, Options{})
		other.prefetchHostKeys(t.Context(), hosts[2:])
		if other.hostKeys.attested(hosts[2]) != nil {
			t.Error("it is asked")
		}
	}
	if len(pdb.Asked()) > 0 {
		t.Error("it was asked")
	}
}

// One warning is enough for all hosts, and a host that is given up does not wait for the answer.
func TestPuppetDBDoesNotAnswer(t *testing.T) {
	pdb := puppetdbtest.ServePlain(t)
	pdb.Inject(puppetdbtest.Fault{Hang: true})
	f := attesting(pdb, 2, nil)
	given, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("given up"))
	if a := f.hostKeys.attested(f.cluster.KubeNodes[0])(given); a.Err == nil || a.Err.Error() != "given up" {
		t.Errorf("%+v", a)
	}

	pdb.Inject(puppetdbtest.Fault{Status: 500})
	warned := make(chan string, 10)
	f = attesting(pdb, 2, func(text string) { warned <- text })
	f.prefetchHostKeys(t.Context(), f.cluster.KubeNodes)
	for _, h := range f.cluster.KubeNodes {
		if a := f.hostKeys.attested(h)(t.Context()); a.Err == nil || !strings.Contains(a.Err.Error(), "could not be asked") {
			t.Errorf("%+v", a)
		}
	}
	if len(warned) != 1 || !strings.Contains(<-warned, "500 Internal Server Error") {
		t.Error("one warning is wanted")
	}
}
