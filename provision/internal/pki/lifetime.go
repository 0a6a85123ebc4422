package pki

import (
	"fmt"
	"time"

	"github.com/droverctl/drover/inventory/diag"
)

// The codes of the problems that Lifetime reports.
const (
	CodeCAEnds  = "ca-ends"
	CodeCAEnded = "ca-ended"
)

// Lifetime checks how long a CA is still valid. It returns a warning in its last year and an error
// in its last 90 days. Leaf certificates are not checked, because they are renewed.
func Lifetime(ca Description, now time.Time) diag.Problems {
	left := ca.NotAfter.Sub(now)
	p := diag.Problem{
		Code:    CodeCAEnds,
		Summary: fmt.Sprintf("the CA %s expires on %s, in %d days", ca.CommonName, date(ca.NotAfter), int(left/(24*time.Hour))),
		Detail:  "Certificates that it signed become invalid then, and it cannot issue any that last longer.",
		Fix:     "replace it with `drover certs rotate ca`",
	}
	switch {
	case left <= 0:
		p.Code = CodeCAEnded
		p.Summary = fmt.Sprintf("the CA %s expired on %s", ca.CommonName, date(ca.NotAfter))
		p.Detail = "Certificates that it signed are no longer accepted."
		p.Fix = "check the clocks of this machine and of the masters; if they are correct, replace this CA by hand: `drover certs rotate ca` needs a CA that is still valid"
	case left < FailCABefore: // an error, the default severity
	case left < WarnCABefore:
		p.Severity = diag.Warning
	default:
		return nil
	}
	return diag.Problems{p}
}
