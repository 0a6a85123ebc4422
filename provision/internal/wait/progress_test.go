package wait

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHowLongAWaitLasts(t *testing.T) {
	for name, c := range map[string]struct {
		factor         Factor
		given          bool
		advances, want time.Duration
	}{
		"no progress":           {want: time.Minute},
		"stretched":             {factor: 3, want: 3 * time.Minute},
		"given by the operator": {factor: 3, given: true, want: time.Minute},
		"progress that stops":   {advances: 5 * time.Minute, want: 6 * time.Minute},
		"progress without end":  {advances: 100 * time.Hour, want: 30 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := For(WithFactor(t.Context(), c.factor), Condition{
				What: "it", Limit: time.Minute, Given: c.given,
				Check:    func(context.Context) error { return errors.New("not yet") },
				Advanced: func(context.Context) bool { return time.Since(start) <= c.advances },
			}, nil)
			if took := time.Since(start); took != c.want || !errors.As(err, new(*TimeoutError)) || strings.Contains(err.Error(), "timeout_factor") == c.given {
				t.Errorf("%s: after %s, want %s: %v", name, took, c.want, err)
			}
		})
	}
}

func TestTimeoutsAreStretched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := WithTimeout(WithFactor(t.Context(), 3), time.Second)
		defer cancel()
		if end, _ := ctx.Deadline(); time.Until(end) != 3*time.Second {
			t.Errorf("it ends in %s", time.Until(end))
		}
	})
}
