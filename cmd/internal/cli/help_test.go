package cli_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/tiertest"
)

// On a terminal, headings of a page are bold, unless somebody wants no colors.
func TestPagesOnATerminal(t *testing.T) {
	tiertest.Program(t, "tmux")
	const heading = "When something is wrong"
	for env, bold := range map[string]bool{"NO_COLOR=": true, "NO_COLOR=1": false} {
		c := exec.Command(filepath.Join(build(t), "drover"), "help", "trouble")
		c.Env = []string{"TERM=xterm-256color", env}
		_, all := record(t, 100, 50, c)
		if !strings.Contains(all, heading) || strings.Contains(all, "\x1b[1m"+heading) != bold {
			t.Errorf("%s: a bold heading is wanted: %t; it shows:\n%.300s", env, bold, all)
		}
	}
}
