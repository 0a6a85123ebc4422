package pki

import (
	"testing"
	"time"
)

func TestScheduleFollowsTheValidity(t *testing.T) {
	const minute, day = time.Minute, 24 * time.Hour
	year := Schedule{LeafValidity, 60 * day, 30 * day, time.Hour, 10 * minute, minute}
	for validity, want := range map[time.Duration]Schedule{
		0: year, LeafValidity: year,
		73 * day:    {73 * day, 12 * day, 6 * day, 12 * minute, 10 * minute, minute},
		12 * minute: {12 * minute, 8 * minute, 6 * minute, 6 * minute, 15 * time.Second, 7500 * time.Millisecond},
	} {
		if got := ScheduleFor(validity); got != want {
			t.Errorf("%s: %v, want %v", validity, got, want)
		}
	}
}

// The last of five masters renews before a plan would, and client-go reads the file before the old certificate ends.
func TestEveryScheduleLeavesTime(t *testing.T) {
	for validity := 12 * time.Minute; validity <= LeafValidity; validity += validity / 10 {
		s := ScheduleFor(validity)
		if last := s.Early - s.Look - 4*(s.Turn+s.Look); last < s.Late || s.Urgent-s.Look < 5*time.Minute || s.Early >= validity {
			t.Errorf("%+v: the last master renews with %s left", s, last)
		}
	}
}

func TestSpan(t *testing.T) {
	for d, want := range map[time.Duration]string{
		719 * time.Hour: "29 days", -72 * time.Hour: "-3 days", 47 * time.Hour: "47 hours", time.Hour: "60 minutes", 61 * time.Second: "1 minute",
	} {
		if got := Span(d); got != want {
			t.Errorf("%s: %q, want %q", d, got, want)
		}
	}
}
