package ssh_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/fleet/ssh"
)

// Each login shell carries all that drover does on a host, for each way to become root. The host is its own jump host.
func TestRealLoginShells(t *testing.T) {
	for _, name := range []string{"bash", "dash", "zsh", "fish", "tcsh"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shell := tiertest.Program(t, name)
			r, o := startRealHost(t), bare(t)
			known, config := filepath.Join(o.Home, "known_hosts"), filepath.Join(o.Home, "config")
			r.trust(t, known)
			if err := os.WriteFile(config, fmt.Appendf(nil, "IdentityFile %s\nUserKnownHostsFile %s\n", r.keyFile, known), 0o600); err != nil {
				t.Fatal(err)
			}
			o.ConfigFiles = []string{config}
			root := dial(t, r.target("root", known), o)
			give := func(user, shell string) {
				if _, err := root.Run(t.Context(), run("usermod", "--shell", shell, user)); err != nil {
					t.Fatal(err)
				}
			}
			for _, user := range []string{"root", "free", "ops"} {
				give(user, shell)
				target := r.target(user, known)
				if user == "ops" {
					target.SudoPassword = func(context.Context) (string, error) { return sudoPassword, nil }
					target.Jump = fmt.Sprintf("root@127.0.0.1:%d", r.port)
				}
				c := dial(t, target, o).Writer(ssh.Fence{Epoch: 1, Dir: "/run/epoch"})
				realArguments(t, c)
				realCommands(t, c)
				realFiles(t, c)
				if user == "ops" {
					realUpload(t, c)
					realTunnel(t, c)
					realCancel(t, c, "")
				}
			}
			give("free", "/usr/sbin/nologin")
			_, err := dial(t, r.target("free", known), o).Run(t.Context(), run("true"))
			wantAuthError(t, err, "the command did not start", "This account is currently not available")
		})
	}
}

// realArguments sends every byte, and the words that one of the shells reads in its own way.
func realArguments(t *testing.T, c *ssh.Writer) {
	t.Helper()
	args := []string{"", "=ls", "%self", "~", "a!b", "!!", "''", `\\`, `\'`, `\"`, `\n`, `\c`, `\0101`, "'1", "a\\\nb\n\n", "{a,b}", "`id`", "$(id)", "é", "-n",
		strings.Repeat("a long 'script'\n", 2000)}
	for b := range byte(255) {
		args = append(args, string([]byte{b + 1}))
	}
	res, err := c.Run(t.Context(), run(append([]string{"printf", `%s\0`}, args...)...))
	got := strings.Split(string(res.Stdout), "\x00")
	if err != nil || len(got) != len(args)+1 {
		t.Fatalf("%d of %d arguments: %.300v", len(got)-1, len(args), err)
	}
	for i, want := range args {
		if got[i] != want {
			t.Errorf("%.50q arrives as %.50q", want, got[i])
		}
	}
}
