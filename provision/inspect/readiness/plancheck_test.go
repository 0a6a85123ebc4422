package readiness

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/operation"
)

// A proposal that names no checks gets all of them.
func TestChecksOfAProposal(t *testing.T) {
	for want, listed := range map[string][]operation.Check{
		"capacity preflight": nil, "": operation.NoChecks(), "preflight": {operation.Preflight{Of: &inventory.Cluster{}}},
	} {
		var names []string
		for _, check := range PlanChecks(observed.Source{}, &observed.Reader{}, assess.Result{}, &operation.Proposal{Checks: listed}, "") {
			names = append(names, check.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
