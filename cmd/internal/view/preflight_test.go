package view_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// What is found is told once, however many hosts have it; what is waived is told
// with its reason.
func TestPreflightText(t *testing.T) {
	s := readiness.Survey{Cluster: &inventory.Cluster{Name: "one"}, Unreachable: map[string]error{"n300": errors.New("no route")}}
	at := diag.Range{File: "a.hcl", Start: diag.Pos{Line: 3, Column: 5}}
	port := diag.Problem{Code: "port-taken", Host: "m1", Measured: "nginx", Wanted: "free", Summary: "port 6443 is taken", Fix: "stop it", At: &at}
	found := diag.Problems{port}
	for n := range 200 {
		name := fmt.Sprintf("n%d", n)
		s.Facts = append(s.Facts, readiness.Facts{Host: name})
		found = append(found, diag.Problem{Code: "dns-broken", Host: name, Severity: diag.Warning, Measured: "none", Wanted: "one", Summary: "no name server", Fix: "name one"})
	}
	port.Host, port.Waived = "n7", "it goes away next week"
	found = append(found, port)
	for _, test := range []struct {
		golden string
		format view.Format
	}{{"preflight-many.txt", view.Text}, {"preflight.json", view.JSON}} {
		var out bytes.Buffer
		shown, listed := s, found
		if test.format == view.JSON {
			shown.Facts, listed = s.Facts[:2], diag.Problems{found[0], found[1], port}
		}
		if err := (view.View{Out: &out}).Preflight(shown, listed, test.format); err != nil {
			t.Fatal(err)
		}
		golden(t, test.golden, out.Bytes())
	}
	var errs bytes.Buffer
	v := view.View{Err: &errs}
	if v.Found(readiness.PlanCheck{Name: "preflight"}, nil); errs.Len() > 0 {
		t.Errorf("nothing was found, and it says %q", errs.String())
	}
	v.Found(readiness.PlanCheck{Name: "preflight"}, found[:len(found)-1])
	golden(t, "preflight-apply.txt", errs.Bytes())
}

// What the hosts are too small for is told beside what stands in the way.
func TestPreflightTellsOfCapacity(t *testing.T) {
	check := readiness.CapacityCheck{
		ID: "master-cpu", Tier: 1, Subject: "m1", Status: readiness.CapacityFail,
		Measured: "1 core", Threshold: "2 cores", Formula: "cores", Source: "kubeadm", Fix: "give it more",
	}
	s := readiness.Survey{
		Cluster: &inventory.Cluster{Name: "one"}, Facts: []readiness.Facts{{Host: "m1"}}, Capacity: []readiness.CapacityCheck{check},
	}
	var out bytes.Buffer
	if err := (view.View{Out: &out}).Preflight(s, nil, view.Text); err != nil {
		t.Fatal(err)
	}
	golden(t, "preflight-capacity.txt", out.Bytes())
}

func TestFactsText(t *testing.T) {
	s := readiness.Survey{Cluster: &inventory.Cluster{Name: "one"}, Unreachable: map[string]error{"n2": errors.New("no route")}}
	m := readiness.Facts{Host: "m1", Kernel: "6.1.0", Arch: "x86_64", CPUs: 4, Memory: 8 << 30}
	m.Login, m.Sudo = "ops", true
	m.OS.ID, m.OS.Version, m.Clock.Offset, m.Clock.Error = "debian", "12", -1500*time.Millisecond, 20*time.Millisecond
	n := m
	n.Host, n.Login, n.Sudo, n.Drover.Member, n.Drover.Began = "n1", "root", false, true, true
	s.Facts = []readiness.Facts{m, n}
	var out bytes.Buffer
	if err := (view.View{Out: &out}).Facts(s, view.Text); err != nil {
		t.Fatal(err)
	}
	golden(t, "facts.txt", out.Bytes())
}
