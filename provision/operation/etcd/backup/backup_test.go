package backup

import (
	"os"
	"testing"
)

func TestBackupPath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("old", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("old", "link"); err != nil {
		t.Fatal(err)
	}
	for to, want := range map[string]string{".": "named", "new": "new", "old": "old", "link": "", os.DevNull: "", "unmounted/": "", "unmounted/new": ""} {
		if got, err := backupPath(to, "named"); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%s: %q, %v", to, got, err)
		}
	}
}
