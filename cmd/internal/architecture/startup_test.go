package architecture

import (
	"os"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

// Earlier versions of go-runewidth make each start of drover take about twice as long: findings/runewidth-init.sh.
func TestNoSlowInit(t *testing.T) {
	text, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range mod.Require {
		if r.Mod.Path == "github.com/mattn/go-runewidth" && semver.Compare(r.Mod.Version, "v0.0.28") < 0 {
			t.Errorf("%s: require v0.0.28 or later", r.Mod)
		}
	}
}
