package view_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

func found() diag.Problems {
	return diag.Problems{
		{Code: "swap-on", Host: "m1", Summary: "swap is on", Fix: "`swapoff -a`"},
		{Code: "swap-on", Host: "n1", Summary: "swap is on", Fix: "`swapoff -a`"},
		{Summary: "x/alone would be lost", Override: "--force"},
		{Code: "mesh-size", Summary: "90 hosts", Detail: "hosts in the mesh", Waived: "it will shrink"},
		{Code: "capacity-waiver-idle", Severity: diag.Warning, Summary: "it waives nothing", Fix: "remove it", At: &diag.Range{File: "a.hcl"}, Source: "  waive \"x\" {"},
		{Host: "n2", Severity: diag.Warning, Summary: "it is \x1b[31mslow"},
	}
}

// What is found says what it is, where, and what permits it: below a plan, on the lines of a
// plan that is only shown, and to programs.
func TestProblems(t *testing.T) {
	for _, test := range []struct {
		name string
		show func(view.View)
		want string
	}{
		{"found", func(v view.View) { v.Found(readiness.PlanCheck{Name: "preflight"}, found()) }, `
FAIL  swap-on  m1, n1
      swap is on
      fix: ` + "`swapoff -a`" + `
FAIL  x/alone would be lost (use --force to proceed anyway)
waived  mesh-size
      90 hosts
      hosts in the mesh
      because: it will shrink
WARN  capacity-waiver-idle
      it waives nothing
      a.hcl: waive "x" {
      fix: remove it
WARN  n2
      it is slow
`},
		{"foretold", func(v view.View) { v.Foretold("apply", "preflight", found()) }, `warning: apply would refuse this: preflight swap-on of m1, n1: swap is on
warning: apply would refuse this: preflight: x/alone would be lost (use --force to proceed anyway)
warning: preflight mesh-size: 90 hosts
warning: preflight capacity-waiver-idle: it waives nothing
warning: preflight of n2: it is slow
`},
		{"none", func(v view.View) { v.Found(readiness.PlanCheck{Name: ""}, nil); v.Foretold("apply", "", nil) }, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			var errs bytes.Buffer
			if test.show(view.View{Err: &errs}); errs.String() != test.want {
				t.Errorf("got\n%s", errs.String())
			}
		})
	}
	var errs bytes.Buffer
	view.View{Err: &errs, Log: view.LogJSON}.Found(readiness.PlanCheck{Name: "capacity"}, found())
	var kinds []string
	for line := range strings.Lines(errs.String()) {
		var e struct{ Kind, Host, Text string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		kinds = append(kinds, e.Kind+" "+e.Host+"> "+e.Text)
	}
	want := "error > capacity swap-on of m1, n1: swap is on; `swapoff -a`\nerror > capacity: x/alone would be lost (use --force to proceed anyway)\n" +
		"warning > capacity mesh-size: 90 hosts; hosts in the mesh; it will shrink\nwarning > capacity-waiver-idle: it waives nothing; remove it\nwarning n2> capacity of n2: it is slow"
	if got := strings.Join(kinds, "\n"); got != want {
		t.Errorf("got\n%s", got)
	}
}
