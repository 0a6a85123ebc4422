package snapshot

import (
	"path"
	"time"

	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Kept is a snapshot that a master has.
type Kept struct {
	Host, Path string
	Taken      time.Time // as its name says
}

// Scope is what a probe of a master has to read for Newest. With the slash, it follows a link to another disk.
func Scope() probe.Scope { return probe.Scope{Trees: []string{Dir + "/"}} }

// Newest returns the newest snapshot that the probes of masters show, or nil. Like a Timer, it ignores those from the
// future.
func Newest(masters []probe.Snapshot, now time.Time) *Kept { return newestIn(Dir, masters, now) }

func newestIn(in string, masters []probe.Snapshot, now time.Time) (newest *Kept) {
	for _, m := range masters {
		for name := range m.Files {
			dir, file := path.Split(name)
			if dir != in+"/" {
				continue
			}
			if at, err := time.Parse(nameLayout, file); err == nil && !at.After(now) && (newest == nil || at.After(newest.Taken)) {
				newest = &Kept{m.Host, name, at}
			}
		}
	}
	return newest
}

// Overdue returns the age at which the newest snapshot shows that a Timer with that interval fails: it has missed
// one, although a new leader had time to take its first.
func Overdue(every time.Duration) time.Duration { return 2*every + firstAfter }
