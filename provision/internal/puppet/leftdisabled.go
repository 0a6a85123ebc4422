package puppet

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// ID returns the ID under which a host's Puppet agent appears in a plan, drover's list of changes.
func ID(hostname string) plan.ID { return plan.NewID(hostname, "puppet", "agent") }

// LeftDisabled returns a step that re-enables a Puppet agent that an interrupted drover run left disabled. It
// detects this from the note, a file at NotePath that records which run disabled the agent. run returns the ID
// of the current run, or "" if it has none yet.
func LeftDisabled(hostname string, run func() string) resource.Step {
	want := plan.State{"agent": "left to Puppet"}
	return resource.Step{
		ID: ID(hostname), Want: want, Reads: Scope(),
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			snap := seen.Hosts[hostname]
			text, read := snap.Texts[NotePath]
			n := parseNote(text)
			if _, there := snap.Files[NotePath]; !read && there {
				return plan.State{"agent": "maybe disabled by drover: " + NotePath + " cannot be read"}, nil
			}
			// Nothing is to be done if there is no note, or if the current run wrote it.
			if !read || n.Run != "" && n.Run == run() {
				return want, nil
			}
			return plan.State{"agent": fmt.Sprintf("disabled by drover's run %s, since %s", n.Run, n.Since)}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(hostname)
			if err != nil {
				return err
			}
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
		},
	}
}
