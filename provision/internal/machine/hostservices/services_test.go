package hostservices

import (
	"testing"
	"time"
)

func TestLongestDelayOfOthers(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"300": 5 * time.Minute, "1min 30s": 90 * time.Second, "2 hours": 2 * time.Hour, "500ms": 30 * time.Second, "infinity": 24 * time.Hour, "": 30 * time.Second,
	} {
		var f Found
		f.Add("service delay " + text)
		if f.Add("service delay 30\n"); f.ShutdownDelay != want {
			t.Errorf("%q: %s, want %s", text, f.ShutdownDelay, want)
		}
	}
}
