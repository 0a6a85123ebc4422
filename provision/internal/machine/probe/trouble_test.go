package probe

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// What could not be looked at is not absent: the look fails, and says why.
func TestWhatCannotBeSeenIsNotAbsent(t *testing.T) {
	dir := t.TempDir()
	note, cert, loop := filepath.Join(dir, "cluster.drover"), filepath.Join(dir, "ca.crt"), filepath.Join(dir, "loop")
	for _, name := range []string{note, cert} {
		if err := os.WriteFile(name, []byte("x\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(loop, loop); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		scope         Scope
		program, does string // that is another one
		want          string // of the error; empty: there is none
	}{
		"nothing there":              {scope: Scope{Paths: []string{dir + "/absent", note + "/below"}, Trees: []string{dir + "/absent tree"}}},
		"a path that leads nowhere":  {scope: Scope{Paths: []string{loop + "/x"}}, want: "Too many levels of symbolic links"},
		"a tree that leads nowhere":  {scope: Scope{Trees: []string{loop + "/x"}}, want: "Too many levels of symbolic links"},
		"a note that cannot be read": {Scope{Paths: []string{note}}, "grep", "echo 'grep: /x/cluster.drover: Input/output error' >&2; exit 2", "cluster.drover: Input/output error"},
		"a certificate that cannot":  {Scope{Paths: []string{cert}}, "grep", "echo 'grep: /x/ca.crt: Input/output error' >&2; exit 2", ""},
		"a look that is killed":      {Scope{Paths: []string{note}}, "find", "kill -9 $$", "find did not come to its end"},
		"digests that are cut off":   {Scope{Digested: []string{dir}}, "find", "kill -9 $$", "find did not come to its end"},
		"a systemd that is silent":   {Scope{Units: []string{"a.service"}}, "systemctl", "echo 'Failed to connect to bus' >&2; exit 1", "systemd does not tell of its units: Failed to connect to bus"},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			if test.program != "" {
				if err := os.WriteFile(filepath.Join(bin, test.program), []byte("#!/bin/sh\n"+test.does+"\n"), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			s, err := Probe(t.Context(), local{}, test.scope)
			switch {
			case test.want == "" && (err != nil || s.Hostname == ""):
				t.Errorf("%v, %+v", err, s)
			case test.want != "" && (err == nil || !strings.Contains(err.Error(), "probe the host: ") || !strings.Contains(err.Error(), test.want)):
				t.Errorf("%v, want %q", err, test.want)
			}
		})
	}
}
