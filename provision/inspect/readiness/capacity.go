package readiness

import (
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/checks/capacity"
)

// This file exposes the capacity checks, which judge whether a cluster is large enough for its workloads, to code
// that cannot import the internal package. The checks come in tiers; tier 0, run here, needs only the inventory.

// CapacityCheck is the result of one capacity check.
type CapacityCheck = capacity.Check

// CapacityWaived is the reason and expiry date of a waiver: an inventory entry that accepts a check's failure.
type CapacityWaived = capacity.Waived

// CapacityStatus is the outcome of a check, or of all of them.
type CapacityStatus = capacity.Status

// The outcomes of a check. CapacityFail prevents creating or changing a cluster; CapacityWarn does not.
const (
	CapacityPass = capacity.Pass
	CapacityWarn = capacity.Warn
	CapacityFail = capacity.Fail
)

// CapacityRule documents a check.
type CapacityRule = capacity.Rule

// CapacityReference returns the documentation of all checks.
func CapacityReference() []CapacityRule { return capacity.Reference() }

// Capacity runs the checks that need only the inventory.
func Capacity(c *inventory.Cluster) []CapacityCheck { return capacity.Tier0(c) }

// ValidateCapacity is Capacity with the inventory's waivers applied. It also returns warnings about waivers that
// are expired or unused.
func ValidateCapacity(c *inventory.Cluster, now time.Time) ([]CapacityCheck, diag.Problems) {
	checks, notes := capacity.Waive(capacity.Tier0(c), c, now, capacity.UpToTier(0))
	c.Quote(notes) // adds the inventory's source lines
	return checks, notes
}

// CapacityWorst returns the worst outcome of the checks.
func CapacityWorst(checks []CapacityCheck) CapacityStatus { return capacity.Worst(checks) }

// CapacityProblems converts the checks that did not pass to problems.
func CapacityProblems(checks []CapacityCheck) diag.Problems { return capacity.Problems(checks) }
