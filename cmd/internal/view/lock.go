package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision"
)

// lockJSON is the state of the cluster lock, which allows one drover run at a time to change hosts. A run writes
// a claim (a record with a lease) to each master, and holds the lock if a majority has its claim. The epoch is
// the lock's fencing token.
type lockJSON struct {
	SchemaVersion int              `json:"schema_version"`
	Cluster       string           `json:"cluster"`
	Held          bool             `json:"held"`
	Holder        *lockClaimJSON   `json:"holder,omitempty"`
	Masters       []lockMasterJSON `json:"masters"`
}

// lockClaimJSON is the claim of one run.
type lockClaimJSON struct {
	Run         string    `json:"run"` // the run's ID
	Epoch       uint64    `json:"epoch"`
	Owner       string    `json:"owner"` // user@host
	PID         int       `json:"pid"`
	Reason      string    `json:"reason"` // the run's command
	Since       time.Time `json:"since"`
	AgeSeconds  int       `json:"age_s"`
	LeftSeconds int       `json:"lease_left_s"`
}

// lockMasterJSON is the latest claim on one master.
type lockMasterJSON struct {
	Name        string         `json:"name"`
	Unreachable string         `json:"away,omitempty"`     // why the master could not be read
	Released    bool           `json:"released,omitempty"` // the run has released its claim
	Claim       *lockClaimJSON `json:"claim,omitempty"`
}

// claimJSON converts a claim. It returns nil if there is none.
func claimJSON(e provision.LockEntry) *lockClaimJSON {
	if e.Run == "" {
		return nil
	}
	return &lockClaimJSON{e.Run, e.Epoch, e.Owner, e.PID, e.Reason, e.Since, int(e.Age.Seconds()), int(e.Left.Seconds())}
}

// Lock shows the holder of the cluster lock, and the claim on each master. s.Entry is the holder's claim or, if the
// lock is not held, the claim with the highest epoch.
func (v View) Lock(s provision.LockState, f Format) error {
	names := slices.Sorted(maps.Keys(s.Masters))
	if f == JSON {
		out := lockJSON{SchemaVersion: 1, Cluster: s.Cluster, Held: s.Held, Masters: []lockMasterJSON{}}
		if s.Held {
			out.Holder = claimJSON(s.Entry)
		}
		for _, name := range names {
			out.Masters = append(out.Masters, lockMasterJSON{Name: name, Released: s.Masters[name].Released, Claim: claimJSON(s.Masters[name])})
		}
		for _, name := range slices.Sorted(maps.Keys(s.Unreachable)) {
			out.Masters = append(out.Masters, lockMasterJSON{Name: name, Unreachable: s.Unreachable[name].Error()})
		}
		return v.json(out)
	}
	if len(names) == 0 {
		return nil // no master was reachable, which was already reported
	}
	var b strings.Builder
	switch {
	case s.Held:
		fmt.Fprintf(&b, "held: %s\n", v.inline(s.Entry.Describe()))
	case s.Claimed():
		fmt.Fprintf(&b, "claimed, but not on more than half of the masters: %s\n", v.inline(s.Entry.Describe()))
	case s.Entry.Run == "":
		fmt.Fprintln(&b, "free: it was never held")
	case s.Entry.Released:
		fmt.Fprintf(&b, "free: last held by %s, for %q (epoch %d)\n", v.inline(s.Entry.Owner), s.Entry.Reason, s.Entry.Epoch)
	default:
		fmt.Fprintf(&b, "free: the lease of %s, for %q, has ended (epoch %d): that run did not give it back\n", v.inline(s.Entry.Owner), s.Entry.Reason, s.Entry.Epoch)
	}
	if len(names) > 1 {
		var rows []string
		for _, name := range names {
			rows = append(rows, "  "+name+"\t"+claimWords(s.Masters[name]))
		}
		table(&b, rows)
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// claimWords describes the claim on one master.
func claimWords(e provision.LockEntry) string {
	switch {
	case e.Run == "":
		return "no claim"
	case e.Released:
		return fmt.Sprintf("epoch %d, given back", e.Epoch)
	case e.Free():
		return fmt.Sprintf("epoch %d, its lease has ended", e.Epoch)
	}
	return fmt.Sprintf("epoch %d, good for %s", e.Epoch, e.Left)
}

// historyJSON lists the runs that are recorded on the masters.
type historyJSON struct {
	SchemaVersion int             `json:"schema_version"`
	Runs          []provision.Run `json:"runs"`
}

// History lists recorded drover runs, the latest last. running is the ID of the run in progress, if any.
func (v View) History(runs []provision.Run, running string, f Format) error {
	if f == JSON {
		return v.json(historyJSON{1, list(runs)})
	}
	if len(runs) == 0 {
		return v.Line("no run has changed anything yet.")
	}
	var rows []string
	for _, r := range runs {
		rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t%s", r.Began.Local().Format("2006-01-02 15:04:05"), v.inline(r.Owner), v.inline(r.Command), v.inline(runWords(r, running))))
	}
	var b strings.Builder
	table(&b, rows)
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// runWords describes how a run ended, with its changes counted by result.
func runWords(r provision.Run, running string) string {
	if r.Ended.IsZero() {
		if r.Run == running {
			return "under way"
		}
		return "begun, and never ended: it was killed, or lost the masters"
	}
	text := fmt.Sprintf("%s in %s", r.Outcome, r.Ended.Sub(r.Began).Round(time.Second))
	for i, kind := range slices.Sorted(maps.Keys(r.Changes)) {
		mark := ", "
		if i == 0 {
			mark = ": "
		}
		text += fmt.Sprintf("%s%d %s", mark, r.Changes[kind], kind)
	}
	return text
}
