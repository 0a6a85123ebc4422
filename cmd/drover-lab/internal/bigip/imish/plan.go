package imish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/zebos"
)

// This file parses the input of the emulated imish, the shell of the BIG-IP's routing suite ZebOS, into steps.
// run.go executes the steps on FRRouting (FRR), which a lab router runs instead of ZebOS.

// mode is the command mode, as shown in the prompt.
type mode int

const (
	view        mode = iota // unprivileged; the initial mode
	enabled                 // privileged, after "enable"
	configuring             // after "configure terminal"
)

// reader turns lines into steps, and tracks the mode. At the first configuration line it reads FRR's running
// configuration, because the validity of a line can depend on it.
type reader struct {
	frr       FRR
	mode      mode
	parser    *zebos.Parser // nil before the first configuration line
	passwords passwords
	left      bool // an exit command has ended the session
}

// step is either configuration to apply or a command to run.
type step struct {
	config  []zebos.Statement
	resets  bool // config ends all BGP sessions
	command *zebos.Command
	filter  filter // for the command's output, as in "| include"; may be nil
}

// read parses line number n. It returns the zero step if there is nothing to execute, as for a comment or a change
// of mode.
func (r *reader) read(ctx context.Context, n int, line string) (step, error) {
	line = strings.TrimRight(line, "\r\n")
	trimmed := strings.TrimSpace(line)
	if trimmed == "" || trimmed[0] == '!' || trimmed[0] == '#' {
		return step{}, nil
	}
	if trimmed == "end" {
		r.mode = min(r.mode, enabled)
		return step{}, nil
	}
	if r.mode == configuring {
		return r.configure(ctx, n, line)
	}
	return r.exec(n, line)
}

// configure parses a line in configuration mode. There, the prefix "do" runs a command of the other modes.
func (r *reader) configure(ctx context.Context, n int, line string) (step, error) {
	if r.parser == nil {
		text, err := r.frr.Show(ctx, "show running-config")
		if err != nil {
			return step{}, err
		}
		running := zebos.ParseRunning(text)
		r.parser, r.passwords = zebos.NewParser(running.State), newPasswords(running.BGP())
	}
	if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "do "); ok {
		return r.exec(n, rest)
	}
	before := r.parser.State
	s, err := r.parser.Parse(n, line)
	if err == nil {
		out := step{resets: before.AS != 0 && before.ExtendedASN != r.parser.State.ExtendedASN} // as in IP Infusion's bgpd of 2013
		for _, implied := range r.passwords.before(line) {
			if first, err := r.parser.Parse(n, implied); err == nil {
				out.config = append(out.config, first)
			}
		}
		out.config = append(out.config, s)
		return out, nil
	}
	// A line that is not configuration may be one of the few commands that ZebOS accepts in every
	// mode.
	if c, execErr := zebos.ParseExec(n, line, true); execErr == nil {
		switch c.Verb {
		case zebos.Exit:
			// exit leaves the current block or, at the top level, configuration mode.
			if !r.parser.Leave() {
				r.mode = enabled
			}
			return step{}, nil
		case zebos.Enable, zebos.Configure: // F5's scripts start with these commands, in any mode
			return step{}, nil
		case zebos.Write, zebos.ShowRunning, zebos.ShowRunningBGP:
			return step{command: &c}, nil
		}
	}
	return step{}, err
}

// exec parses a command that is not configuration, such as "show" or "enable". Changes of mode take effect here.
func (r *reader) exec(n int, line string) (step, error) {
	command, f, err := parseFilter(n, line)
	if err != nil {
		return step{}, err
	}
	c, err := zebos.ParseExec(n, command, r.mode != view)
	if err != nil {
		return step{}, err
	}
	switch c.Verb {
	case zebos.Enable:
		r.mode = max(r.mode, enabled)
	case zebos.Disable:
		r.mode = view
	case zebos.Configure:
		r.mode = configuring
		if r.parser != nil {
			r.parser.Top()
		}
	case zebos.Exit:
		r.left = true
	case zebos.TerminalLength: // accepted and ignored: the output is never paged
	default:
		return step{command: &c, filter: f}, nil
	}
	return step{}, nil
}

// plan reads a whole batch. Every bad line is reported, not only the first.
func (r *reader) plan(ctx context.Context, lines []string) ([]step, error) {
	var steps []step
	var bad []error
	for i, line := range lines {
		s, err := r.read(ctx, i+1, line)
		var wrong *zebos.LineError
		switch {
		case errors.As(err, &wrong):
			bad = append(bad, err)
			continue
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		// Merge consecutive configuration lines into one step, so that FRR gets them as one script.
		if last := len(steps) - 1; s.config != nil && last >= 0 && steps[last].command == nil {
			steps[last].config, steps[last].resets = append(steps[last].config, s.config...), steps[last].resets || s.resets
		} else if s.config != nil || s.command != nil {
			steps = append(steps, s)
		}
		if r.left {
			break
		}
	}
	return slices.Clip(steps), errors.Join(bad...)
}
