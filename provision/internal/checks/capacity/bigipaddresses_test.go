package capacity

import (
	"fmt"
	"testing"
	"time"
)

func TestForecastAddresses(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		left int
		ages []int // in days
		want string
	}{
		"an old cluster":     {10, []int{400, 31, 30, 2}, "&{2 30 150}"},
		"a young one":        {10, []int{4, 3, 1}, "&{3 4 14}"},
		"a clock that lags":  {10, []int{-1}, "&{1 1 10}"},
		"no recent Services": {10, []int{31}, "<nil>"},
		"none is left":       {0, []int{1}, "<nil>"},
	} {
		var created []time.Time
		for _, age := range c.ages {
			created = append(created, now.AddDate(0, 0, -age))
		}
		if got := fmt.Sprint(ForecastAddresses(c.left, created, now)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
