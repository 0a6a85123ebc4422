package manifests

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestUnitsAwaitTheAddress(t *testing.T) {
	unit := files(t, haproxy)[0].At(ip("10.90.0.21"))
	script := regexp.MustCompile(`(?m)^ExecStartPre=\+/bin/sh -c '(.*)'$`).FindSubmatch(unit.Content)
	if !unit.IsUnit() || script == nil {
		t.Fatalf("%s does not wait:\n%s", unit.Path, unit.Content)
	}
	for name, c := range map[string]struct {
		ip            string
		waits, starts bool
	}{
		"it has the address": {`[ "$5" != 10.90.0.21 ] || echo eth0`, false, true},
		"it comes late":      {`[ ! -e "$0.asked" ] || echo eth0; : >"$0.asked"`, true, true},
		"a copy":             {`:`, true, false},
		"ip fails":           {`exit 1`, false, true},
	} {
		dir := t.TempDir()
		for program, text := range map[string]string{"ip": c.ip, "sleep": ":"} {
			if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", strings.ReplaceAll(string(script[1]), "$$", "$"))
		cmd.Env = []string{"PATH=" + dir}
		out, err := cmd.CombinedOutput()
		if waits := string(out) == "waiting until this machine has the address 10.90.0.21\n"; waits != c.waits || (err == nil) != c.starts {
			t.Errorf("%s: %v, %q", name, err, out)
		}
	}
}
