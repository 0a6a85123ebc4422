package versions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func load(t *testing.T, more string) *inventory.Cluster {
	t.Helper()
	path := filepath.Join(t.TempDir(), "c.hcl")
	text := more + `cluster "c" {
  masters = ["m1"]
}
kube_master "m1" { address = "10.0.0.1" }
kube_node "n1" { address = "10.0.0.2" }
kube_node "n2" { address = "10.0.0.3" }
`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, problems := inventory.Load(path)
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// What is written counts, then what most hosts have, and for images what masters tell, or what
// clusters had before any told.
func TestKeep(t *testing.T) {
	newer := *load(t, "runc { version = \"1.3.6\" }\n") // as of a drover that takes other versions for a new cluster
	newer.Kubernetes, newer.Etcd.Version, newer.CoreDNS.Version, newer.Calico.Version = "1.38.0", "3.7.0", "1.15.0", "3.31.0"
	host := func(containerd string, texts map[string]string) probe.Snapshot {
		s := probe.Snapshot{Texts: map[string]string{membership.Path: "cluster=c\nkubernetes=1.37.1\n"}, Files: map[string]probe.File{
			"/opt/drover/containerd/current": {Link: containerd}, "/opt/drover/runc/current": {Link: "1.2.0"},
		}}
		for path, text := range texts {
			s.Texts[path] = text
		}
		return s
	}
	if kept, _ := Keep(&newer, map[string]probe.Snapshot{"m1": {}}, Command{Upgrade: &Request{}}); kept != &newer {
		t.Error("a new cluster has versions of before")
	}
	seen := map[string]probe.Snapshot{"m1": host("2.2.1", map[string]string{Path: "calico=3.30.0\n"}), "n1": host("2.2.0", nil), "n2": host("2.2.1", nil)}
	seen["m1"].Files["/opt/drover/etcd/current"] = probe.File{Link: "3.6.8"}
	kept, problems := Keep(&newer, seen, Command{Upgrade: &Request{}})
	if problems != nil {
		t.Error(problems)
	}
	for what, pair := range map[string][2]string{
		"kubernetes": {kept.Kubernetes, "1.37.1"}, "etcd": {kept.Etcd.Version, "3.6.8"}, "containerd": {kept.Containerd.Version, "2.2.1"},
		"runc": {kept.Runc.Version, "1.3.6"}, "coredns": {kept.CoreDNS.Version, "1.14.7"}, "calico": {kept.Calico.Version, "3.30.0"},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s: %s, not %s", what, pair[0], pair[1])
		}
	}
	if newer.Etcd.Version != "3.7.0" {
		t.Error("the inventory was changed")
	}
	if again, _ := Keep(kept, seen, Command{Upgrade: &Request{}}); again != kept {
		t.Error("what does not differ is another inventory")
	}
	// An upgrade that was given up half-way: nobody can know what is wanted.
	delete(seen, "n2")
	if _, problems := Keep(&newer, seen, Command{Upgrade: &Request{}}); len(problems) != 1 || !strings.Contains(problems[0].Summary, "as many hosts have containerd 2.2.0 as have 2.2.1") {
		t.Errorf("%v", problems)
	}
}

// A bootstrap that was cut off before anything ran from images goes on with what it began with,
// also when another drover goes on.
func TestKeepAfterCutOff(t *testing.T) {
	began, newer := load(t, ""), *load(t, "")
	began.Calico.Version, newer.Calico.Version = "3.31.0", "3.32.0"
	seen := map[string]probe.Snapshot{"m1": {Texts: map[string]string{membership.Path: "cluster=c\n" + Text(began)}}}
	if kept, _ := Keep(&newer, seen, Command{}); kept.Calico.Version != "3.31.0" {
		t.Errorf("Calico %s", kept.Calico.Version)
	}
	seen["m1"].Texts[Path] = "calico=3.31.1\n" // the cluster was brought to another one since
	if kept, _ := Keep(&newer, seen, Command{}); kept.Calico.Version != "3.31.1" {
		t.Errorf("Calico %s", kept.Calico.Version)
	}
}

// A run about some nodes leaves alone what runs from images on all of them, and says so.
func TestKeepOfARunAboutSomeNodes(t *testing.T) {
	c := load(t, "calico { version = \"3.30.2\" }\nrunc { version = \"1.3.6\" }\n")
	seen := map[string]probe.Snapshot{"m1": {
		Texts: map[string]string{membership.Path: "cluster=c\n", Path: "calico=3.30.1\n"},
		Files: map[string]probe.File{"/opt/drover/runc/current": {Link: "1.3.0"}},
	}}
	kept, problems := Keep(c, seen, Command{Upgrade: &Request{}, SomeHosts: true})
	if kept.Calico.Version != "3.30.1" || kept.Runc.Version != "1.3.6" {
		t.Errorf("Calico %s, runc %s", kept.Calico.Version, kept.Runc.Version)
	}
	if len(problems) != 1 || problems.HasErrors() || !strings.Contains(problems[0].Summary, "calico stays 3.30.1") {
		t.Errorf("%v", problems)
	}
	if kept, problems := Keep(c, seen, Command{Upgrade: &Request{}}); kept.Calico.Version != "3.30.2" || problems != nil {
		t.Errorf("Calico %s, %v", kept.Calico.Version, problems)
	}
}

// Only an upgrade changes the versions of programs on hosts, and one line says that it waits.
func TestUpgradeWaits(t *testing.T) {
	written := func(kubernetes, etcd string) *inventory.Cluster {
		c := load(t, "etcd { version = \""+etcd+"\" }\n")
		c.Kubernetes, c.Where.Attrs["kubernetes"] = kubernetes, c.Where.Block
		return c
	}
	host := func(kubelet, etcd string) probe.Snapshot {
		return probe.Snapshot{Texts: map[string]string{membership.Path: "cluster=c\nkubernetes=1.37.2\n"}, Files: map[string]probe.File{
			"/opt/drover/kubelet/current": {Link: kubelet}, "/opt/drover/etcd/current": {Link: etcd},
		}}
	}
	old, upgraded := host("1.37.2", "3.6.16"), host("1.37.3", "3.6.17")
	server := host("1.37.2", "3.6.16")
	server.Files["/opt/drover/kube-apiserver/current"] = probe.File{Link: "1.38.0"}
	const goesOn = ". `drover upgrade` goes on, and `drover upgrade --back` returns"
	for name, test := range map[string]struct {
		inventory        *inventory.Cluster
		seen             map[string]probe.Snapshot
		kubernetes, etcd string // that a new host gets
		waits            string
	}{
		"nothing waits":               {written("1.37.2", "3.6.16"), map[string]probe.Snapshot{"m1": old, "n1": old}, "1.37.2", "3.6.16", ""},
		"both wait":                   {written("1.37.3", "3.6.17"), map[string]probe.Snapshot{"m1": old, "n1": old}, "1.37.2", "3.6.16", "an upgrade waits: kubernetes 1.37.2 → 1.37.3, etcd 3.6.16 → 3.6.17. `drover upgrade` makes it"},
		"one of three is left":        {written("1.37.3", "3.6.17"), map[string]probe.Snapshot{"m1": upgraded, "n1": upgraded, "n2": old}, "1.37.3", "3.6.17", "an upgrade is paused: kubernetes 1.37.2 → 1.37.3, etcd 3.6.16 → 3.6.17" + goesOn},
		"half of them are left":       {written("1.37.3", "3.6.16"), map[string]probe.Snapshot{"m1": host("1.37.3", "3.6.16"), "n1": old}, "1.37.3", "3.6.16", "an upgrade is paused: kubernetes 1.37.2 → 1.37.3" + goesOn},
		"back to a former one":        {written("1.37.2", "3.6.16"), map[string]probe.Snapshot{"m1": upgraded}, "1.37.3", "3.6.17", "an upgrade waits: kubernetes 1.37.3 → 1.37.2, etcd 3.6.17 → 3.6.16. `drover upgrade` makes it"},
		"another minor version":       {written("1.38.0", "3.6.16"), map[string]probe.Snapshot{"m1": old}, "1.37.2", "3.6.16", "an upgrade waits: kubernetes 1.37.2 → 1.38.0. `drover upgrade` makes it"},
		"an earlier minor version":    {written("1.36.7", "3.6.16"), map[string]probe.Snapshot{"m1": old}, "1.37.2", "3.6.16", "an upgrade waits: kubernetes 1.37.2 → 1.36.7. `drover upgrade --back` makes it"},
		"only the API server is done": {written("1.38.0", "3.6.16"), map[string]probe.Snapshot{"m1": server, "n1": old, "n2": old}, "1.38.0", "3.6.16", "an upgrade is paused: kubernetes 1.37.2 → 1.38.0" + goesOn},
	} {
		kept, problems := Keep(test.inventory, test.seen, Command{})
		waits := ""
		for _, p := range problems {
			waits += p.Summary
		}
		if kept.Kubernetes != test.kubernetes || kept.Etcd.Version != test.etcd || waits != test.waits || problems.HasErrors() {
			t.Errorf("%s: Kubernetes %s, etcd %s, %q", name, kept.Kubernetes, kept.Etcd.Version, waits)
		}
	}
}
