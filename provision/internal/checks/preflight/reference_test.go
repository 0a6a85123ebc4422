package preflight

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/inventory/guidetest"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

var update = flag.Bool("update", false, "write the reference of the checks")

// typical are words of the findings that tell most of a check where others are shorter.
var typical = []string{
	"has no overlay", "it has 10.90.0.99", "port 6443, for the API server, is taken", "(the API server) from n1, n2", "BGP password",
	"/etc/kubernetes/a: Puppet's", "decides on its version", "the CA etcd-ca", "the CA kubernetes", "the package curl",
}

// The reference tells of each check by what it says of the hosts that other tests have it judge.
func TestReference(t *testing.T) {
	found := map[string]map[diag.Severity]diag.Problem{}
	length := func(p diag.Problem) int {
		if slices.ContainsFunc(typical, func(words string) bool { return strings.Contains(p.Summary, words) }) {
			return 0
		}
		return len(p.Summary)
	}
	all := rows(hostfacts.Listener{PID: 812, Program: "nginx", Exe: "/usr/sbin/nginx", Unit: "nginx.service"})
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w := well()
		all[name].change(w)
		for _, p := range w.check() {
			if found[p.Code] == nil {
				found[p.Code] = map[diag.Severity]diag.Problem{}
			}
			have, known := found[p.Code][p.Severity]
			if !known || cmp.Or(cmp.Compare(length(p), length(have)), cmp.Compare(len(p.Summary), len(have.Summary)), cmp.Compare(p.Summary, have.Summary)) < 0 {
				found[p.Code][p.Severity] = p
			}
		}
	}
	guidetest.Section(t, *update, "reference-checks", `# Every check, and what it finds

This page lists the checks by the names that drover shows, and that you write into a waiver or a
script. Names never change. `+"`drover check`"+` has none: it tells whether `+"`drover apply`"+` would change
something.
`)
	var b strings.Builder
	b.WriteString(`## Preflight: what is on the hosts

` + "`drover preflight`" + ` makes these checks of all hosts, and ` + "`drover apply`" + ` of those that it would
change. A FAIL stops ` + "`apply`" + ` before it changes anything, a WARN does not. Each check has an example
of what it says of a host, and of what to do. To accept what a check finds, write a
[waiver](reference-inventory.md#waive-name-in-preflight).

`)
	for _, c := range checks {
		fail, fails := found[c.id][diag.Error]
		warn, warns := found[c.id][diag.Warning]
		severity := "FAIL"
		if fails && warns && fail.Fix == warn.Fix {
			severity, warns = "FAIL or WARN", false
		}
		if fails {
			b.WriteString(guidetest.Item("", fmt.Sprintf("`%s` (%s): %s", c.id, severity, guidetest.Sentences(fail.Summary, fail.Fix))))
		}
		if warns {
			b.WriteString(guidetest.Item("", fmt.Sprintf("`%s` (WARN): %s", c.id, guidetest.Sentences(warn.Summary, warn.Fix))))
		}
	}
	guidetest.Section(t, *update, "reference-checks", b.String())
}
