package capacity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// Waived records why, and until when, the operator accepts a capacity check that warns or fails.
type Waived struct {
	Reason string `json:"reason"`
	Until  string `json:"until"` // the last day on which the waiver is valid
}

// Diagnostic codes for a waiver that has expired, and for one that matches no finding.
const (
	CodeExpired = "capacity-waiver-expired"
	CodeIdle    = "capacity-waiver-idle"
)

// Waive marks the checks that the inventory waives: they keep their status but block nothing. It warns about
// expired and unused waivers. judged reports whether a check ran on everything that it applies to, such as all
// hosts; only then can its waiver count as unused.
func Waive(checks []Check, c *inventory.Cluster, now time.Time, judged func(id string) bool) ([]Check, diag.Problems) {
	checks = slices.Clone(checks)
	var notes diag.Problems
	for _, w := range c.Capacity.Waivers {
		// found: the waiver covers a check that warns or fails, and worst is the worst such status. whole is the
		// status of the check's cluster-wide result, which a waiver for named hosts cannot cover.
		found, worst, whole := false, Pass, Pass
		for i, check := range checks {
			if check.ID == w.Check && check.Subject == "" {
				whole = worse(whole, check.Status)
			}
			if check.Status == Pass || !w.Covers(check.ID, check.Subject) {
				continue
			}
			found, worst = true, worse(worst, check.Status)
			if !w.Expires.Over(now) {
				checks[i].Waived = &Waived{w.Reason, string(w.Expires)}
			}
		}
		at := w.Where.At("name").Ptr()
		switch {
		case found && w.Expires.Over(now):
			notes = append(notes, diag.Problem{
				Code: CodeExpired, At: w.Where.At("expires").Ptr(), Severity: diag.Warning,
				Summary: fmt.Sprintf("%s is not waived any more: its waiver expired on %s, and it is still a %s", w.Check, w.Expires, worst),
				Fix:     "fix the finding, or set expires to a later date",
			})
		case w.Expires.Over(now):
			notes = append(notes, diag.Problem{
				Code: CodeExpired, At: at, Severity: diag.Warning,
				Summary: fmt.Sprintf("the waiver of %s expired on %s", w.Check, w.Expires), Fix: "remove it",
			})
		case !found && whole != Pass:
			notes = append(notes, diag.Problem{
				Code: CodeIdle, At: w.Where.At("hosts").Ptr(), Severity: diag.Warning,
				Summary: fmt.Sprintf("%s is waived, but it is about no single host, and still a %s", waiverName(w), whole), Fix: "leave out hosts",
			})
		case !found && judged(w.Check):
			notes = append(notes, diag.Problem{
				Code: CodeIdle, At: at, Severity: diag.Warning,
				Summary: fmt.Sprintf("%s is waived, but it neither FAILs nor warns", waiverName(w)), Fix: "remove it",
			})
		}
	}
	return checks, notes
}

func waiverName(w inventory.Waiver) string {
	if len(w.Hosts) == 0 {
		return w.Check
	}
	return w.Check + " of " + strings.Join(w.Hosts, ", ")
}

// UpToTier returns a function that reports whether a check belongs to this tier or a lower one. Tiers group
// checks by the data that they need, from 0 (the inventory only) to 2 (measurements on the hosts).
func UpToTier(tier int) func(id string) bool {
	return func(id string) bool { return ruleOf(id).Tier <= tier }
}

// worse is the worse of two statuses.
func worse(a, b Status) Status {
	if b == Fail || b == Warn && a == Pass {
		return b
	}
	return a
}
