package probe

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// The parts of the survey, and a script before the probe, do not disturb it with their variables.
func TestScriptsWithinAProbe(t *testing.T) {
	file := filepath.Join(t.TempDir(), "it's a *.drover")
	if err := os.WriteFile(file, []byte("text\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for part, cpus := range map[hostfacts.Part]bool{hostfacts.StoragePart(): false, hostfacts.ChangingPart([]string{file + ".gone"}): true} {
		scope := Scope{Paths: []string{file, "/no\n" + filepath.Dir(file)}, Commands: []string{"sh"}, Vitals: part}
		snap, printed, err := ProbeAfter(t.Context(), local{}, scope, "marker=other paths=; printf before; exit 3")
		if err != nil || !strings.HasSuffix(string(printed), "before\n") || len(snap.Files) != 1 || snap.Texts[file] != "text" || !snap.Commands["sh"] {
			t.Fatalf("%v, after %q: %+v", err, printed, snap)
		}
		if v := snap.Running.Vitals; v == nil || len(v.Disks) == 0 || (v.CPUs > 0) != cpus {
			t.Errorf("%+v, %v", v, snap.Running.VitalsErr)
		}
	}
}

// files.sh prints the content of the files that the parser expects it of.
func TestTextNames(t *testing.T) {
	dir := t.TempDir()
	for _, name := range append(textNames(), "a.key") {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("text\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	res, err := local{}.Probe(t.Context(), host.Script{Text: Scope{Trees: []string{dir}}.Script()}.Cmd())
	if n := strings.Count(string(res.Stdout), "\x00text\n"); err != nil || n != len(textNames()) || strings.Contains(string(res.Stdout), "a.key\x00") {
		t.Errorf("%v: %q", err, res.Stdout)
	}
}
