package identity

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// RecoveryPath is the file in which every host of a cluster records the latest recovery of etcd. Nodes have it too, so
// that lost masters that come back are recognized while no other master is reached.
const RecoveryPath = membership.Dir + "/recovery.drover"

// Recovery is the record of a `drover etcd recover`. The zero value means that there was none.
type Recovery struct {
	UID      string    `json:"uid"`    // of the cluster
	Number   int       `json:"number"` // 1 for the cluster's first
	When     time.Time `json:"when"`
	Survivor string    `json:"survivor"`       // the master that became a cluster of one
	From     string    `json:"from,omitempty"` // SHA-256 of the snapshot that was restored; empty for the survivor's own data
	// Lost are the addresses of the masters that stopped being members of etcd, by name. A name is dropped when a
	// machine joins under it.
	Lost map[string]netip.Addr `json:"lost,omitempty"`
	// Unfinished is set on the survivor, from before the first change until after the last.
	Unfinished bool `json:"unfinished,omitempty"`
}

// Text returns the content of the file.
func (r Recovery) Text() []byte {
	text, _ := json.Marshal(r) // cannot fail for these types
	return append(text, '\n')
}

// Joined returns the record after these masters have joined.
func (r Recovery) Joined(names ...string) Recovery {
	r.Lost = maps.Clone(r.Lost)
	for _, name := range names {
		delete(r.Lost, name)
	}
	return r
}

// RecoveryScope returns what LatestRecovery and Recovery.LeftOut read.
func RecoveryScope() probe.Scope {
	return probe.Scope{Paths: []string{membership.Path, RecoveryPath, etcdWAL}}
}

// LatestRecovery merges the hosts' records of the latest recovery. A master counts as lost only if all of them say so,
// because a host may have missed its join. Records that another cluster has left behind are ignored.
func LatestRecovery(seen map[string]probe.Snapshot) (latest Recovery) {
	uids := map[string]bool{}
	var records []Recovery
	for _, snap := range seen {
		if HasNote(snap) {
			uids[membership.Parse(snap.Texts[membership.Path]).UID] = true
		}
		var r Recovery
		if text, ok := snap.Texts[RecoveryPath]; ok && json.Unmarshal([]byte(text), &r) == nil {
			records = append(records, r)
		}
	}
	for _, r := range records {
		if !uids[r.UID] && (len(uids) > 0 || !r.Unfinished) { // a restore begins on a machine without a note
			continue
		}
		switch cmp.Or(cmp.Compare(r.Number, latest.Number), r.When.Compare(latest.When)) {
		case 1:
			latest = r
		case 0:
			maps.DeleteFunc(latest.Lost, func(name string, _ netip.Addr) bool { _, lost := r.Lost[name]; return !lost })
			latest.Unfinished = latest.Unfinished || r.Unfinished
		}
	}
	return latest
}

// LeftOut returns the lost masters of an inventory that no command may use: those that do not answer, and those
// that have returned and are not empty. Without etcd's data they still have keys, which may be newer than a restored
// cluster's and would replace those. Any other lost master is a machine that can join.
func (r Recovery) LeftOut(c *inventory.Cluster, seen map[string]probe.Snapshot) (silent, returned []string) {
	for _, m := range c.KubeMasters {
		snap, reached := seen[m.Name]
		switch _, lost := r.Lost[m.Name]; {
		case !lost:
		case !reached:
			silent = append(silent, m.Name)
		case !empty(snap):
			returned = append(returned, m.Name)
		}
	}
	return silent, returned
}

// Restorable returns an error unless all hosts that are members of a cluster belong to the one with this UID.
func Restorable(c *inventory.Cluster, seen map[string]probe.Snapshot, uid string) error {
	notes, problems := readNotes(c, seen)
	if problems.HasErrors() {
		return problems.Err()
	}
	for _, name := range slices.Sorted(maps.Keys(notes)) {
		if notes[name].UID != uid {
			return fmt.Errorf("the backup is of another cluster named %q: its UID is %s, and %s belongs to %s", c.Name, uid, name, notes[name].UID)
		}
	}
	return nil
}
