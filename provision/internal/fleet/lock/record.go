package lock

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/listing"
)

// Dir is where a master stores claims. A claim is a lock file, named after its epoch: a number that increases
// with each holder of the lock. The names end in .drover, because drover's scan of a host returns the content of
// such files.
const Dir = "/var/lib/drover/lock"

// EpochDir is where a host stores the highest epoch that has changed it, as the name of an empty file.
const EpochDir = "/var/lib/drover/epoch"

// Claim identifies a run that requests or holds the lock. It contains no secrets.
type Claim struct {
	Run    string // the run's ID
	Owner  string // user@host
	PID    int
	Reason string // the command
	Since  time.Time
	// Inventory is the digest of the run's inventory, as sha256:…. It may be empty.
	Inventory string
	// Process uniquely identifies the owner's process. It is empty if unknown.
	Process string
}

// Entry is a claim as stored on one master.
type Entry struct {
	Epoch uint64
	Claim
	Released bool // its run gave it up before it expired
	// Left is the time until the claim expires and Age the time since it was granted, by the master's clock.
	Left, Age time.Duration
}

// Free reports whether the claim has expired or was released.
func (e Entry) Free() bool { return e.Left <= 0 }

// singleLine replaces control characters and truncates s to 200 characters.
func singleLine(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
	return listing.Cut(s, 200)
}

// text returns the content of the claim's file.
func (c Claim) text() string {
	text := fmt.Sprintf("run=%s\nowner=%s\npid=%d\nprocess=%s\nsince=%s\nreason=%s",
		singleLine(c.Run), singleLine(c.Owner), c.PID, singleLine(c.Process), c.Since.UTC().Format(time.RFC3339), singleLine(c.Reason))
	if c.Inventory != "" {
		text += "\ninventory=" + singleLine(c.Inventory)
	}
	return text
}

// Parse parses a claim file. It does not set Left and Age, which only the master can compute.
func Parse(name, text string) (Entry, bool) {
	epoch, err := strconv.ParseUint(strings.TrimSuffix(path.Base(name), ".drover"), 10, 64)
	if err != nil {
		return Entry{}, false
	}
	kv := host.Pairs(text)
	e := Entry{Epoch: epoch}
	e.Run, e.Owner, e.Process, e.Reason, e.Inventory = kv["run"], kv["owner"], kv["process"], kv["reason"], kv["inventory"]
	e.PID, _ = strconv.Atoi(kv["pid"])                 // 0 is unknown
	e.Since, _ = time.Parse(time.RFC3339, kv["since"]) // zero is unknown
	_, e.Released = kv["released"]
	return e, true
}

// answer is the output of lock.sh, the script that manages the claims on a master: the result of the call, and all
// claims there.
type answer struct {
	result  string
	entries []Entry
}

// The results of lock.sh.
const (
	granted    = "granted"
	busy       = "busy"   // another run has a valid claim
	superseded = "outrun" // there is a claim of a higher epoch
	gone       = "gone"   // our claim is not there any more
)

// marker starts each section header in the output of lock.sh.
const marker = "@@drover-lock@@ "

// parseAnswer parses the output of lock.sh.
func parseAnswer(text string) (answer, error) {
	out, err := host.ParseOutput(marker, text)
	if err != nil {
		return answer{}, err
	}
	if out.End == "" {
		return answer{}, errors.New("the output has no result")
	}
	a := answer{result: out.End}
	for _, s := range out.Sections {
		if s.Name != "claim" {
			continue
		}
		var left, age int64
		var epoch string
		if _, err := fmt.Sscan(s.Args, &epoch, &left, &age); err != nil {
			return answer{}, fmt.Errorf("%q: %w", s.Args, err)
		}
		if e, ok := Parse(epoch+".drover", s.Body); ok {
			e.Left, e.Age = time.Duration(left)*time.Second, time.Duration(age)*time.Second
			a.entries = append(a.entries, e)
		}
	}
	return a, nil
}

// highest returns the claim with the highest epoch.
func highest(entries []Entry) (top Entry) {
	for _, e := range entries {
		if e.Epoch >= top.Epoch {
			top = e
		}
	}
	return top
}
