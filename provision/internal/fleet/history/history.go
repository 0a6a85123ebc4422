package history

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// Dir is the directory of the history on a master.
const Dir = "/var/lib/drover/history"

// maxLines is the number of lines retained. A run writes one at its start and one at its end.
const maxLines = 400

// Outcome is how a run ended.
type Outcome string

// The outcomes. A run that was killed remains Begun.
const (
	Begun   Outcome = "begun"
	Done    Outcome = "done"
	Failed  Outcome = "failed"
	Stopped Outcome = "stopped" // by a signal, or because the fleet's lock was lost
)

// Run is the history record of one drover command that held the fleet lock, the cluster-wide lock for changes.
type Run struct {
	SchemaVersion int       `json:"schema_version"`
	Run           string    `json:"run"`   // the run's ID
	Epoch         uint64    `json:"epoch"` // increases with each holder of the lock
	Owner         string    `json:"owner"` // user@host
	Command       string    `json:"command"`
	Inventory     string    `json:"inventory"` // digest of the inventory, without secrets
	Began         time.Time `json:"began"`
	Ended         time.Time `json:"ended,omitzero"` // zero in the record that is written at the start
	Outcome       Outcome   `json:"outcome"`
	// Changes counts the changes by result: done, failed, skipped, left (deferred) or cut (aborted).
	Changes map[string]int `json:"changes,omitempty"`
	// IDs lists up to MostIDs of the completed changes. More counts the rest.
	IDs  []string `json:"ids,omitempty"`
	More int      `json:"more,omitempty"`
	// Gone lists the machines that the run reset, and those that it removed from the cluster without a reset
	// because they were unreachable. The record at the start lists the latter in advance, in case the run is
	// killed.
	Gone []Machine `json:"gone,omitempty"`
	// Leaving lists all machines that the run planned to remove, so that a later run can finish the removal.
	Leaving []Machine `json:"leaving,omitempty"`
}

// Machine identifies a former host of the cluster.
type Machine struct {
	Name  string `json:"name"`
	ID    string `json:"machine_id,omitempty"` // empty if unknown
	Reset bool   `json:"reset"`                // drover's files were removed from it
	// Address is its last address; invalid if unknown.
	Address netip.Addr `json:"address,omitzero"`
}

// Removed is a machine that was removed from the cluster without being reset.
type Removed struct {
	Machine
	When time.Time
}

// Unreset returns the machines that were removed and have not been reset since, so that they still have their
// kubelet and its credentials. A machine without an ID stays in the list, because no later reset can be matched to
// it.
func Unreset(runs []Run) []Removed {
	var out []Removed
	for _, r := range runs {
		for _, m := range r.Gone {
			out = slices.DeleteFunc(out, func(o Removed) bool { return m.ID != "" && o.ID == m.ID })
			if !m.Reset {
				out = append(out, Removed{m, r.Began})
			}
		}
	}
	return out
}

// Unfinished returns the machine as recorded by the last run that planned to remove it, and whether that run did
// not complete.
func Unfinished(runs []Run, name string) (m Machine, unfinished bool) {
	for _, r := range runs {
		for _, l := range r.Leaving {
			if l.Name == name {
				m, unfinished = l, r.Outcome != Done
			}
		}
	}
	return m, unfinished
}

// MostIDs is the maximum length of Run.IDs.
const MostIDs = 30

//go:embed history.sh
var script host.Code

// limit is the timeout for reading or appending to a host's history.
const limit = 10 * time.Second

// Append adds a record to a host's history.
func Append(ctx context.Context, w host.Writer, r Run) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	_, err = w.Run(ctx, command("append", string(line)))
	return err
}

func command(verb, line string) host.Cmd {
	return host.Shell("drover-history", script, verb, Dir, strconv.Itoa(maxLines), line).Within(limit)
}

// Read returns the records in a host's history.
func Read(ctx context.Context, h host.Reader) ([]Run, error) {
	lines, err := host.QuerySection(ctx, h, "reading its history", command("show", ""), "@@drover-history@@ ", "begin")
	if err != nil {
		return nil, err
	}
	var runs []Run
	for line := range strings.Lines(lines.Body) {
		var r Run
		if json.Unmarshal([]byte(line), &r) == nil && r.Run != "" { // skip lines that drover did not write
			runs = append(runs, r)
		}
	}
	return runs, nil
}

// Merge combines the histories of several hosts, oldest run first. A run's final record replaces its first.
func Merge(all ...[]Run) []Run {
	byRun := map[string]Run{}
	for _, r := range slices.Concat(all...) {
		if have, known := byRun[r.Run]; !known || have.Outcome == Begun {
			byRun[r.Run] = r
		}
	}
	runs := make([]Run, 0, len(byRun))
	for _, r := range byRun {
		runs = append(runs, r)
	}
	slices.SortFunc(runs, func(a, b Run) int {
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), a.Began.Compare(b.Began), cmp.Compare(a.Run, b.Run))
	})
	return runs
}
