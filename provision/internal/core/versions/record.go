package versions

import (
	"encoding/json"
	"maps"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// RecordPath is the file on masters that describes the last upgrade. It is written before any program is switched.
const RecordPath = membership.Dir + "/upgrade.drover"

// Record describes the last upgrade that was begun. It holds no progress: the hosts show that.
type Record struct {
	Number int    `json:"number"` // counts the upgrades; 0 if there was none
	Back   bool   `json:"back"`   // it was made with --back
	Moves  []Move `json:"moves"`
	// Newest is the newest version that any upgrade began or left, by component.
	Newest map[string]string `json:"newest"`
}

// RecordOf returns the latest record that a member of the cluster has.
func RecordOf(c *inventory.Cluster, seen map[string]probe.Snapshot) Record {
	return recordOn(membersOf(c, seen))
}

// recordOn passes over a damaged record. --back then needs the former version in the inventory.
func recordOn(members []probe.Snapshot) (latest Record) {
	for _, m := range members {
		var r Record
		if text, ok := m.Texts[RecordPath]; ok && json.Unmarshal([]byte(text), &r) == nil && r.Number > latest.Number {
			latest = r
		}
	}
	return latest
}

// With returns the record of a step. That is r itself if the step goes on with r's upgrade.
func (r Record) With(s Step) Record {
	next := Record{Number: r.Number + 1, Back: s.Back, Moves: s.Moves, Newest: map[string]string{}}
	maps.Copy(next.Newest, r.Newest)
	goesOn := r.Back == s.Back
	for _, m := range s.Moves {
		goesOn = goesOn && r.has(m, s.Back)
		for _, v := range []string{m.From, m.To} {
			if Compare(v, next.Newest[m.Component]) > 0 {
				next.Newest[m.Component] = v
			}
		}
	}
	if goesOn {
		return r
	}
	return next
}

// has reports whether a move, in that direction, goes on with r's upgrade.
func (r Record) has(m Move, back bool) bool {
	begun, _ := Step{Moves: r.Moves}.Move(m.Component)
	return r.Back == back && begun.To == m.To
}

// Text returns the content of the file.
func (r Record) Text() []byte {
	text, _ := json.Marshal(r) // it has only strings and numbers
	return append(text, '\n')
}
