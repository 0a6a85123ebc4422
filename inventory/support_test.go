package inventory

import (
	"strings"
	"testing"
	"time"
)

// On the day when the defaults were chosen, only Calico's was out of support. The guide says why.
func TestDefaultsAreSupported(t *testing.T) {
	got := defaults(nil).Notices(time.Date(2026, 12, 29, 0, 0, 0, 0, time.UTC))
	if len(got) != 1 || !strings.Contains(got[0], "calico 3.30 ended") {
		t.Errorf("%q", got)
	}
}

func TestSupportNotices(t *testing.T) {
	has := map[string][]string{"containerd": {"2.2.8", "2.2.9", "2.3.8"}, "runc": {"1.30.0"}}
	for day, want := range map[string]string{"2026-08-07": "", "2026-08-08": "ends", "2026-11-06": "ends", "2026-11-07": "ended"} {
		if want != "" {
			want = "the makers' support of containerd 2.2 " + want + " on 2026-11-06" + seeVersions
		}
		today, _ := time.Parse(time.DateOnly, day)
		if got := SupportNotices(today, func(c string) []string { return has[c] }); strings.Join(got, "\n") != want {
			t.Errorf("%s: %q", day, got)
		}
	}
}
