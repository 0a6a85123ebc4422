package capacity

import (
	"fmt"
	"math"
	"strconv"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// Check is the result of one capacity check. Its ID is stable: scripts match on it, and the inventory uses it
// to waive (accept) a failure.
type Check struct {
	ID string `json:"id"`
	// Tier is the input that the check needs: 0 only the inventory, 1 also facts about hosts and pods, 2
	// measurements on the hosts.
	Tier      int         `json:"tier"`
	Subject   string      `json:"subject,omitempty"` // the host or BIG-IP that was checked, if any
	Status    Status      `json:"status"`
	Measured  string      `json:"measured"`
	Threshold string      `json:"threshold"`
	Formula   string      `json:"formula"` // how the value and the threshold are compared
	Source    string      `json:"source"`  // origin of the threshold
	Fix       string      `json:"fix,omitempty"`
	Waived    *Waived     `json:"waived,omitempty"` // set if the inventory accepts this result
	At        *diag.Range `json:"at,omitempty"`     // position of the checked setting in the inventory

	// weight compares results with the same ID: higher is worse.
	weight float64
	// slack is the increase of weight that does not count as worse.
	slack float64
}

// Status is the outcome of a check.
type Status string

// FAIL blocks the creation or change of a cluster, WARN does not.
const (
	Pass Status = "PASS"
	Warn Status = "WARN"
	Fail Status = "FAIL"
)

// Worst is the worst status among the checks that are not waived; Pass when there are
// none.
func Worst(checks []Check) Status {
	worst := Pass
	for _, c := range checks {
		if c.Waived == nil {
			worst = worse(worst, c.Status)
		}
	}
	return worst
}

// Problems returns a diagnostic for each check that did not pass.
func Problems(checks []Check) diag.Problems {
	var ps diag.Problems
	for _, c := range checks {
		if c.Status != Pass {
			ps = append(ps, c.Problem())
		}
	}
	return ps
}

// Problem returns the diagnostic for a check that did not pass.
func (c Check) Problem() diag.Problem {
	p := diag.Problem{
		Code: c.ID, Host: c.Subject, At: c.At, Fix: c.Fix, Measured: c.Measured, Wanted: c.Threshold,
		Summary: fmt.Sprintf("%s (threshold: %s)", c.Measured, c.Threshold), Detail: fmt.Sprintf("%s (%s)", c.Formula, c.Source),
	}
	if c.Status == Warn {
		p.Severity = diag.Warning
	}
	if c.Waived != nil {
		p.Waived = fmt.Sprintf("%s (until %s)", c.Waived.Reason, c.Waived.Until)
	}
	return p
}

// limits returns the WARN and FAIL thresholds of a check: the inventory's, or else the given defaults.
func limits(c *inventory.Cluster, id string, warn, fail float64) (float64, float64) {
	set := c.Capacity.Threshold(id)
	if set.Warn != nil {
		warn = *set.Warn
	}
	if set.Fail != nil {
		fail = *set.Fail
	}
	return warn, fail
}

// figure formats a number for messages.
func figure(f float64) string {
	f = math.Round(f*100) / 100
	if f == 0 { // avoids "-0"
		return "0"
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// grade returns Fail if n exceeds fail, Warn if it exceeds warn, and Pass otherwise.
func grade[T int64 | float64](n, warn, fail T) Status {
	switch {
	case n > fail:
		return Fail
	case n > warn:
		return Warn
	}
	return Pass
}

// fourFifths returns the warning threshold for a limit. The 80% are drover's own choice.
func fourFifths(limit int64) int64 { return limit * 4 / 5 }

// judged returns c with status s, and with the tier, source and formula that are documented for its ID (its Rule).
// It sets the fix unless s is Pass.
func (c Check) judged(s Status, fix string) Check {
	rule := ruleOf(c.ID)
	c.Status, c.Tier, c.Source = s, rule.Tier, rule.Source
	if c.Formula == "" { // otherwise the check has a more specific formula
		c.Formula = rule.Formula
	}
	if s != Pass {
		c.Fix = fix
	}
	return c
}
