package desired

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAddressChanges(t *testing.T) {
	have := map[string]string{"stays": "10.0.0.1", "moves": "10.0.0.2", "omitted": "10.0.0.3", "renamed": "10.0.0.4"}
	want := map[string]string{"stays": "10.0.0.1", "moves": "10.0.0.9", "new": "10.0.0.4"}
	changes := addressChanges(have, want)
	if d := cmp.Diff(map[string]string{"moves": "10.0.0.9", "new": "10.0.0.4", "renamed": ""}, changes); d != "" {
		t.Error(d)
	}
	const said = "moves moves from 10.0.0.2 to 10.0.0.9, new is new at 10.0.0.4, renamed is no longer at 10.0.0.4"
	if got := addressState(have, changes)["addresses"]; got != said {
		t.Errorf("the plan says %q", got)
	}
}
