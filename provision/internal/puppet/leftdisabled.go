package puppet

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// LeftDisabled describes an agent that an interrupted drover run left disabled, or returns "". It detects this from
// the note, a file at NotePath that records which run disabled the agent. run returns the ID of the current run, or ""
// if it has none yet.
func LeftDisabled(snap probe.Snapshot, run func() string) string {
	text, read := snap.Texts[NotePath]
	n := parseNote(text)
	if _, there := snap.Files[NotePath]; !read && there {
		return "maybe disabled by drover: " + NotePath + " cannot be read"
	}
	// Nothing is to be done if there is no note, or if the current run wrote it.
	if !read || n.Run != "" && n.Run == run() {
		return ""
	}
	return fmt.Sprintf("disabled by drover's run %s, since %s", n.Run, n.Since)
}

// Reenable enables the agent that LeftDisabled has found.
func Reenable(ctx context.Context, h host.Writer, hostname string, run func() string) error {
	// If Puppet is installed, the current run has already disabled the agent and overwritten the note.
	// Otherwise the note still names the interrupted run.
	res, err := h.Probe(ctx, host.Cmd{Argv: []string{"cat", NotePath}})
	if err != nil {
		return err
	}
	why := strings.TrimSpace(string(res.Stderr))
	n := parseNote(string(res.Stdout))
	switch {
	case res.Exit != 0 && strings.Contains(why, "No such file"), res.Exit == 0 && n.Run == run():
		return nil
	case res.Exit != 0:
		return fmt.Errorf("%s: reading which run has disabled Puppet's agent: %s", hostname, why)
	}
	_, err = h.Run(ctx, host.Shell("drover-puppet-release", releaseScript, n.Lock, n.Run, NotePath))
	return err
}
