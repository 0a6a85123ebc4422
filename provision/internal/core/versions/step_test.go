package versions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// member returns a host with programs, given as "kubelet=1.37.2 etcd=3.6.16".
func member(programs string, last Record) probe.Snapshot {
	s := probe.Snapshot{Texts: map[string]string{membership.Path: "cluster=c\n", Path: "calico=3.30.1\n"}, Files: map[string]probe.File{}}
	for _, word := range strings.Fields(programs) {
		program, version, _ := strings.Cut(word, "=")
		s.Files[link(program)] = probe.File{Link: version}
	}
	if last.Number > 0 {
		s.Texts[RecordPath] = string(last.Text())
	}
	return s
}

func TestNextStep(t *testing.T) {
	const old, upgraded = "kubelet=1.36.7 etcd=3.6.16 containerd=2.2.9", "kubelet=1.37.2 etcd=3.7.4 containerd=2.2.9"
	up := Record{}.With(Step{Moves: []Move{{Kubernetes, "1.36.7", "1.37.2"}}})
	down := up.With(Step{Back: true, Moves: []Move{{Kubernetes, "1.37.2", "1.36.7"}}})
	back := Request{Back: true}
	for name, test := range map[string]struct {
		inventory    string // Kubernetes, etcd, containerd and Calico
		master, node string
		last         Record
		request      Request
		want         string // the moves, and after a semicolon the later ones; or a part of the refusal
	}{
		"nothing":                   {"1.36.7 3.6.16 2.2.9 3.30.1", old, old, Record{}, Request{}, "; "},
		"patches go along":          {"1.37.2 3.6.17 2.2.9 3.30.2", old, old, Record{}, Request{}, "kubernetes 1.36.7 → 1.37.2, etcd 3.6.16 → 3.6.17; "},
		"one minor at a time":       {"1.37.2 3.7.4 2.3.8 3.31.0", old, old, Record{}, Request{}, "etcd 3.6.16 → 3.7.4; containerd 2.2.9 → 2.3.8, calico 3.30.1 → 3.31.0, kubernetes 1.36.7 → 1.37.2"},
		"what is begun is first":    {"1.37.2 3.7.4 2.2.9 3.30.1", old + " kube-apiserver=1.37.2", old, up, Request{}, "kubernetes 1.36.7 → 1.37.2; etcd 3.6.16 → 3.7.4"},
		"no minor is skipped":       {"1.38.0 3.6.16 2.2.9 3.30.1", old, old, Record{}, Request{}, "1.38.0 is not the next after 1.36.7"},
		"nor one of etcd":           {"1.36.7 3.8.0 2.2.9 3.30.1", old, old, Record{}, Request{Via: []string{"3.7.4"}}, "3.8.0 is not the next after 3.6.16"},
		"via":                       {"1.38.0 3.6.16 2.2.9 3.30.1", old, old, Record{}, Request{Via: []string{"1.37.2"}}, "kubernetes 1.36.7 → 1.37.2; kubernetes 1.37.2 → 1.38.0"},
		"a straggler comes first":   {"1.38.0 3.7.4 2.2.9 3.30.1", upgraded, "kubelet=1.36.7", up, Request{}, "kubernetes 1.36.7 → 1.37.2; kubernetes 1.37.2 → 1.38.0"},
		"earlier needs --back":      {"1.37.2 3.6.16 2.2.9 3.30.1", upgraded, upgraded, up, Request{}, "3.6.16 is an earlier minor version"},
		"back by the record":        {"1.37.2 3.7.4 2.2.9 3.30.1", upgraded, upgraded, up, back, "kubernetes 1.37.2 → 1.36.7; "},
		"back of what is paused":    {"1.37.2 3.7.5 2.2.9 3.30.1", upgraded, "kubelet=1.36.7", up, back, "kubernetes 1.37.2 → 1.36.7; "},
		"back of what is not begun": {"1.37.2 3.7.4 2.3.8 3.30.1", upgraded, upgraded, up, back, "the upgrade to containerd 2.3.8 has changed nothing yet"},
		"a straggler by two":        {"1.37.2 3.7.4 2.2.9 3.30.1", upgraded, "kubelet=1.35.4", up, Request{Via: []string{"1.36.7"}}, "kubernetes 1.35.4 → 1.37.2; "},
		"Calico is ended first":     {"1.36.7 3.7.4 2.2.9 3.31.0", old, old, Record{}.With(Step{Moves: []Move{{Calico, "3.30.1", "3.31.0"}}}), Request{}, "calico 3.30.1 → 3.31.0; etcd 3.6.16 → 3.7.4"},
		"back halfway":              {"1.37.2 3.6.16 2.2.9 3.30.1", old + " kube-apiserver=1.37.2", old, down, back, "kubernetes 1.37.2 → 1.36.7; "},
		"back twice is back once":   {"1.37.2 3.6.16 2.2.9 3.30.1", old, old, down, back, "; "},
		"back by the inventory":     {"1.37.2 3.6.16 2.2.9 3.30.1", upgraded, upgraded, up, back, "etcd 3.7.4 → 3.6.16; "},
		"back in reverse order":     {"1.36.7 3.6.16 2.2.9 3.30.1", upgraded, upgraded, up, back, "kubernetes 1.37.2 → 1.36.7; etcd 3.7.4 → 3.6.16"},
		"back without a record":     {"1.37.2 3.7.4 2.2.9 3.30.1", upgraded, upgraded, Record{}, back, "know of no upgrade"},
		"back by two":               {"1.35.4 3.7.4 2.2.9 3.30.1", upgraded, upgraded, Record{}, back, "may not read what 1.37.2 has written"},
		"back by one, and by one":   {"1.35.4 3.6.16 2.2.9 3.30.1", old, old, down, back, "may not read what 1.37.2 has written"},
		"Calico does not go back":   {"1.36.7 3.6.16 2.2.9 3.29.0", old, old, Record{}, back, "calico cannot go back"},
	} {
		v := strings.Fields(test.inventory)
		c := load(t, fmt.Sprintf("etcd { version = %q }\ncontainerd { version = %q }\ncalico { version = %q }\n", v[1], v[2], v[3]))
		c.Kubernetes, c.Where.Attrs["kubernetes"] = v[0], c.Where.Block
		step, problems := NextStep(c, map[string]probe.Snapshot{"m1": member(test.master, test.last), "n1": member(test.node, Record{})}, test.request)
		got := List(step.Moves) + "; " + List(step.Later)
		if problems != nil && !strings.Contains(problems.Error(), test.want) || problems == nil && got != test.want {
			t.Errorf("%s: %q, %v", name, got, problems)
		}
	}
}

// A host that has missed an earlier upgrade does not make the next one look begun: that would skip its checks.
func TestBegun(t *testing.T) {
	patched := Record{}.With(Step{Moves: []Move{{Kubernetes, "1.36.6", "1.36.7"}, {"runc", "1.0.0", "1.0.1"}}})
	up := patched.With(Step{Moves: []Move{{Kubernetes, "1.36.7", "1.37.2"}}})
	for name, test := range map[string]struct {
		master, node string
		last         Record
		want         bool
	}{
		"a straggler":           {"kubelet=1.36.7", "kubelet=1.36.6", patched, false},
		"a straggler with runc": {"kubelet=1.36.7 runc=1.0.1", "kubelet=1.36.7 runc=1.0.0", patched, false},
		"only recorded":         {"kubelet=1.36.7", "kubelet=1.36.7", up, false},
		"switched":              {"kubelet=1.36.7 kube-apiserver=1.37.2", "kubelet=1.36.7", up, true},
	} {
		c := load(t, "runc { version = \"1.0.1\" }\n")
		c.Kubernetes, c.Where.Attrs["kubernetes"] = "1.37.2", c.Where.Block
		step, problems := NextStep(c, map[string]probe.Snapshot{"m1": member(test.master, test.last), "n1": member(test.node, Record{})}, Request{})
		if problems != nil || step.Begun != test.want {
			t.Errorf("%s: %+v, %v", name, step, problems)
		}
	}
}

// Only an upgrade begins a new minor version of Calico. Once it has, no other command brings the old one back.
func TestMinorOfCalico(t *testing.T) {
	c := load(t, "calico { version = \"3.31.0\" }\n")
	begun := Record{}.With(Step{Moves: []Move{{Calico, "3.30.1", "3.31.0"}}})
	for want, last := range map[string]Record{"3.30.1": {}, "3.31.0": begun} {
		if kept, _ := Keep(c, map[string]probe.Snapshot{"m1": member("", last)}, Command{}); kept.Calico.Version != want {
			t.Errorf("after %v: %s", last.Moves, kept.Calico.Version)
		}
	}
}

func TestRecordOfARunThatGoesOn(t *testing.T) {
	kubernetes, etcd := Move{Kubernetes, "1.36.7", "1.37.2"}, Move{Etcd, "3.6.16", "3.6.17"}
	first := Record{}.With(Step{Moves: []Move{kubernetes, etcd}})
	if again := first.With(Step{Moves: []Move{kubernetes}}); again.Number != 1 || len(again.Moves) != 2 {
		t.Errorf("the rest of it: %+v", again)
	}
	if other := first.With(Step{Moves: []Move{{Kubernetes, "1.36.7", "1.37.3"}}}); other.Number != 2 || other.Newest[Etcd] != "3.6.17" {
		t.Errorf("another version: %+v", other)
	}
}
