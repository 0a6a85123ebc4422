package snapshot

import (
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// A key rotation must not miss the snapshot that pruning leaves alone.
func TestBeforeFindsThatOfAnUpgrade(t *testing.T) {
	taken := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	kept := BeforeUpgradeDir + "/" + taken.Format(nameLayout)
	master := probe.Snapshot{Files: map[string]probe.File{kept: {}, Dir + "/" + taken.Add(2*time.Hour).Format(nameLayout): {}}}
	if got := Before(master, taken.Add(time.Hour)); got == nil || got.Path != kept {
		t.Errorf("an hour later: %+v", got)
	}
	if got := Before(master, taken.Add(-time.Hour)); got != nil {
		t.Errorf("an hour earlier: %+v", got)
	}
}
