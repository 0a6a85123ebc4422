package pki

import (
	"cmp"
	"fmt"
	"time"
)

// Schedule says when leaf certificates are renewed. Early, Late and Urgent are remaining validities.
type Schedule struct {
	Validity time.Duration // of a new certificate
	// Early is when a master renews its own: 60 days of a year. It is longer than Late, so that a plan finds nothing
	// to renew while that works.
	Early time.Duration
	// Late is when apply renews one, and when it is reported: 30 days of a year.
	Late time.Duration
	// Urgent is when a master no longer waits for the others: an hour of a year.
	Urgent time.Duration
	// Turn is how long the other masters wait after one has renewed. With ten minutes, the most, all its programs
	// use the new files by then.
	Turn time.Duration
	// Look is how often a master reads its certificates.
	Look time.Duration
}

// reloadLimit is how long a program may go on using a certificate that was replaced. client-go reads its files every
// five minutes.
const reloadLimit = 6 * time.Minute

// ScheduleFor returns the schedule of certificates with a validity of 12 minutes or more. 0 means LeafValidity.
func ScheduleFor(validity time.Duration) Schedule {
	s := Schedule{Validity: cmp.Or(validity, LeafValidity)}
	day := s.Validity / 365
	s.Early, s.Late, s.Urgent = max(60*day, reloadLimit+2*time.Minute), max(30*day, reloadLimit), max(day/24, reloadLimit)
	s.Turn = min(10*time.Minute, (s.Early-s.Late)/8) // five masters have had their turns before it is late
	s.Look = min(time.Minute, s.Turn/2)
	return s
}

// Span returns a duration in whole days, hours or minutes, rounded down: "30 days". The number is 1 only for a minute.
func Span(d time.Duration) string {
	switch {
	case d.Abs() >= 48*time.Hour:
		return fmt.Sprintf("%d days", d/(24*time.Hour))
	case d.Abs() >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d/time.Minute == 1:
		return "1 minute"
	}
	return fmt.Sprintf("%d minutes", d/time.Minute)
}
