package puppet

import (
	"regexp"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// NotePath is the file in which a drover run records that it may have disabled a host's Puppet agent. The
// next run uses it to find an agent that a killed run has left disabled. The name ends in .drover because
// drover's initial scan of a host returns the content of such files.
const NotePath = "/var/lib/drover/puppet.drover"

// UnitPrefix is the name prefix of the systemd timers that re-enable the agent if drover was killed.
const UnitPrefix = "drover-puppet-"

// Run identifies a run of drover on hosts.
type Run struct {
	ID    string // 16 hexadecimal digits
	Owner string // user and machine
	What  string // the command
	Since time.Time
}

// Reason returns the message with which this run disables an agent. RunOf recognizes it later. It only has characters
// that need no escaping in JSON and in a shell.
func (r Run) Reason() string {
	text := "drover run " + r.ID + ": " + r.What + " by " + r.Owner + ", since " + r.Since.UTC().Format(time.RFC3339)
	return strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune(" ._@:/=,+-", c) {
			return c
		}
		return '_'
	}, text)
}

var ofDrover = regexp.MustCompile(`^drover run ([0-9a-f]+):`)

// RunOf returns the ID of the drover run in a reason, or "" if the reason is not from drover.
func RunOf(reason string) string {
	m := ofDrover.FindStringSubmatch(reason)
	if m == nil {
		return ""
	}
	return m[1]
}

// Note is the content of the file at NotePath.
type Note struct {
	Run   string // ID of the run that disabled the agent
	Since string // when that run started
	Lock  string // the file that disables the agent
}

func parseNote(text string) Note {
	kv := host.Pairs(text)
	return Note{Run: kv["run"], Since: kv["since"], Lock: kv["lock"]}
}
