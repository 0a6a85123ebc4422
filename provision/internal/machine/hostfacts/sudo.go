package hostfacts

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
)

// This file finds out whether sudo on a host logs the input or output of commands. drover transfers private keys
// over stdin and stdout, so they would end up in such a log.

var (
	//go:embed sudo.sh
	sudoScript host.Code
	//go:embed asksudo.sh
	askSudoScript host.Code
)

// Unlogged returns an error if sudo on the host logs input or output, or if that cannot be determined. Call it before
// transferring secrets. secrets describes the transfer for the error message.
func Unlogged(ctx context.Context, h host.Reader, secrets string) error {
	script := host.Header("sudo", [2]string{"marker", marker}) + sudoScript + askSudoScript
	listed, err := host.QuerySection(ctx, h, "asking sudo what it logs", host.Script{Text: script}.Cmd(), marker, "sudo")
	if err != nil {
		return err
	}
	login := listed.Args
	if login == "" { // logged in as root, without sudo
		return nil
	}
	logs, err := sudoLogs(listed.Body)
	switch {
	case err != nil:
		return diag.WithFix(fmt.Errorf("%s %s, and it is not known whether sudo logs input and output there: %w", h.Name(), secrets, err),
			SudoListFix(login))
	case len(logs) > 0:
		return diag.WithFix(fmt.Errorf("%s %s, and sudo logs input and output there (%s)", h.Name(), secrets, strings.Join(logs, ", ")),
			SudoFix(login, logs))
	}
	return nil
}

// sudoLogs returns the active I/O logging settings in the output of `sudo -l`. Later settings override earlier ones, and tags on
// rules override Defaults. A setting limited to some commands or users can enable logging but not disable it. Output without
// rules is an error: sudo refused to list them, or listed another user.
func sudoLogs(listed string) ([]string, error) {
	if !strings.Contains(listed, mayRun) {
		return nil, errors.New(cmp.Or(strings.TrimSpace(listed), "`sudo -l` says nothing"))
	}
	logs := map[string]bool{}
	for paragraph := range strings.SplitSeq(strings.ReplaceAll(listed, "\r", ""), "\n\n") {
		head, body, _ := strings.Cut(strings.TrimSpace(paragraph), "\n")
		if !strings.HasSuffix(head, mayRun+lastWord(head)) {
			settings(logs, body, strings.HasPrefix(head, "Matching Defaults"))
			continue
		}
		for rule := range strings.Lines(body) {
			settings(logs, rule, strings.HasSuffix(strings.TrimSpace(rule), " ALL"))
		}
	}
	return slices.Sorted(maps.Keys(logs)), nil
}

// mayRun is in the line above the rules that sudo lists.
const mayRun = "may run the following commands on "

func lastWord(s string) string { return s[strings.LastIndex(s, " ")+1:] }

// settings adds the logging options that text enables to logs. If text applies to all commands, it also removes those that text
// disables.
func settings(logs map[string]bool, text string, forAll bool) {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\n' || r == '\t' }) {
		switch word {
		case "log_input", "log_output", "log_stdin", "log_stdout":
			logs[word] = true
		case "!log_input", "!log_output", "!log_stdin", "!log_stdout":
			if forAll {
				delete(logs, word[1:])
			}
		case "LOG_INPUT:", "LOG_OUTPUT:":
			logs[strings.TrimSuffix(word, ":")] = true
		case "NOLOG_INPUT:", "NOLOG_OUTPUT:":
			if name := strings.TrimSuffix(word[2:], ":"); forAll {
				delete(logs, name)
				delete(logs, strings.ToLower(name))
			}
		}
	}
}

// SudoFix returns instructions for disabling the given logging settings for a user. Uppercase names are tags on a
// sudoers rule; lowercase names are Defaults options.
func SudoFix(login string, logs []string) string {
	if slices.ContainsFunc(logs, func(name string) bool { return strings.ToUpper(name) == name }) {
		return fmt.Sprintf("in its sudoers, put NOLOG_INPUT: and NOLOG_OUTPUT: before the command that %s may run", login)
	}
	var off []string
	for _, name := range logs {
		off = append(off, "!"+name)
	}
	return fmt.Sprintf("add this line to its sudoers, at the end: Defaults:%s %s", login, strings.Join(off, ", "))
}

// SudoListFix returns instructions for when a user's sudo settings cannot be listed.
func SudoListFix(login string) string {
	return fmt.Sprintf("see that `sudo -n -l -U %s` lists its rules when root runs it there, without a terminal; "+
		"or waive sudo-logs with what sudoers says as the reason", login)
}
