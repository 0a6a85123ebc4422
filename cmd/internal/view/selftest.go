package view

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/operation/selfcheck"
)

// SelftestStep prints the result of a step of `drover bigip selftest`.
func (v View) SelftestStep(r selfcheck.Result) {
	_ = v.Line(strings.TrimSpace(fmt.Sprintf("%-8s  %-31s %5.1fs  %s", r.Outcome, r.Step, r.Took.Seconds(), v.inline(r.Text)))) // Selftest reports a closed output
}

// Selftest prints the verdict.
func (v View) Selftest(bigIP string, r selfcheck.Report) error {
	if n := len(r.Failed()); n > 0 {
		return v.Line(fmt.Sprintf("\n%s: %s failed. If that is no matter of the user's role, run it with --record FILE, and send drover's makers the file", bigIP, listing.Count(n, "step")))
	}
	return v.Line(fmt.Sprintf("\n%s does what drover relies on, in all steps that were taken", bigIP))
}
