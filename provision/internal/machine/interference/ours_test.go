package interference

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestOurs(t *testing.T) {
	dir := t.TempDir()
	const notice = "# Written by drover from the inventory\n"
	if err := errors.Join(
		os.WriteFile(dir+"/written", []byte(notice+"[Unit]\n"), 0o644),
		os.WriteFile(dir+"/copied", []byte("# Managed by Puppet\n"+notice), 0o644),
		os.WriteFile(dir+"/empty", nil, 0o644),
		os.WriteFile(dir+"/started.drover", nil, 0o644),
	); err != nil {
		t.Fatal(err)
	}
	script := strings.NewReplacer("/var/lib/drover/started", dir, "/etc/systemd/system", dir).Replace(string(OursScript()))
	out, err := exec.Command("sh", "-c", script+`for u in written empty copied absent started; do ! ours $u || echo $u; done`).CombinedOutput()
	if want := "written\nstarted\n"; err != nil || string(out) != want {
		t.Errorf("drover's units are %q (%v), want %q", out, err, want)
	}
}
