package hostfacts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// What sudo logs is told from its own list, as version 1.9.13 prints it.
func TestSudoLogs(t *testing.T) {
	list := func(settings, tags string) string {
		return `Matching Defaults entries for deploy on m1:
    env_reset, mail_badpass,
    secure_path=/usr/local/sbin\:/usr/local/bin\:/usr/sbin\:/usr/bin\:/sbin\:/bin,
    use_pty` + settings + `

User deploy may run the following commands on m1:
    (ALL) NOPASSWD: ` + tags + `ALL
`
	}
	for _, test := range []struct{ settings, tags, want string }{
		{"", "", ""},
		{", log_input,\n    log_output", "", "log_input log_output"},
		{", log_input, log_output, !log_output", "", "log_input"},
		{", log_output, !log_input, !log_output", "", ""},
		{"", "LOG_OUTPUT: ", "LOG_OUTPUT"},
		{", log_input, log_output", "NOLOG_INPUT: NOLOG_OUTPUT: ", ""},
		{", log_output\n\nRunas and Command-specific defaults for deploy:\n    Defaults!/usr/bin/sudoreplay !log_output", "", "log_output"},
		{", log_output", "NOLOG_OUTPUT: /usr/bin/sudoreplay\n    (ALL) ", "log_output"},
	} {
		if got, err := sudoLogs(list(test.settings, test.tags)); err != nil || !slices.Equal(got, strings.Fields(test.want)) {
			t.Errorf("%q, %q: %q, %v, want %q", test.settings, test.tags, got, err, test.want)
		}
	}
	if got, want := SudoFix("deploy", []string{"log_input", "log_output"}), "Defaults:deploy !log_input, !log_output"; !strings.HasSuffix(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if got := SudoFix("deploy", []string{"LOG_INPUT"}); !strings.Contains(got, "NOLOG_INPUT:") {
		t.Errorf("of a tag: %q", got)
	}
}

// A secret is sent only where it is known that sudo does not log it.
func TestASudoThatDoesNotTell(t *testing.T) {
	const (
		rule    = "User deploy may run the following commands on f5-a:\n    (ALL) NOPASSWD: ALL\n"
		logging = "Matching Defaults entries for deploy on f5-a:\n    log_input\n\n" + rule
		tty     = "[ -t 0 ] || { echo 'sudo: sorry, you must have a tty to run sudo' >&2; exit 1; }\n"
	)
	says := func(text string) string {
		return "echo 'sudo: unable to resolve host f5-a' >&2\ncat <<'EOF'\n" + text + "EOF\n"
	}
	for name, test := range map[string]struct {
		login, sudo string
		want        string // of what is said; empty: nothing is in the way
		logs        string
		silent      bool
	}{
		"nothing is logged":            {login: "deploy", sudo: says(rule)},
		"it logs":                      {login: "deploy", sudo: says(logging), want: "sudo logs input and output there (log_input)\n", logs: "log_input"},
		"it logs, and wants a tty":     {login: "deploy", sudo: tty + says(logging), want: "sudo logs input and output there (log_input)\n", logs: "log_input"},
		"it fails":                     {login: "deploy", sudo: "echo 'sudo: no valid sudoers sources found, quitting' >&2; exit 1\n", want: "whether sudo logs input and output there: sudo: no valid sudoers sources found, quitting\n", silent: true},
		"it lists nothing of the user": {login: "deploy", sudo: says("User deploy is not allowed to run sudo on f5-a.\n"), want: "whether sudo logs input and output there: User deploy is not allowed to run sudo", silent: true},
		"it says nothing":              {login: "deploy", sudo: "exit 1\n", want: "whether sudo logs input and output there: `sudo -l` says nothing\n", silent: true},
		"root's account has expired":   {login: "deploy", sudo: "case $* in *-U*) echo 'sudo: Account or password is expired' >&2; exit 1 ;; esac\n" + says(logging), want: "(log_input)\n", logs: "log_input"},
		"root has logged in":           {sudo: "exit 1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			if err := os.WriteFile(filepath.Join(bin, "sudo"), []byte("#!/bin/sh\n"+test.sudo), 0o755); err != nil {
				t.Fatal(err)
			}
			const setpriv = "#!/bin/sh\nwhile [ \"${1#--}\" != \"$1\" ]; do shift; done\nexec \"$@\"\n"
			if err := os.WriteFile(filepath.Join(bin, "setpriv"), []byte(setpriv), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			t.Setenv("SUDO_USER", test.login)
			err := Unlogged(t.Context(), local{}, "would have to be sent secrets")
			if got := fmt.Sprint(err); (err != nil) != (test.want != "") || !strings.Contains(got, test.want) || err != nil && !strings.HasPrefix(got, "here would have to be sent secrets, and ") {
				t.Errorf("it says %q, want %q", got, test.want)
			}
			f, err := Probe(t.Context(), local{}, Scope{}, time.Now)
			if err != nil || strings.Join(f.SudoLogs, " ") != test.logs || (f.SudoError != "") != test.silent {
				t.Errorf("the survey: %v, %q, %q", err, f.SudoLogs, f.SudoError)
			}
		})
	}
}

// Without an answer of systemd's it is not known that no unit of others is there, also when it
// answers again by the time it is asked why.
func TestASystemdThatDoesNotAnswer(t *testing.T) {
	const silent = "systemd does not tell of its units:"
	path := os.Getenv("PATH")
	for systemctl, want := range map[string]string{
		"echo 'Failed to connect to bus' >&2\nexit 1\n":  silent + " Failed to connect to bus",
		"case $* in *Version*) exit 0 ;; esac\nexit 1\n": silent,
	} {
		bin := t.TempDir()
		if err := os.WriteFile(filepath.Join(bin, "systemctl"), []byte("#!/bin/sh\n"+systemctl), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", bin+":"+path)
		f, err := Probe(t.Context(), local{}, Scope{Units: []string{"kubelet.service"}}, time.Now)
		if err != nil || strings.TrimSpace(f.SystemdError) != want || len(f.Units) != 0 {
			t.Errorf("%v, %q, %v", err, f.SystemdError, f.Units)
		}
	}
}
